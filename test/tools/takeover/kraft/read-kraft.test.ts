/** Tests the reader with synthetic metadata, for cases that the recorded directories do not cover. */
import { expect, test, vi } from "vitest";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import * as kraft from "../../../../src/protocol/wire/internal/kraft-metadata.js";
import { withSaltSecret } from "../../../../src/tools/takeover/config-entries-builder.js";
import { readKraft } from "../../../../src/tools/takeover/kraft/read-kraft.js";
import { type Batch, batches, checkpoint, diskOf, type Files, read, record, segment, snapshot } from "./folders.js";

const idOf = (name: string) => uuid(`${name.padEnd(21, "_")}A`);
const topicId = idOf("a");
const bare = (type: number, version = 0) => Buffer.of(1, type, version, 0);
const [BEGIN, END, ABORT, NO_OP] = [bare(23), bare(24), bare(25), bare(20)];
const level = (featureLevel = 30, name = "metadata.version") =>
  record(12, kraft.FeatureLevelRecord, { name, featureLevel });
const topic = (name: string, id = idOf(name)) => [
  record(2, kraft.TopicRecord, { name, topicId: id }),
  record(3, kraft.PartitionRecord, {
    topicId: id,
    partitionId: 0,
    replicas: [1, 2],
    isr: [1, 2],
    leader: 1,
    leaderEpoch: 0,
    partitionEpoch: 0,
  }),
];
const change = (fields: Parameters<typeof kraft.PartitionChangeRecord.toBytes>[0]) =>
  record(5, kraft.PartitionChangeRecord, { topicId, partitionId: 0, ...fields });
const config = (resourceType: number, resourceName: string, value: string | null = "1") =>
  record(4, kraft.ConfigRecord, { resourceType, resourceName, name: "key", value });
const user = (name: string, keyBytes = 32) =>
  record(11, kraft.UserScramCredentialRecord, {
    name,
    mechanism: 1,
    salt: Buffer.from("salt"),
    storedKey: Buffer.alloc(keyBytes),
    serverKey: Buffer.alloc(keyBytes),
    iterations: 4096,
  });
const acl = (id: string, more: { host?: string; operation?: number } = {}) =>
  record(18, kraft.AccessControlEntryRecord, {
    id: idOf(id),
    resourceType: 2,
    resourceName: "a",
    patternType: 3,
    principal: "User:x",
    host: "*",
    operation: 3,
    permissionType: 2,
    ...more,
  });
const migration = (zkMigrationState: number) => record(21, kraft.ZkMigrationStateRecord, { zkMigrationState });
const logOf = (...all: readonly Batch[]): Files => ({ [segment(0)]: batches([[level()], ...all]) });
const topicsIn = async (files: Files) => {
  const { topics, refusals } = await read(files);
  return [...topics.map(({ name }) => name), ...refusals.map(({ code }) => code)];
};

test.each([
  ["an ISR", [change({ isr: [1] })], { isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }],
  ["the same leader", [change({ leader: 1 })], { leader: 1, leaderEpoch: 1, partitionEpoch: 1 }],
  [
    "no leader",
    [change({ leader: -1, isr: [], eligibleLeaderReplicas: [2], lastKnownElr: [1] })],
    { leader: null, isr: [], elr: [2], lastKnownElr: [1], leaderEpoch: 1 },
  ],
  [
    "a move",
    [change({ replicas: [1, 2, 3], addingReplicas: [3] }), change({ isr: [1] })],
    { replicas: [1, 2, 3], isMoving: true },
  ],
  [
    "a move that ends",
    [change({ removingReplicas: [2] }), change({ replicas: [1], removingReplicas: [] })],
    { isMoving: false },
  ],
  [
    "a cleared ELR",
    [
      change({ eligibleLeaderReplicas: [2] }),
      record(28, kraft.ClearElrRecord, {}),
      record(28, kraft.ClearElrRecord, {}),
    ],
    { elr: [], partitionEpoch: 2, leaderEpoch: 0 },
  ],
  [
    "another topic's cleared ELR",
    [change({ eligibleLeaderReplicas: [2] }), record(28, kraft.ClearElrRecord, { topicName: "b" })],
    { elr: [2] },
  ],
])("a partition's state is read correctly from the metadata log after %s", async (_, changes, partition) =>
  expect((await read(logOf(topic("a"), topic("b"), changes))).topics[0]?.partitions).toMatchObject([partition]),
);

