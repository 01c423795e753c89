/** Kafka's ACL semantics: the indexed rule set must agree with a linear scan of all rules. */
import { describe, expect, test } from "vitest";
import {
  type Acl,
  type AclEntry,
  type AclFilter,
  entryText,
  matches,
  readEntry,
  readResource,
  type Resource,
  resourceText,
} from "../../../src/protocol/security/acl/acl.js";
import type { Operation, AclOperation } from "../../../src/protocol/security/acl/operation-and-resource-codes.js";
import { AclIndex, type AclRequest } from "../../../src/protocol/security/acl/acl-index.js";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { readSuperUsers } from "../../../src/protocol/security/principal.js";

const NAMES = ["a", "ab", "abc", "abd", "b", "ba", "*", "*a", "a/b"];
const PRINCIPALS = ["User:alice", "User:bob", "User:CN=a b, O=c"];
const HOSTS = ["10.0.0.1", "10.0.0.2"];
const OPERATIONS: readonly Operation[] = [
  ...(["read", "write", "create", "delete", "alter", "describe"] as const),
  ...(["describe-configs", "alter-configs"] as const),
];

const ALICE: AclEntry = { permission: "allow", operation: "read", host: "*", principal: "User:alice" };
const ANY_RULE: AclFilter = {
  type: null,
  pattern: null,
  name: null,
  host: null,
  operation: null,
  permission: null,
  principal: null,
};
const IMPLIED: { readonly [operation: string]: readonly string[] } = {
  describe: ["read", "write", "delete", "alter"],
  "describe-configs": ["alter-configs"],
};

/** Evaluates each rule in turn, as Kafka's documentation describes. */
function naive(rules: readonly Acl[], who: AclRequest, operation: Operation, name: string) {
  const ofResource = rules.filter((rule) =>
    rule.pattern === "literal" ? rule.name === name || rule.name === "*" : name.startsWith(rule.name),
  );
  if (ofResource.length === 0) return "unruled";
  const speaking = ofResource.filter(
    (rule) =>
      (who.principals.includes(rule.principal) || rule.principal === "User:*") &&
      (rule.host === "*" || rule.host === who.host) &&
      (rule.operation === "all" ||
        rule.operation === operation ||
        (rule.permission === "allow" && IMPLIED[operation]?.includes(rule.operation) === true)),
  );
  return speaking.length > 0 && speaking.every((rule) => rule.permission === "allow") ? "allowed" : "denied";
}

/** Whether the request's principals may perform the operation on at least one of the candidate resource names. */
function naiveAny(rules: readonly Acl[], who: AclRequest, operation: Operation): boolean {
  const names = [...NAMES, ...NAMES.map((name) => `${name}zz`), "hardcode"];
  return names.some((name) => naive(rules, who, operation, name) === "allowed");
}

const keyOf = (rule: Acl) => `${resourceText(rule)} ${entryText(rule)}`;

test.each(Array.from({ length: 60 }, (_, i) => i + 1))(
  "the ACL index agrees with a linear scan of the rules, seed %i",
  (seed) => {
    const random = SeededRandom.from(seed);
    const draw = <T>(from: readonly T[]) => random.pick(from);
    const kept = new Map<string, Acl>();
    const set = new AclIndex();
    for (let step = 0; step < 60; step++) {
      const rule: Acl = {
        type: "topic",
        pattern: draw(["literal", "literal", "prefixed"]),
        name: draw(NAMES),
        permission: draw(["allow", "allow", "allow", "deny"]),
        operation: draw<AclOperation>([...OPERATIONS, "all"]),
        host: draw(["*", "*", ...HOSTS]),
        principal: draw([...PRINCIPALS, "User:*"]),
      };
      if (kept.has(keyOf(rule)) || (kept.size > 12 && draw([true, false]))) kept.delete(draw([...kept.keys()]));
      else kept.set(keyOf(rule), rule);
      for (const name of NAMES)
        for (const pattern of ["literal", "prefixed"] as const) {
          const ofResource = [...kept.values()].filter((one) => one.name === name && one.pattern === pattern);
          set.set({ type: "topic", pattern, name }, ofResource);
        }
      const rules = [...kept.values()];
      expect(set.count).toBe(rules.length);
      // some clients have two principals
      const principals = draw([[draw(PRINCIPALS)], [draw(PRINCIPALS), draw(PRINCIPALS)]]);
      const who = { principals, host: draw(HOSTS) };
      const operation = draw(OPERATIONS);
      for (const name of [...NAMES, "abcd", "c"])
        expect([name, set.evaluate(who, operation, "topic", name)]).toEqual([name, naive(rules, who, operation, name)]);
      if (operation !== "describe" && operation !== "describe-configs")
        expect(set.allowsAny(who, operation, "topic"), "of any topic").toBe(naiveAny(rules, who, operation));
    }
  },
);

