/** Records of the offsets topic match Kafka's byte for byte. */
import { describe, expect, test } from "vitest";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { NO_ASSIGNMENT } from "../../../src/broker/groups/consumer/group.js";
import { assignmentOf } from "../../../src/broker/groups/consumer/reconcile.js";
import { MODERN_KINDS } from "../../../src/broker/groups/server-assigned/group-type-registry.js";
import { groupRecord, offsetRecord } from "../../../src/broker/groups/group-records.js";
import { GroupCoordinatorShard } from "../../../src/broker/groups/group-coordinator-shard.js";
import { BEFORE_TRANSACTIONS } from "../../../src/broker/groups/offset-table.js";
import { coordinatorPartition, javaHash } from "../../../src/protocol/wire/partitioning-hashes.js";
import { onLoaded } from "../../../src/broker/groups/classic/heartbeat-leave-and-timeout.js";
import { subscribedTopics } from "../../../src/broker/groups/classic/protocol-selection.js";
import { readBatchHeader, splitBatches } from "../../../src/protocol/records/batch.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { checkConsumerGroup } from "./consumer/check.js";
import { goldenFile, goldenLines } from "../../golden.js";
import { GroupSim } from "./sim.js";
import { decodeRecord, storedRecord } from "./stored-records.js";

interface AsWritten {
  readonly name: string;
  readonly keyRecord: string;
  readonly valueVersion: number | null;
  readonly key: { readonly group: string; readonly topic: string; readonly partition: number };
  readonly value: {
    readonly offset: number | string;
    readonly leaderEpoch?: number;
    readonly metadata: string;
    readonly commitTimestamp: number;
    readonly expireTimestamp?: number;
    readonly topicId?: string;
  } | null;
  readonly keyHex: string;
  readonly valueHex: string | null;
}

const hex = (bytes: Uint8Array | null): string | null => (bytes === null ? null : Buffer.from(bytes).toString("hex"));
const bytes = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text, "hex"));

const written = goldenLines<AsWritten>("internal/as-written.ndjson");

describe("records match those of Kafka's coordinator", () => {
  test.each(written.filter((line) => line.keyRecord === "OffsetCommitKey"))("$name", (line) => {
    const { value } = line;
    const made = offsetRecord(
      line.key.group,
      line.key.topic,
      line.key.partition,
      value === null
        ? null
        : {
            offset: BigInt(value.offset),
            leaderEpoch: value.leaderEpoch ?? -1,
            metadata: value.metadata,
            commitMs: value.commitTimestamp,
            expireMs: value.expireTimestamp ?? -1,
            topicId: value.topicId === undefined ? null : uuid(value.topicId),
          },
    );
    expect(hex(made.key)).toBe(line.keyHex);
    expect(hex(made.value)).toBe(line.valueHex);
    const read = decodeRecord(made.key, made.value);
    expect(read).toMatchObject({
      kind: "offset",
      group: line.key.group,
      topic: line.key.topic,
      partition: line.key.partition,
    });
    if (read.kind === "offset" && read.value !== null)
      expect(hex(offsetRecord(read.group, read.topic, read.partition, read.value).value)).toBe(line.valueHex);
  });

  test("a group's tombstone has the same key bytes as in Kafka", () => {
    const line = written.find((one) => one.name === "group-tombstone");
    expect(hex(groupRecord(line?.key.group ?? "", null).key)).toBe(line?.keyHex);
  });

  test.each(["consumer", "share"] as const)("the records of %s groups round-trip unchanged", (kind) => {
    const lines = written.filter((one) => one.name.startsWith(`${kind}-group`));
    expect(lines.length).toBeGreaterThan(0);
    for (const line of lines) {
      const read = decodeRecord(Buffer.from(line.keyHex, "hex"), bytes(line.valueHex));
      if (read.kind !== kind) throw new Error(`${line.name} is of a ${kind} group`);
      const again = MODERN_KINDS[read.kind].recordOf(read.group, read.value);
      expect([hex(again.key), again.value && hex(again.value)], line.name).toEqual([line.keyHex, line.valueHex]);
    }
  });
});

