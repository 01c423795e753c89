/** The authorizer applies the ACLs in the metadata, and the audit log records denied requests. */
import { describe, expect, test } from "vitest";
import { AclAuthorizer } from "../../../src/broker/server/acl-authorizer.js";
import { AuditLog } from "../../../src/broker/server/audit-log.js";
import type { Requester } from "../../../src/broker/server/authorizer.js";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import {
  decideSecurity,
  ENTRY_MAX_CHARACTERS,
  RULES_MAX,
} from "../../../src/controller/coordination/decide/security.js";
import { ChangeLog } from "../../../src/controller/metadata/change-log.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { ANONYMOUS, NODE } from "../../../src/protocol/security/principal.js";
import type { LogFields, Logger } from "../../../src/platform/world/logger.js";
import { requestContext } from "./request-context.js";

const ALICE: Requester = { principal: { type: "User", name: "alice" }, remoteHost: "10.0.0.1" };

class Cluster {
  image = ClusterImage.empty;
  /** The audit log lines. */
  readonly lines: LogFields[] = [];
  readonly #due: (() => void)[] = [];
  readonly authorizer: AclAuthorizer;
  readonly admission = { hasJoined: true };

  constructor({ allowsUnruled = false, tellsDebug = false } = {}) {
    const write = (fields: LogFields) => void this.lines.push(fields);
    const logger: Logger = {
      debug: write,
      info: write,
      warn: write,
      error: write,
      logsDebug: tellsDebug,
      with: () => logger,
    };
    const clock = { after: (_ms: number, fn: () => void) => (this.#due.push(fn), { cancel: () => undefined }) };
    const world = { logger, clock } as unknown as ConstructorParameters<typeof AuditLog>[0];
    const config = { superUsers: new Set(["User:root"]), allowsUnruled };
    this.authorizer = new AclAuthorizer(config, new AuditLog(world), this.admission);
  }

  /** A null value removes the ACL. */
  change(resource: string, rules: { readonly [rule: string]: "" | null }): void {
    const changes = Object.entries(rules).map(([name, value]) => ({ name, value }));
    const log = new ChangeLog();
    const { records } = decideSecurity(this.image, [{ type: "acl", name: resource, changes }]);
    this.image = replay(this.image, records, this.image.position + 1n, log);
    this.authorizer.follow(this.image, log);
  }

  ask(who: Requester, run: (context: RequestContext) => void): void {
    const context = requestContext(
      { authorizer: this.authorizer, version: 1, clientId: "c" },
      { ...who, listener: "CLIENTS" },
    );
    run(context);
    if (context.denied !== null || context.allowed !== null) this.authorizer.audit.note(0, context);
  }

  passSecond(): void {
    for (const fn of this.#due.splice(0)) fn();
  }
}

test("an ACL applies from the metadata image that adds it until the image that removes it", () => {
  const cluster = new Cluster();
  const { authorizer } = cluster;
  const mayRead = (name: string) => authorizer.allows(ALICE, "read", "topic", name);
  cluster.change("topic/literal/a", { "allow read * User:alice": "" });
  expect([mayRead("a"), mayRead("ab")]).toEqual([true, false]);
  cluster.change("topic/prefixed/a", { "allow all * User:*": "" });
  expect([mayRead("a"), mayRead("ab")]).toEqual([true, true]);
  cluster.change("topic/literal/ab", { "deny read 10.0.0.1 User:alice": "" });
  expect([mayRead("a"), mayRead("ab")]).toEqual([true, false]);
  cluster.change("topic/prefixed/a", { "allow all * User:*": null });
  cluster.change("topic/literal/a", { "allow read * User:alice": null });
  expect([mayRead("a"), mayRead("ab"), authorizer.rules.count]).toEqual([false, false, 1]);
});

test("a connection's cached decisions do not apply to another principal", () => {
  const cluster = new Cluster();
  cluster.change("topic/literal/a", { "allow read * User:alice": "" });
  const who = { principal: ANONYMOUS, remoteHost: "h" };
  expect(cluster.authorizer.allows(who, "read", "topic", "a")).toBe(false);
  who.principal = ALICE.principal;
  expect(cluster.authorizer.allows(who, "read", "topic", "a")).toBe(true);
});

test("only super users are authorized until the metadata has loaded completely", () => {
  const cluster = new Cluster({ allowsUnruled: true });
  const { authorizer, admission } = cluster;
  const root = { principal: { type: "User", name: "root" }, remoteHost: "h" };
  const mayAlter = (who: Requester) => authorizer.allows(who, "alter", "cluster", "kafka-cluster");
  admission.hasJoined = false;
  cluster.change("topic/literal/a", { "allow read * User:*": "" }); // the cluster ACL is added later
  expect([mayAlter(ALICE), mayAlter(root)]).toEqual([false, true]);
  cluster.change("cluster/literal/kafka-cluster", { "allow alter * User:root": "" });
  admission.hasJoined = true;
  expect([mayAlter(ALICE), authorizer.allows(ALICE, "read", "topic", "b")]).toEqual([false, true]);
});

test("requests between nodes are allowed regardless of wildcard ACLs", () => {
  const cluster = new Cluster({ allowsUnruled: true });
  cluster.change("topic/literal/*", { "allow all * User:*": "" });
  const node = { principal: NODE, remoteHost: "h" };
  const may = (...asked: Parameters<AclAuthorizer["allows"]> extends [unknown, ...infer Rest] ? Rest : never) =>
    cluster.authorizer.allows(node, ...asked);
  expect(may("cluster-action", "cluster", "kafka-cluster")).toBe(true);
  expect(may("describe", "topic", "a")).toBe(true);
  expect([may("read", "topic", "a"), may("alter", "cluster", "kafka-cluster"), may("describe", "group", "g")]).toEqual([
    false,
    false,
    false,
  ]);
  expect(cluster.authorizer.allowsAny(node, "write", "topic")).toBe(false);
});

describe("the audit log", () => {
  test("has one line per request, however many of its operations were denied", () => {
    const cluster = new Cluster();
    cluster.change("topic/literal/a", { "allow read * User:alice": "" });
    cluster.ask(ALICE, (context) => {
      for (const name of ["a", "b", "c", "d"]) context.may("read", "topic", name);
      context.could("describe", "cluster");
    });
    expect(cluster.lines).toEqual([
      {
        ...{ event: "access-denied", principal: "User:alice", host: "10.0.0.1", listener: "CLIENTS", client: "c" },
        ...{ api: "Produce", operation: "read", resource: "topic:b", more: 2, result: "denied" },
      },
    ]);
    cluster.ask(ALICE, (context) => void context.may("read", "topic", "a"));
    expect(cluster.lines).toHaveLength(1);
  });

  test("includes allowed operations at debug level", () => {
    const cluster = new Cluster({ tellsDebug: true, allowsUnruled: true });
    cluster.change("topic/literal/a", { "allow read * User:alice": "" });
    cluster.ask(ALICE, (context) => void context.may("read", "topic", "a"));
    expect(cluster.lines).toMatchObject([{ resource: "topic:a", result: "allowed" }]);
  });

  test("counts the lines suppressed during a flood, and still logs other clients", () => {
    const cluster = new Cluster();
    for (let i = 0; i < 1_000; i++) cluster.ask(ALICE, (context) => void context.may("read", "topic", `t${i}`));
    cluster.ask({ ...ALICE, remoteHost: "10.0.0.2" }, (context) => void context.may("read", "topic", "t"));
    expect(cluster.lines).toHaveLength(6);
    cluster.passSecond();
    expect(cluster.lines.at(-1)).toEqual({ event: "access-denials-left-out", requests: 995 });
    cluster.ask(ALICE, (context) => void context.may("read", "topic", "x".repeat(1_000)));
    expect(JSON.stringify(cluster.lines.at(-1)).length).toBeLessThan(500);
  });
});

describe("the number of ACLs is limited", () => {
  const changes = (from: number, to: number) =>
    Array.from({ length: to - from }, (_, i) => ({ name: `allow read * User:${from + i}`, value: "" }));

  test("in total", () => {
    let image = ClusterImage.empty;
    const perName = 10_000;
    for (let i = 0; i < RULES_MAX / perName; i++) {
      const made = decideSecurity(image, [{ type: "acl", name: `topic/literal/t${i}`, changes: changes(0, perName) }]);
      expect(made.results[0]?.error).toBe("NONE");
      image = replay(image, made.records, image.position + 1n);
    }
    const more = { type: "acl", name: "group/literal/g", changes: changes(0, 1) } as const;
    expect(decideSecurity(image, [more])).toMatchObject({ records: [], results: [{ error: "POLICY_VIOLATION" }] });
    const fewer = {
      type: "acl",
      name: "topic/literal/t0",
      changes: [{ name: "allow read * User:0", value: null }],
    } as const;
    const { results } = decideSecurity(image, [fewer]);
    expect(results).toMatchObject([{ error: "NONE" }]);
  });

  test("per resource name", () => {
    const count = Math.ceil(ENTRY_MAX_CHARACTERS / "allow read * User:10000".length);
    const some = (to: number) =>
      ({ type: "acl", name: "topic/literal/t", changes: changes(10_000, 10_000 + to) }) as const;
    expect(decideSecurity(ClusterImage.empty, [some(count - 1)]).results[0]?.error).toBe("NONE");
    expect(decideSecurity(ClusterImage.empty, [some(count)]).results[0]?.error).toBe("POLICY_VIOLATION");
  });
});

test("the authorizer keeps no cache of a closed connection, even after a change of principal", () => {
  const cluster = new Cluster();
  const closers: (() => void)[] = [];
  const connection: { -readonly [Key in keyof Requester]: Requester[Key] } = {
    principal: ANONYMOUS,
    remoteHost: "10.0.0.1",
    onClose: (callback) => (closers.push(callback), () => undefined),
  };
  cluster.authorizer.allows(connection, "read", "topic", "orders");
  connection.principal = ALICE.principal;
  cluster.authorizer.allows(connection, "read", "topic", "orders");
  expect(connection.accessCache?.among.size).toBe(1);
  expect(closers).toHaveLength(1);
  closers[0]?.();
  expect(connection.accessCache?.among.size).toBe(0);
});