test("only a completed transaction counts, even across a leader change", async () => {
  const aborted = [[BEGIN], topic("b"), { control: "leader-change" }, [ABORT]] as const;
  const files = logOf([BEGIN], topic("a"), [END], ...aborted, topic("c"), [BEGIN], topic("d"));
  expect(await topicsIn(files)).toEqual(["a", "c"]);
  expect((await read(files)).rank).toEqual([2, 15n]);
});

test("removed entries disappear, and deleting a topic removes its settings", async () => {
  const quota = (remove: boolean, ...types: readonly string[]) =>
    record(14, kraft.ClientQuotaRecord, {
      entity: types.map((entityType) => ({ entityType, entityName: null })),
      key: "producer_byte_rate",
      value: 5,
      remove,
    });
  const broker = (brokerId: number) => record(0, kraft.RegisterBrokerRecord, { brokerId, rack: `r${brokerId}` });
  const cluster = await read(
    logOf(
      [...topic("a"), config(2, "a"), record(9, kraft.RemoveTopicRecord, { topicId }), ...topic("a", idOf("again"))],
      [config(4, ""), config(4, "1"), config(4, "1", null), config(16, "m"), config(32, "g"), config(2, "none")],
      [user("x"), record(22, kraft.RemoveUserScramCredentialRecord, { name: "x", mechanism: 1 })],
      [acl("one"), acl("two"), record(19, kraft.RemoveAccessControlEntryRecord, { id: idOf("one") })],
      [quota(false, "user", "client-id"), quota(true, "client-id", "user")],
      [broker(1), broker(2), record(1, kraft.UnregisterBrokerRecord, { brokerId: 1 })],
      [bare(7), bare(8), bare(17, 3), bare(27), bare(29), migration(1), migration(3)],
    ),
  );
  expect(cluster.kept).toEqual([
    { type: "acl", name: "topic/literal/a", values: { "deny read * User:x": "" } },
    { type: "broker", name: "", values: { key: "1" } },
    { type: "client-metrics", name: "m", values: { key: "1" } },
    { type: "group", name: "g", values: { key: "1" } },
  ]);
  expect(cluster).toMatchObject({
    brokers: [{ id: 2, rack: "r2" }],
    topics: [{ id: idOf("again") }],
    refusals: [],
    notes: [],
  });
});

test("tokens and unusable entries are reported in notes", async () => {
  const token = (tokenId: string) => record(10, kraft.DelegationTokenRecord, { tokenId });
  const quota = record(14, kraft.ClientQuotaRecord, {
    entity: [{ entityType: "ip", entityName: "db.example" }],
    key: "connection_creation_rate",
    value: 5,
  });
  const tokens = [token("a"), token("b"), record(26, kraft.RemoveDelegationTokenRecord, { tokenId: "a" })];
  expect(await read(logOf(tokens, [user("x", 5), quota]))).toMatchObject({
    kept: [],
    refusals: [],
    notes: [/password of user "x"/, /quota .* of ip db.example/, /: 1 delegation token /].map(
      (text) => expect.stringMatching(text) as string,
    ),
  });
});

