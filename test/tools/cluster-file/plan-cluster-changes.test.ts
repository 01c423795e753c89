import { expect, test } from "vitest";
import { batchesOf } from "../../../src/tools/apply/order-and-batch-changes.js";
import { type ClusterState, hashesOf, type TopicState } from "../../../src/tools/cluster-file/cluster-file.js";
import { risksOf } from "../../../src/tools/cluster-file/topics-risking-data-loss.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { planChanges } from "../../../src/tools/cluster-file/plan-cluster-changes.js";
import { describeCluster } from "../../../src/tools/cluster-file/generate-from-cluster.js";
import type { Acl } from "../../../src/protocol/security/acl/acl.js";
import { fileOf } from "./sample.js";

const DEFAULTS = { "cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1" };

function topic(own: { [name: string]: string } = {}, replicas = [2, 2]): TopicState {
  const config = Object.entries({ ...DEFAULTS, ...own }).map(
    ([name, value]) => [name, { value, isOwn: name in own }] as const,
  );
  return { isInternal: false, isMoving: false, replicas, config: new Map(config) };
}

function cluster(topics: { [name: string]: TopicState }, more: Partial<ClusterState> = {}): ClusterState {
  return {
    topics: new Map(Object.entries(topics)),
    groups: new Map(),
    users: new Map(),
    acls: [],
    quotas: [],
    settings: new Map(),
    ...more,
  };
}

const plan = (text: string, state: ClusterState, deleteTopics = false) =>
  planChanges(fileOf(text), state, { deleteTopics, stalePasswords: new Set() });

test("what the file does not mention is unchanged, and an equal value in another form is not a change", () => {
  const state = cluster({
    a: topic({ "cleanup.policy": "delete,compact", "min.cleanable.dirty.ratio": "0.5", "segment.ms": "9" }),
    b: topic(),
  });
  const text =
    "topics: {a: {config: {cleanup.policy: [compact, delete], min.cleanable.dirty.ratio: 0.50, retention.ms: default}}}";
  expect(plan(text, state)).toEqual({ changes: [], rejections: [] });
});

test("partitions and replicas only grow", () => {
  const state = cluster({ a: topic() });
  expect(plan("topics: {a: {partitions: 3, replicas: 3}}", state).changes.map(({ kind }) => kind)).toEqual([
    "add-partitions",
    "add-replicas",
  ]);
  expect(plan("topics: {a: {partitions: 1, replicas: 1}}", state)).toMatchObject({
    changes: [],
    rejections: [{ line: 1 }, { line: 1 }],
  });
});

test("--delete-topics spares internal topics and those of tools, and refuses a file without topics", () => {
  const state = cluster({
    a: topic(),
    b: topic(),
    _schemas: topic(),
    __consumer_offsets: topic(),
    flagged: { ...topic(), isInternal: true },
  });
  expect(plan("topics: [a]", state, true).changes).toMatchObject([{ kind: "delete-topic", name: "b" }]);
  expect(plan("topics: {}", state, true)).toMatchObject({ changes: [], rejections: [{ line: null }] });
});

test.each([
  ["ordres", "orders"],
  ["Orders", "orders"],
  ["shop_orders", "shop.orders"],
  ["log", "logs"],
])("--delete-topics treats a new topic %s as a misspelling of %s, until it exists", (typed, real) => {
  const file = `topics:\n  - other\n  - ${typed}`;
  const { changes, rejections: refusals } = plan(file, cluster({ [real]: topic(), unrelated: topic() }), true);
  expect(refusals).toEqual([{ line: 3, message: expect.stringContaining(`did you mean ${real}?`) as string }]);
  expect(changes.filter(({ kind }) => kind === "delete-topic")).toMatchObject([{ name: "unrelated" }]);
  expect(plan(file, cluster({ [real]: topic() })).rejections).toEqual([]);
  expect(plan(file, cluster({ [real]: topic(), [typed]: topic(), other: topic() }), true)).toMatchObject({
    changes: [{ kind: "delete-topic", name: real }],
    rejections: [],
  });
});

test("hashes create a user, leave no old password valid, and are quoted in no message", () => {
  const key = Buffer.alloc(32).toString("base64");
  const hash = `salt=c2FsdA==,stored_key=${key},server_key=${key},iterations=8192`;
  const text = `users: {a: {passwordHashes: {SCRAM-SHA-256: "${hash}"}}}`;
  expect(plan(text, cluster({})).changes).toEqual([
    { kind: "create-user", line: 1, name: "a", credentials: [{ mechanism: "SCRAM-SHA-256", iterations: 8_192 }] },
  ]);
  const users = new Map([["a", [{ mechanism: "SCRAM-SHA-512", iterations: 4_096 }]]]);
  expect(plan(text, cluster({}, { users })).rejections[0]?.message).toMatch(
    /also requires a password for SCRAM-SHA-512/,
  );
  const load = (file: string) => loadClusterFile("cluster.yaml", { bytes: Buffer.from(file) });
  for (const wrong of [text.replaceAll('"', ""), text.replace("256", "512"), text.replace("8192", "1")]) {
    const said = load(wrong).problems.map(({ message }) => message);
    expect(said).toEqual([expect.stringContaining("passwordHashes: expected")]);
    expect(said.join()).not.toContain(key);
  }
  expect(load(`${text}\n---\nusers: {a: {password: x}}`).file.users.flatMap(hashesOf)).toEqual([]);
});

