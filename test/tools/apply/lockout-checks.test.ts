import { expect, test } from "vitest";
import type { Acl } from "../../../src/protocol/security/acl/acl.js";
import { CLUSTER } from "../../../src/protocol/security/acl/operation-and-resource-codes.js";
import { aclProblems, deletionProblems, openingProblems } from "../../../src/tools/apply/lockout-checks.js";

const alter = (user: string, host = "*"): Acl => ({
  ...{ type: "cluster", pattern: "literal", name: CLUSTER },
  ...{ permission: "allow", operation: "alter", principal: `User:${user}`, host },
});
const settings = { superUsers: new Set(["User:root"]), allowsUnruled: false };
const removing = (user: string | null, removed: readonly Acl[], kept: readonly Acl[] = []) =>
  aclProblems({ user, before: [...removed, ...kept], added: [], removed, settings });

test("an ACL for one host, or for all users, may be the one that the command relies on", () => {
  expect(removing("ci", [alter("ci", "10.0.0.1")])).toHaveLength(1);
  expect(removing("ci", [alter("*")])).toHaveLength(1);
  expect(removing("ci", [alter("*"), alter("ci", "10.0.0.1"), alter("intern")], [alter("ci")])).toEqual([]);
});

test("with an unknown principal, every administrator but a super user may be the one that runs the command", () => {
  expect(removing(null, [alter("CN=ci"), alter("root")])).toEqual([expect.stringMatching(/^User:CN=ci would lose/)]);
  expect(removing(null, [{ ...alter("intern"), type: "topic", name: "orders" }], [alter("CN=ci")])).toEqual([]);
});

test("the first ACL on the cluster locks out a user who relies on allow.everyone.if.no.acl.found", () => {
  const open = { ...settings, allowsUnruled: true };
  expect(aclProblems({ user: "ci", before: [], added: [alter("ops")], removed: [], settings: open })).toHaveLength(1);
});

test("no user is deleted unless the super users are known", () => {
  const change = { user: "ci", before: [], added: [], removed: [] };
  expect(deletionProblems(["intern"], { ...change, settings })).toEqual([]);
  for (const unknown of [null, { ...settings, hidesSuperUsers: true }])
    expect(deletionProblems(["intern"], { ...change, settings: unknown })).toEqual([
      expect.stringMatching(/^cannot check/),
    ]);
});

test("a resource's last ACL is removed only if that is known not to open it", () => {
  const [last, wildcard] = ["orders", "*"].map((name): Acl => ({ ...alter("intern"), type: "topic", name })) as [
    Acl,
    Acl,
  ];
  const change = { user: "ci", before: [last], added: [], removed: [last] };
  expect(openingProblems({ ...change, settings })).toEqual([]);
  for (const open of [null, { ...settings, allowsUnruled: true }]) {
    expect(openingProblems({ ...change, settings: open })).toEqual([expect.stringContaining("topic orders")]);
    expect(openingProblems({ ...change, added: [wildcard], settings: open })).toEqual([]);
  }
});