interface Vector {
  readonly name: string;
  readonly part: "key" | "value";
  readonly type: number;
  readonly version: number;
  readonly case: string;
  readonly hex: string;
  readonly json: { readonly [name: string]: unknown };
}

describe("every version that Kafka ever wrote is read", () => {
  const vectors = goldenLines<Vector>("internal/consumer-offsets.ndjson");
  const key = { 0: "0000000167000174000000ff", 1: "0001000167000174000000ff", 2: "0002000167" };

  test.each(vectors.filter((line) => line.part === "value" && line.type <= 1))("$name v$version $case", (line) => {
    const read = decodeRecord(Buffer.from(key[line.type as 0 | 1], "hex"), Buffer.from(line.hex, "hex"));
    if (read.kind !== "offset" || read.value === null) throw new Error("not an offset");
    expect(read.value.offset).toBe(BigInt(line.json["offset"] as string | number));
    expect(read.value.metadata).toBe(line.json["metadata"]);
    expect(read.value.leaderEpoch).toBe(line.json["leaderEpoch"] ?? -1);
    expect(read.value.topicId).toBe(line.json["topicId"] ?? null);
    if (line.case !== "edge") expect(read.value.commitMs).toBe(line.json["commitTimestamp"]);
    if (line.case !== "edge") expect(read.value.expireMs).toBe(line.json["expireTimestamp"] ?? -1);
  });

  test.each(vectors.filter((line) => line.part === "value" && line.type === 2))("$name v$version $case", (line) => {
    const read = decodeRecord(Buffer.from(key[2], "hex"), Buffer.from(line.hex, "hex"));
    if (read.kind !== "group" || read.value === null) throw new Error("not a group");
    const members = line.json["members"] as readonly { readonly [name: string]: unknown }[];
    expect(read.value).toMatchObject({
      protocolType: line.json["protocolType"],
      generation: line.json["generation"],
      protocol: line.json["protocol"],
      leader: line.json["leader"],
    });
    expect(
      [...read.value.members.values()].map((member) => ({
        ...member,
        subscription: Buffer.from(member.subscription).toString("base64"),
        assignment: Buffer.from(member.assignment).toString("base64"),
      })),
    ).toEqual(members.map((member) => ({ groupInstanceId: null, rebalanceTimeout: -1, ...member })));
    if (line.version === 3) expect(hex(groupRecord("g", read.value).value)?.length).toBe(line.hex.length);
    if (line.version === 3 && line.case !== "edge") expect(hex(groupRecord("g", read.value).value)).toBe(line.hex);
  });
});

test("the topics of a consumer's subscription are decoded in every version", () => {
  const lines = goldenLines<Vector>("internal/consumer-protocol.ndjson").filter(
    (line) => line.name === "ConsumerProtocolSubscription",
  );
  expect(lines.length).toBeGreaterThan(5);
  for (const line of lines) expect(subscribedTopics(Buffer.from(line.hex, "hex"))).toEqual(line.json["topics"]);
  for (const line of lines)
    for (let cut = 0; cut < 6; cut++)
      expect(subscribedTopics(Buffer.from(line.hex, "hex").subarray(0, cut))).toBeNull();
});

test("a group id maps to the partition that Kafka would choose", () => {
  const hashes = JSON.parse(goldenFile("hashes.json").toString("utf8")) as {
    readonly coordinator: readonly {
      readonly id: string;
      readonly javaHashCode: number;
      readonly partitionOf1: number;
      readonly partitionOf7: number;
      readonly partitionOf50: number;
    }[];
  };
  for (const line of hashes.coordinator) {
    expect(javaHash(line.id)).toBe(line.javaHashCode);
    expect([1, 7, 50].map((n) => coordinatorPartition(line.id, n))).toEqual([
      line.partitionOf1,
      line.partitionOf7,
      line.partitionOf50,
    ]);
  }
});