test("adding a mechanism also sets the password for the user's existing mechanisms", () => {
  const users = new Map([["a", [{ mechanism: "SCRAM-SHA-256", iterations: 8_192 }]]]);
  expect(plan("users: {a: {password: x, mechanisms: SCRAM-SHA-512}}", cluster({}, { users })).changes).toMatchObject([
    { kind: "set-password", credentials: [{ iterations: 8_192 }, { iterations: 4_096 }] },
  ]);
  expect(plan("users: {b: {}}", cluster({}, { users })).rejections[0]?.message).toMatch(/user b does not exist/);
});

const ofA = (config: string) => `topics: {a: {config: {${config}}}}`;

test.each<[string, { [name: string]: string }, readonly string[]]>([
  [ofA("retention.ms: 1d"), {}, ["older"]],
  [ofA("retention.ms: 7d"), {}, []],
  [ofA("retention.ms: forever"), {}, []],
  [ofA("retention.ms: 30d"), { "retention.ms": "-1" }, ["older"]],
  [ofA("retention.ms: 1d"), { "cleanup.policy": "compact" }, []],
  [ofA("retention.ms: default"), { "retention.ms": "-1" }, ["unknown"]],
  [ofA("retention.ms: default"), {}, []],
  [ofA("retention.bytes: 1GiB"), {}, ["beyond"]],
  [ofA("cleanup.policy: compact"), {}, ["superseded"]],
  [ofA("cleanup.policy: delete"), { "cleanup.policy": "compact" }, ["older"]],
  [ofA("cleanup.policy: delete, retention.ms: -1"), { "cleanup.policy": "compact" }, []],
  ["settings: {log.retention.hours: 1}", {}, ["older"]],
  ["settings: {log.retention.hours: 1}", { "retention.ms": "-1" }, []],
  [`settings: {log.retention.hours: 1}\n${ofA("retention.ms: 7d")}`, {}, []],
  [`settings: {log.retention.hours: 1}\n${ofA("retention.ms: default")}`, { "retention.ms": "-1" }, ["older"]],
  ["settings: {log.cleanup.policy: compact}", {}, ["superseded"]],
])(
  "applying %j to a topic with the settings %j is flagged as deleting these kinds of records: %j",
  (text, own, kinds) =>
    expect(risksOf(fileOf(text), cluster({ a: topic(own) })).map(({ loses }) => loses.kind)).toEqual(kinds),
);

test.each<[string, { [name: string]: string }, string]>([
  ["retention.ms: 30d, segment.ms: default", { "segment.ms": "9" }, "configure-topic"],
  ["retention.ms: default", { "retention.ms": "-1" }, "configure-cluster"],
  ["cleanup.policy: delete", { "cleanup.policy": "compact" }, "configure-cluster"],
  ["cleanup.policy: compact", { "cleanup.policy": "delete" }, "configure-topic"],
])("retention never shrinks temporarily: with a new default, %j on %j begins with %s", (config, own, kind) => {
  const { changes } = plan(`settings: {log.retention.ms: 9d}\n${ofA(config)}`, cluster({ a: topic(own) }));
  expect(batchesOf(changes, null)[0]?.[0]?.kind).toBe(kind);
});

test("ACLs that deny are sent before those that allow", () => {
  const { changes } = plan("acls: [{allow: '*', produce: a}, {deny: b, produce: a}]", cluster({}));
  expect(batchesOf(changes, null)[0]?.[0]).toMatchObject({ acl: { permission: "deny" } });
});

test("an export plans no change on its own cluster and everything on an empty one, even with odd names", () => {
  const acl: Acl = {
    type: "group",
    pattern: "literal",
    name: "g",
    permission: "allow",
    operation: "read",
    host: "*",
    principal: "User:a",
  };
  const odd: readonly Partial<Acl>[] = [
    ...[{ name: "*" }, { name: "a*" }, { name: "null" }, { name: "a, b: #c" }, { host: "::1" }],
    ...["User:*", "User:CN=a,O=b", "Group:admins", "User:Team:a"].map((principal) => ({ principal })),
    ...["User:a, b", "User:user:a", "User:CN=a,O=b"].map((principal) => ({ principal, permission: "deny" as const })),
    { name: "*", pattern: "prefixed" },
    { type: "transactional-id", pattern: "prefixed", operation: "all", permission: "deny" },
    { type: "cluster", name: "kafka-cluster", operation: "alter" },
  ];
  const state = cluster(
    {
      "007": topic({ "retention.ms": "90000", "flush.ms": "9223372036854775807", "cleanup.policy": "" }),
      null: topic({}, [1, 2]),
      no: topic(),
    },
    {
      acls: odd.map((one) => ({ ...acl, ...one })),
      quotas: [
        { entity: { user: null, "client-id": "web" }, values: { consumer_byte_rate: 1_024, request_percentage: 0.5 } },
      ],
      settings: new Map([["log.retention.bytes", "1073741824"]]),
    },
  );
  const { text, data, leftOut } = describeCluster(state);
  expect(leftOut).toEqual([]);
  expect(text).toContain("log.retention.bytes: 1GiB");
  for (const written of [text, JSON.stringify(data)]) {
    expect(plan(written, state, true)).toEqual({ changes: [], rejections: [] });
    expect(plan(written, cluster({})).changes).toHaveLength(3 + odd.length + 2);
  }
});

test("an export omits an ACL for a subnet, because no cluster would accept it", () => {
  const resource = { type: "group", pattern: "literal", name: "g" } as const;
  const acl: Acl = { ...resource, permission: "allow", operation: "read", host: "10.0.0.0/8", principal: "User:a" };
  const { text, leftOut } = describeCluster(cluster({}, { acls: [acl] }));
  expect(leftOut).toHaveLength(1);
  expect(plan(text, cluster({})).changes).toEqual([]);
});
