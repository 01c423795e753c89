/**
 * Idempotent producers that are unknown to a partition may continue their sequence, but must never overtake a recently
 * rejected batch.
 */
import { afterEach, expect, test } from "vitest";
import { NO_UUID, nodeId, type NodeId, uuid, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import {
  IN_FLIGHT_MS,
  REMEMBERED_MAX,
  REMEMBERED_MS,
  RejectedSequences,
} from "../../../src/broker/replication/leader/rejected-sequences.js";
import type { PartitionRef, ProduceItem } from "../../../src/broker/replication/request-types.js";
import { retriesInOrder } from "../../../src/broker/server/api/00-produce.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { requestContext } from "../server/request-context.js";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";
import { ProducerStateManager } from "../../../src/broker/log/producers/producer-state-manager.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { HandCluster } from "./brokers.js";
import { batchOf } from "./transactional-clients.js";

let cluster: HandCluster | null = null;
afterEach(async () => {
  await cluster?.end();
  cluster = null;
});

/** Sends one non-transactional batch with one record. */
async function send(ref: PartitionRef, sequence: number, producerId = 7n, retriesInOrder = true): Promise<string> {
  const items = [{ ref, records: batchOf({ sequence, producerId, transactional: false }) }];
  const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  const outcomes = await cluster?.broker(1).manager.produce(items, { ...options, retriesInOrder }).done;
  return outcomes?.[0]?.error ?? "nothing";
}

async function lead(made: HandCluster): Promise<Uuid> {
  const id = made.topic("t", { replicas: [1] });
  await made.until(() => made.state(1).role === "leader" && made.state(1).end === 0, "leads");
  return id;
}

const BY_NAME = { topic: "t", partition: 0 };

test("batches that are in flight while their partition is created are appended in order", async () => {
  const made = (cluster = await HandCluster.make([1]));
  expect(await send(BY_NAME, 0)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  const topicId = made.topic("t", { replicas: [1] });
  const byId = { topicId, partition: 0 };
  expect(await send(byId, 0, 8n), "its log is being opened").toBe("NOT_LEADER_OR_FOLLOWER");
  await made.until(() => made.state(1).role === "leader", "leads");
  for (const [ref, producerId] of [[BY_NAME, 7n], [byId, 8n], [BY_NAME, 8n]] as const)
    for (const sequence of [1, 2]) expect(await send(ref, sequence, producerId)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  for (const sequence of [0, 1, 2]) expect(await send(BY_NAME, sequence)).toBe("NONE");
  for (const sequence of [0, 1, 2]) expect(await send(byId, sequence, 8n)).toBe("NONE");
}); // prettier-ignore

test("a batch that a full disk rejected is not overtaken once there is space again", async () => {
  const made = (cluster = await HandCluster.make([1]));
  await lead(made);
  const markFull = (id: NodeId | null) => {
    for (const replica of made.broker(1).manager.held) replica.markedFull = id;
  };
  markFull(nodeId(1));
  expect(await send(BY_NAME, 0)).toBe("KAFKA_STORAGE_ERROR");
  markFull(null);
  expect(await send(BY_NAME, 1)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  for (const sequence of [0, 1]) expect(await send(BY_NAME, sequence)).toBe("NONE");
});

test("a producer continues its sequence each time its topic is deleted and recreated", async () => {
  const made = (cluster = await HandCluster.make([1]));
  let sequence = 0;
  for (let round = 0; round < 3; round++) {
    expect(await send(BY_NAME, sequence), "nobody has made it yet").toBe("UNKNOWN_TOPIC_OR_PARTITION");
    const topicId = made.topic("t", { replicas: [1] });
    expect(await send(BY_NAME, sequence)).toBe("NOT_LEADER_OR_FOLLOWER");
    await made.until(() => made.state(1).role === "leader", "leads");
    for (let i = 0; i < 3; i++) expect(await send(BY_NAME, sequence++)).toBe("NONE");
    made.write([{ kind: "topic-deleted", topicId }]);
    await made.until(() => made.broker(1).manager.inspect().leaders === 0, "is gone");
  }
  const topicId = await lead(made);
  expect(await send({ topicId, partition: 0 }, sequence)).toBe("NONE");
});

test("a leader that may have been replaced does not return OUT_OF_ORDER_SEQUENCE_NUMBER", async () => {
  const made = (cluster = await HandCluster.make([1]));
  await lead(made);
  expect(await send(BY_NAME, 0)).toBe("NONE");
  expect(await send(BY_NAME, 2)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  made.broker(1).coordination.hears = false;
  expect(await send(BY_NAME, 2)).toBe("NOT_LEADER_OR_FOLLOWER");
});

async function takeOverLeadership(): Promise<void> {
  const made = (cluster = await HandCluster.make([1, 2]));
  made.elect(made.topic("t", { replicas: [2, 1] }), 1);
  await made.until(() => made.state(1).role === "leader", "leads");
}

test("a new producer's first batch is not overtaken while it is in flight to the previous leader", async () => {
  await takeOverLeadership();
  expect(await send(BY_NAME, 1)).toBe("NOT_LEADER_OR_FOLLOWER");
  expect(await send(BY_NAME, 2)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  for (const sequence of [0, 1, 2]) expect(await send(BY_NAME, sequence)).toBe("NONE");
});

test("after a leader change, an expired producer continues with one retry and a new one with none", async () => {
  await takeOverLeadership();
  expect(await send(BY_NAME, 500)).toBe("NOT_LEADER_OR_FOLLOWER");
  for (const sequence of [500, 501]) expect(await send(BY_NAME, sequence)).toBe("NONE");
  expect(await send(BY_NAME, 0, 8n)).toBe("NONE");
});

test("a leader expects batches in flight to its predecessor for a limited time", () => {
  const { refused, topicId, item } = remembering();
  const after = (ms: number) => refused.orderFacts(item(1), topicId, { since: 1, sinceMs: -ms }, {}).isNewLeader;
  expect([-1, 0, 1].map((ms) => after(IN_FLIGHT_MS + ms))).toEqual([true, false, false]);
});

test("a new leader accepts an expired producer immediately if its client cannot retry safely", async () => {
  await takeOverLeadership();
  expect(await send(BY_NAME, 500, 7n, false)).toBe("NONE");
});

test.each([
  ["KafkaJS", false, 7, { apiVersionsVersion: 2 }],
  ["a later connection of KafkaJS", false, 7, {}],
  ["librdkafka 1.3", true, 7, { apiVersionsVersion: 0 }],
  ["librdkafka 2.0", true, 7, { apiVersionsVersion: 3 }],
  ["a newer client", true, 8, {}],
])("%s can be asked to retry as a precaution: %s", (_, expected, version, connection) => {
  expect(retriesInOrder(requestContext({ version }, connection))).toBe(expected);
});

const sleep = (ms: number) => cluster?.broker(1).world.clock.sleep(ms);

test("a new leader rejects late batches in flight, but accepts a late retry", async () => {
  await takeOverLeadership();
  for (const sequence of [500, 501, 502]) {
    expect(await send(BY_NAME, sequence)).toBe("NOT_LEADER_OR_FOLLOWER");
    await sleep(2 * REMEMBERED_MS);
  }
  for (const sequence of [500, 501, 502]) expect(await send(BY_NAME, sequence)).toBe("NONE");
});

test.each([0, 2])("after a rejection, late batches wait until the client retries from sequence %i", async (oldest) => {
  const made = (cluster = await HandCluster.make([1]));
  const sendOld = (sequence: number) => send(BY_NAME, sequence, 7n, false);
  expect(await sendOld(0)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  await lead(made);
  for (const sequence of [1, 2]) {
    await sleep(2 * REMEMBERED_MS);
    expect(await sendOld(sequence)).toBe("NOT_ENOUGH_REPLICAS");
  }
  await sleep(2 * REMEMBERED_MS);
  for (const sequence of [oldest, oldest + 1]) expect(await sendOld(sequence)).toBe("NONE");
});

test("later batches do not overtake a rejected batch even if the broker's table of rejections is full", async () => {
  const made = (cluster = await HandCluster.make([1]));
  const last = BigInt(REMEMBERED_MAX);
  for (let id = 0n; id <= last; id++) await send(BY_NAME, 0, id);
  await lead(made);
  expect(await send(BY_NAME, 1, last)).toBe("NOT_ENOUGH_REPLICAS");
  expect(await send(BY_NAME, 2, last)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect(await send(BY_NAME, 500, last + 1n)).toBe("NOT_ENOUGH_REPLICAS");
  expect(await send(BY_NAME, 500, last + 1n), "an expired producer continues").toBe("NONE");
  for (const sequence of [0, 1, 2]) expect(await send(BY_NAME, sequence, last)).toBe("NONE");
});

test("a rejection is remembered for as long as later batches can be in flight", () => {
  const { refused, topicId, item, pass, requiresRetry } = remembering();
  refused.settle(item(4), topicId, "NOT_ENOUGH_REPLICAS");
  pass(IN_FLIGHT_MS - 1);
  expect([3, 4, 5].map((at) => requiresRetry(at))).toEqual([false, false, true]);
  pass(1);
  expect(requiresRetry(5)).toBe(false);
});

test.each([
  [1, 2],
  [2, 1],
])("copies of a batch on connections %i and %i do not count as a retry", (...connections) => {
  const { refused, topicId, item, pass, requiresRetry } = remembering();
  refused.settle(item(4), topicId, "NOT_ENOUGH_REPLICAS", 2);
  pass(REMEMBERED_MS);
  for (const connectedMs of connections) {
    expect(requiresRetry(5, { connectedMs })).toBe(true);
    refused.settle(item(5), topicId, "NOT_ENOUGH_REPLICAS", connectedMs);
  }
  expect(requiresRetry(4, { connectedMs: 3 })).toBe(false);
});

test.each([
  [1, null],
  [2, 0],
])("an oversized batch is remembered only if the client can split it: %i records", (length, expected) => {
  const { refused, topicId, item } = remembering();
  const all = Array.from({ length }, () => ({ key: null, value: null, timestamp: 0 }));
  const records = buildBatch(all, { producer: { id: 7n, epoch: 0, sequence: 0 } });
  refused.settle({ ref: BY_NAME, records }, topicId, "MESSAGE_TOO_LARGE");
  expect(refused.before(item(length), topicId)).toBe(expected);
});

test("a name that is too long for a topic is not remembered", () => {
  const { refused, item } = remembering();
  const named = [249, 250].map((length) => ({ ...item(4), ref: { topic: "t".repeat(length), partition: 0 } }));
  for (const one of named) refused.settle(one, null, "UNKNOWN_TOPIC_OR_PARTITION");
  expect(named.map((one) => refused.before(one, null))).toEqual([4, null]);
});

/** Tests `RejectedSequences` in isolation, without a broker. */
function remembering() {
  let nowMs = 0;
  const refused = new RejectedSequences({ nowMs: () => nowMs });
  const topicId = uuid("topic0000000000000000w");
  const item = (sequence: number, producerId = 7n, partition = 0, epoch = 0): ProduceItem => ({
    ref: { topic: "t", partition },
    records: batchOf({ sequence, producerId, epoch, transactional: false }),
  });
  const requiresRetry = (sequence: number, options: { connectedMs?: number } = {}) => {
    const header = readBatchHeader(batchOf({ sequence, transactional: false }));
    const orderFacts = () => refused.orderFacts(item(sequence), topicId, { since: 0, sinceMs: 0 }, options);
    return decideBatch(header, new ProducerStateManager(), { origin: "client", orderFacts }, Infinity).kind === "retry";
  };
  return { refused, topicId, item, requiresRetry, pass: (ms: number) => (nowMs += ms) };
}

test("the lowest rejected sequence is awaited per partition, topic id and epoch, until it is appended or expires", () => {
  const { refused, topicId, item, pass } = remembering();
  for (const sequence of [5, 4, 6]) refused.settle(item(sequence), topicId, "NOT_ENOUGH_REPLICAS");
  expect(refused.before(item(9), topicId)).toBe(4);
  expect(refused.before(item(9), NO_UUID), "another topic of that name").toBeNull();
  for (const other of [item(9, 8n), item(9, 7n, 1), item(9, 7n, 0, 1)])
    expect(refused.before(other, topicId)).toBeNull();
  refused.settle(item(4), topicId, "NONE");
  expect(refused.before(item(9), topicId)).toBeNull();

  refused.settle(item(4), topicId, "INVALID_RECORD"); // clients do not retry after this error
  expect(refused.before(item(9), topicId)).toBeNull();
  refused.settle(item(4), topicId, "NOT_LEADER_OR_FOLLOWER");
  pass(REMEMBERED_MS - 1);
  expect(refused.before(item(9), topicId)).toBe(4);
  pass(1);
  expect(refused.before(item(9), topicId)).toBeNull();
});

test.each([
  [REMEMBERED_MS - 1, [1, null]],
  [REMEMBERED_MS, [null, 1]],
])("a full table of rejected batches evicts only entries old enough to have been retried: %i ms", (ageMs, expected) => {
  const { refused, topicId, item, pass } = remembering();
  const last = BigInt(REMEMBERED_MAX);
  for (let id = 0n; id < last; id++) refused.settle(item(1, id), topicId, "NOT_LEADER_OR_FOLLOWER");
  expect(refused.isIncomplete).toBe(false);
  pass(ageMs);
  refused.settle(item(1, last), topicId, "NOT_LEADER_OR_FOLLOWER");
  expect([0n, last].map((id) => refused.before(item(2, id), topicId, IN_FLIGHT_MS))).toEqual(expected);
  expect(refused.isIncomplete).toBe(true);
  pass(IN_FLIGHT_MS);
  expect(refused.isIncomplete).toBe(false);
});