test.each<readonly [string, Files, string, RegExp]>([
  ["an unknown type", logOf([bare(30)]), "unknown-metadata-record", /type 30 in version 0.*kontiki copy/],
  ["an unknown version", logOf([bare(3, 3)]), "unknown-metadata-record", /type 3 in version 3/],
  ["an unknown version of a skipped type", logOf([bare(17, 4)]), "unknown-metadata-record", /type 17 in version 4/],
  [
    "newer voters",
    logOf({ control: "kraft-voters", value: Buffer.of(0, 1) }),
    "unknown-metadata-record",
    /voters record in version 1/,
  ],
  ["the preview", logOf([Buffer.of(0, 2, 0)]), "old-kraft", /Kafka 2\.8/],
  ["no metadata.version", { [segment(0)]: batches([topic("a")]) }, "old-kraft", /upgrade --metadata 3\.3/],
  ["that of 3.2", logOf([level(3)]), "old-kraft", /older than Kafka 3\.3/],
  ["that after 4.4", logOf([level(34)]), "new-kraft", /level 34/],
  ["Confluent Server", logOf([level(100, "confluent.metadata.version")]), "confluent-server", /kontiki copy/],
  ["a migration", logOf([migration(1)]), "migration-under-way", /finalize it/],
  ["one that waits", logOf([migration(2)]), "migration-under-way", /revert it/],
  [
    "a rule for a subnet",
    logOf([level(33), acl("a", { host: "10.0.0.0/8" })]),
    "unsupported-acl",
    /User:x on a .*subnet/,
  ],
  [
    "an ACL for a subnet, which a 4.4 broker enforces at any metadata version",
    logOf([
      level(30),
      record(0, kraft.RegisterBrokerRecord, {
        brokerId: 1,
        features: [{ name: "metadata.version", maxSupportedVersion: 33 }],
      }),
      acl("a", { host: "10.0.0.0/8" }),
    ]),
    "unsupported-acl",
    /subnet/,
  ],
  ["a rule for an unknown operation", logOf([acl("a", { operation: 15 })]), "unsupported-acl", /operation 15/],
  ["a change of nothing", logOf([change({ leader: 1 })]), "metadata-damaged", /the unknown topic id/],
  ["a topic without partitions", logOf(topic("a").slice(0, 1)), "metadata-damaged", /lacks partition 0/],
  ["an end without a beginning", logOf([END]), "metadata-damaged", /no begin record/],
  ["a short record", logOf([bare(2)]), "metadata-damaged", /cannot be decoded/],
  ["no log", {}, "no-metadata", /metadata\.log\.dir/],
  [
    "a log without its start",
    { [segment(5)]: batches([[NO_OP]], { base: 5 }) },
    "metadata-gap",
    /offsets 0 to 4.*another stopped controller/,
  ],
  [
    "a gap behind the snapshot",
    { [checkpoint(3, 1)]: snapshot([level()]), [segment(5)]: Buffer.alloc(0) },
    "metadata-gap",
    /offsets 3 to 4/,
  ],
  [
    "a missing segment",
    { ...logOf(), [segment(5)]: batches([[NO_OP]], { base: 5 }) },
    "metadata-gap",
    /offsets 1 to 4/,
  ],
  [
    "a log that was longer at Kafka's stop",
    { ...logOf(), [segment(9, "snapshot")]: Buffer.alloc(0) },
    "metadata-gap",
    /offsets 1 to 8/,
  ],
  [
    "a torn snapshot beyond the log",
    { ...logOf(), [checkpoint(9, 1)]: snapshot([level()]).subarray(0, -1) },
    "metadata-damaged",
    /is incomplete/,
  ],
])("%s is rejected", async (_, files, code, message) =>
  expect((await read(files)).refusals).toEqual([{ code, message: expect.stringMatching(message) as string }]),
);

test("a snapshot replaces everything before it, whatever the log contains there", async () => {
  const newest = { [checkpoint(4, 2)]: snapshot([level(), ...topic("s")]), [`${checkpoint(9, 2)}.part`]: Buffer.of(1) };
  const log = batches([[level()], [NO_OP], [...topic("a"), ...topic("b")], topic("c")], { epoch: 2 });
  expect(await topicsIn({ ...newest, [segment(0)]: log })).toEqual(["b", "c", "s"]); // the snapshot ends inside a batch
  expect(await topicsIn({ ...newest, [segment(0)]: Buffer.from(log).fill(7, 30, 40) })).toEqual(["b", "c", "s"]);
  const split = {
    [segment(0)]: Buffer.of(1),
    [segment(4)]: batches([topic("b")], { base: 4, epoch: 2 }),
    [segment(6)]: batches([topic("c")], { base: 6, epoch: 2 }),
  };
  expect(await topicsIn({ ...newest, ...split })).toEqual(["b", "c", "s"]);
  for (const own of [logOf(), logOf(topic("x"), topic("y"), topic("z"))])
    expect(await read({ ...newest, ...own })).toMatchObject({ rank: [2, 4n], topics: [{ name: "s" }], refusals: [] });
});