test("a partition written by Kafka loads, with its classic group and transactional offsets", () => {
  const shard = new GroupCoordinatorShard(
    new GroupSim().clock.world(),
    { membersMax: 10, initialDelayMs: 0 },
    { image: () => new GroupSim().coordination().image, settings: { number: () => 1, text: () => null } },
  );
  const log = goldenFile("disk/broker/__consumer_offsets-0/00000000000000000000.log");
  for (const span of splitBatches(log).spans) {
    const batch = log.subarray(span.position, span.position + span.bytes);
    const header = readBatchHeader(batch);
    for (const record of readRecords(batch)) {
      if (record.key === null) continue;
      if (header.control) {
        expect(shard.store.readOffset("classic-group", "orders", 0)).toMatchObject({
          value: { offset: 5n, metadata: "half way" },
          open: true,
        });
        shard.replayMarker(header.producerId, "commit");
      } else
        shard.replay(
          storedRecord(record.key, record.value, record.offset),
          header.transactional ? header.producerId : null,
        );
    }
  }
  expect(shard.inspect().skipped).toBe(0);
  expect(shard.store.readOffset("classic-group", "orders", 0)).toMatchObject({
    value: { offset: 7n, at: BEFORE_TRANSACTIONS },
    open: false,
  });
  expect(shard.store.readOffset("classic-group", "orders", 1)).toMatchObject({ value: { offset: 3n } });
  expect(shard.store.readOffset("modern-group", "orders", 0).value).toBeNull();
  const group = shard.store.find("classic-group")?.group;
  if (group?.kind !== "classic") throw new Error("it is a classic group");
  expect(group.stored).toMatchObject({ generation: 1, protocolType: "consumer", protocol: "range" });
  onLoaded(group, { nowMs: 0, wallMs: 0, limits: { membersMax: 10, initialDelayMs: 0 }, effects: [] });
  expect(group.state).toBe("Stable");
  expect([...(group.subscribed ?? [])]).toEqual(["orders"]);
  expect([...group.instances].map(([instance, member]) => member.startsWith(instance))).toEqual([true]);
});

test("Kafka's consumer group records load in any order that compaction can leave", () => {
  const written: { readonly key: Uint8Array; readonly value: Uint8Array | null }[] = [];
  const log = goldenFile("disk/broker/__consumer_offsets-0/00000000000000000000.log");
  for (const span of splitBatches(log).spans)
    for (const { key, value } of readRecords(log.subarray(span.position, span.position + span.bytes)))
      if (key !== null && value !== null && [3, 5, 6, 7, 8].includes(Buffer.from(key).readInt16BE(0)))
        written.push({ key: Buffer.from(key), value: Buffer.from(value) });
  const first = written.slice(0, 5); // the records that describe the group and its member
  expect(first.map(({ key }) => Buffer.from(key).readInt16BE(0)).sort()).toEqual([3, 5, 6, 7, 8]);
  for (const order of [first, [...first].reverse(), [...first.slice(2), ...first.slice(0, 2)]]) {
    const shard = new GroupCoordinatorShard(
      new GroupSim().clock.world(),
      { membersMax: 10, initialDelayMs: 0 },
      { image: () => new GroupSim().coordination().image, settings: { number: () => 1, text: () => null } },
    );
    order.forEach(({ key, value }, offset) => shard.replay(storedRecord(key, value, offset), null));
    const group = shard.store.find("modern-group")?.group;
    if (group?.kind !== "consumer") throw new Error("it is a consumer group");
    checkConsumerGroup(group);
    const [member] = [...group.members.values()];
    expect(member).toMatchObject({ current: { state: "stable", epoch: group.targetEpoch } });
    expect([...(member?.profile.subscription.names ?? [])]).toEqual(["orders"]);
    expect(assignmentOf(member?.current ?? NO_ASSIGNMENT)).toEqual(group.targets.get(member?.id ?? ""));
  }
});