test.each([
  ["0:0:0:0:0:0:0:1", "::1"],
  ["2001:DB8:0:0:0:0:0:a", "2001:db8::a"],
  ["::ffff:10.0.0.1", "10.0.0.1"],
])("a rule for host %s matches a client from %s", (written, host) => {
  const rules = new AclIndex();
  const deny: AclEntry = { permission: "deny", operation: "all", host: written, principal: "User:*" };
  rules.set({ type: "topic", pattern: "literal", name: "a" }, [ALICE, deny]);
  const mayRead = (from: string) => rules.evaluate({ principals: ["User:alice"], host: from }, "read", "topic", "a");
  expect([mayRead(host), mayRead("10.0.0.2")]).toEqual(["denied", "allowed"]);
  // the host is listed as it was written
  expect([...rules.matching(ANY_RULE)].flatMap(({ entries }) => entries)).toEqual([ALICE, deny]);
});

test("a rule is kept as text, whatever its principal, host and resource are called", () => {
  const entries: readonly AclEntry[] = [
    { permission: "allow", operation: "read", host: "*", principal: "User:CN=Al B,OU=x y,O=z=1" },
    { permission: "deny", operation: "all", host: "a host%", principal: "User: \nname " },
    { permission: "deny", operation: "alter-configs", host: "::1", principal: "User:*" },
  ];
  for (const entry of entries) expect(readEntry(entryText(entry))).toEqual(entry);
  const resources: readonly Resource[] = [
    { type: "group", pattern: "prefixed", name: "a/b/literal/\n" },
    { type: "transactional-id", pattern: "literal", name: "*" },
  ];
  for (const resource of resources) expect(readResource(resourceText(resource))).toEqual(resource);
  expect([readEntry("allow fly * User:a"), readEntry("allow constructor * User:a")]).toEqual([null, null]);
  expect([readResource("toString/literal/a"), readResource("topic/odd/a")]).toEqual([null, null]);
});

describe("a filter finds", () => {
  const rules = (
    [
      ["literal", "orders"],
      ["literal", "*"],
      ["prefixed", "ord"],
      ["prefixed", "orders"],
      ["prefixed", "ordersx"],
    ] as const
  ).map(([pattern, name]): Acl => ({ type: "topic", pattern, name, ...ALICE }));
  const found = (filter: Partial<AclFilter>) =>
    rules.filter((rule) => matches({ ...ANY_RULE, ...filter }, rule)).map(({ pattern, name }) => `${pattern} ${name}`);

  test("rules by exact name, and by patterns that match a name", () => {
    expect(found({})).toHaveLength(5);
    expect(found({ name: "orders" })).toEqual(["literal orders", "prefixed orders"]);
    expect(found({ name: "orders", pattern: "literal" })).toEqual(["literal orders"]);
    expect(found({ name: "orders", pattern: "match" })).toEqual([
      "literal orders",
      "literal *",
      "prefixed ord",
      "prefixed orders",
    ]);
    expect(found({ pattern: "prefixed" })).toHaveLength(3);
  });

  test("rules by principal, operation, permission, host and resource type", () => {
    expect(found({ principal: "User:bob" })).toEqual([]);
    expect(
      found({ principal: "User:alice", operation: "read", permission: "allow", host: "*", type: "topic" }),
    ).toHaveLength(5);
    for (const other of [{ operation: "all" }, { permission: "deny" }, { host: "h" }, { type: "group" }] as const)
      expect(found(other)).toEqual([]);
  });
});

test("super users are separated by semicolons", () => {
  expect(readSuperUsers("User:admin; User:CN=a,O=b c ;;")).toEqual(new Set(["User:admin", "User:CN=a,O=b c"]));
  expect(readSuperUsers("")).toEqual(new Set());
  expect(readSuperUsers("User:a;admin")).toHaveProperty("wrong");
});