test.each(["bootstrap.checkpoint", checkpoint(0, 0)])(
  "the users in %s count only while the log is empty",
  async (path) => {
    const formatted = { [path]: snapshot([level(), user("first")]) };
    const begun = { [segment(0)]: batches([{ control: "leader-change" }, [BEGIN, level()]]) };
    expect(await read({ ...formatted, ...begun })).toMatchObject({
      version: "4.3",
      maySkipMarkers: true,
      kept: [{ name: "first" }],
      refusals: [],
    });
    expect(await read({ ...formatted, ...logOf() })).toMatchObject({ kept: [], refusals: [], notes: [] });
  },
);

test("the latest voter set is used, with the addresses of the controller listener", async () => {
  const endpoints = [
    { name: "OTHER", host: "o", port: 1 },
    { name: "CONTROLLER", host: "c", port: 2 },
  ];
  const voters = (...ids: readonly number[]): Batch => ({
    control: "kraft-voters",
    value: kraft.VotersRecord.toBytes({ voters: ids.map((voterId) => ({ voterId, endpoints })) }, 0),
  });
  const files = { [checkpoint(0, 0)]: snapshot(voters(1)), ...logOf() };
  expect((await read(files)).voters).toEqual([{ id: 1, host: "o", port: 1 }]);
  expect((await read({ ...files, ...logOf(voters(3, 2)) }, "controller")).voters).toMatchObject([
    { id: 2, host: "c" },
    { id: 3 },
  ]);
});

test("a long log is read in chunks, and a batch that is larger than a chunk is read whole", async () => {
  const large = Array.from({ length: 50 }, (_, i) => config(32, `g${i}`, "x".repeat(30_000)));
  const disk = diskOf(logOf(large, large.slice(0, 20), large.slice(0, 20), large.slice(0, 20), topic("a")));
  const open = disk.open.bind(disk);
  const pieces: number[] = [];
  vi.spyOn(disk, "open")
    .mockImplementationOnce((path) => {
      throw new DiskFault("missing", path, "a running Kafka has deleted it");
    })
    .mockImplementation((path) => {
      const file = open(path);
      const readPiece = file.read.bind(file);
      return Object.assign(file, {
        read: (at: number, into: Uint8Array) => (pieces.push(into.length), readPiece(at, into)),
      });
    });
  expect(await readKraft({ disk }, "/kafka")).toMatchObject({ kept: { length: 50 }, topics: [{ name: "a" }] });
  expect(Math.max(...pieces)).toBeLessThan(1_600_000);
});

test("imported SCRAM users add one secret for unknown users' fake salts, and default quotas are kept", async () => {
  const random = { bytes: (count: number) => Buffer.alloc(count, 1) };
  const defaults = { type: "user", name: "", values: { producer_byte_rate: "5" } } as const;
  expect(withSaltSecret([defaults], random)).toEqual([defaults]);
  const kept = withSaltSecret([defaults, ...(await read(logOf([user("x")]))).kept], random);
  expect(kept.map(({ name, values }) => [name, ...Object.keys(values)])).toEqual([
    ["x", "SCRAM-SHA-256"],
    ["", "producer_byte_rate", "salt-secret"],
  ]);
  expect(withSaltSecret(kept, random)).toBe(kept);
});

test.each([
  [29, false],
  [30, true],
])(
  "with 3.9's metadata version, a broker that supports level %i ran Kafka 4.3: %s",
  async (maxSupportedVersion, ran) => {
    const features = [{ name: "metadata.version", minSupportedVersion: 7, maxSupportedVersion }];
    const cluster = await read(logOf([level(21), record(0, kraft.RegisterBrokerRecord, { brokerId: 1, features })]));
    expect(cluster).toMatchObject({ version: "3.9", maySkipMarkers: ran });
  },
);
