/** What a client that does not retry observes while logs are opening or records await their fsync. */
import { expect, onTestFinished, test, vi } from "vitest";
import { HOLD_MS } from "../../../src/broker/replication/request-holds.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { decodeResponse, encodeRequestFrame } from "../../../src/protocol/wire/frame.js";
import { ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../src/protocol/wire/messages/02-list-offsets.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../src/protocol/wire/messages/21-delete-records.js";
import { type Client, MB, produceFrame, smallBroker } from "./memory/small-broker.js";

const HEADER = { correlationId: 1, clientId: "test" };
const SYNC_MS = 200;
const ONE = { acks: 1 };

async function setUp(syncMs = SYNC_MS) {
  const broker = await smallBroker();
  const { disk } = broker.sim.machine("n1");
  onTestFinished(() => {
    disk.syncDelayMs = 0;
    return broker.end();
  });
  await broker.sim.sleep(1_000);
  disk.syncDelayMs = syncMs;
  return { ...broker, disk, client: await broker.connect() };
}

async function endOffset(client: Client, name: string) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
  const frame = await client.send(encodeRequestFrame(ListOffsetsRequest, 2, HEADER, { replicaId: -1, topics }));
  return frame && Number(decodeResponse(ListOffsetsResponse, 2, frame).body.topics[0]?.partitions[0]?.offset);
}

async function deleteAll(client: Client, name: string) {
  const request = { topics: [{ name, partitions: [{ partitionIndex: 0, offset: -1n }] }], timeoutMs: 30_000 };
  const frame = await client.send(encodeRequestFrame(DeleteRecordsRequest, 1, HEADER, request));
  return frame && Number(decodeResponse(DeleteRecordsResponse, 1, frame).body.topics[0]?.partitions[0]?.lowWatermark);
}

async function fetchedEnd(client: Client, name: string) {
  return Number((await client.fetch(name))?.responses[0]?.partitions[0]?.highWatermark);
}

const READERS = [
  ["ListOffsets", endOffset],
  ["DeleteRecords", deleteAll],
  ["Fetch", fetchedEnd],
] as const;

test.each(READERS)(
  "%s sees a record acknowledged by the only replica, and the producer does not wait",
  async (_, read) => {
    const { client, connect, durationMs } = await setUp();
    const reader = await connect();
    for (const end of [1, 2]) {
      expect(await durationMs(() => client.produce("a", 10, ONE))).toBeLessThan(SYNC_MS / 2);
      expect(await read(reader, "a")).toBe(end);
    }
  },
);

test("a consumer that is catching up does not wait for an fsync", async () => {
  const { client, cluster } = await setUp();
  for (let i = 0; i < 2; i++) await client.produce("a", MB);
  await client.produce("a", 10, ONE);
  const item = { ref: { topic: "a", partition: 0 }, fetchOffset: 0n, maxBytes: MB, logStart: -1n };
  const { partitions, release } = await cluster
    .broker(1)
    .manager.fetch([{ ...item, currentEpoch: -1, lastFetchedEpoch: -1, knownHighWatermark: -1n }], {
      ...{ maxWaitMs: 0, minBytes: 1, maxBytes: MB, isolation: "read-uncommitted", replica: null },
      seesAcknowledged: true,
      onCancel: () => undefined,
    });
  release();
  expect(partitions[0]?.highWatermark).toBe(2);
});

test("no request waits for followers, or below min.insync.replicas", async () => {
  const { client, cluster, sim, disk, durationMs } = await setUp(0);
  cluster.topic("strict", { replicas: [1, 2], settings: { "min.insync.replicas": "2" } });
  await sim.sleep(1_000);
  disk.syncDelayMs = SYNC_MS;
  for (const topic of ["replicated", "strict"]) {
    if (topic === "strict") {
      cluster.kill(2);
      cluster.fence(2);
    }
    expect(await client.produce(topic, 10, ONE)).toBe(0);
    expect(await durationMs(() => endOffset(client, topic))).toBeLessThan(SYNC_MS / 2);
  }
});

test("a stalled fsync delays only the first request that waits for it, and not later requests", async () => {
  const { client, durationMs } = await setUp(3 * HOLD_MS.commit);
  await client.produce("a", 10, ONE);
  expect((await durationMs(() => endOffset(client, "a"))) / HOLD_MS.commit).toBeCloseTo(1, 1);
  expect(await durationMs(() => endOffset(client, "a"))).toBeLessThan(100);
});

test("the first writes to a new topic wait for its log, and keep their order", async () => {
  const { client, cluster } = await setUp(50);
  cluster.topic("new", { replicas: [1] });
  const frames = await Promise.all([1, -1, 1].map((acks) => client.send([produceFrame("new", 10, { acks })])));
  const offsets = frames.map(
    (frame) => frame && decodeResponse(ProduceResponse, 7, frame).body.responses[0]?.partitionResponses[0]?.baseOffset,
  );
  expect(offsets).toEqual([0n, 1n, 2n]);
});

test.each(READERS)("%s waits for the log of a new topic", async (_, read) => {
  const { client, cluster } = await setUp(50);
  cluster.topic("new", { replicas: [1] });
  expect(await read(client, "new")).toBe(0);
});

test("a log that is slow to open delays requests only at first", async () => {
  const { client, cluster, durationMs } = await setUp(2 * HOLD_MS.opening);
  cluster.topic("new", { replicas: [1] });
  const write = async () => expect(await client.produce("new", 10)).toBe(errorCode("NOT_LEADER_OR_FOLLOWER"));
  expect((await durationMs(write)) / HOLD_MS.opening).toBeCloseTo(1, 1);
  expect(await durationMs(write)).toBeLessThan(100);
});

test("a leader that has not applied a new topic's metadata catches up before it responds", async () => {
  const { client, cluster, sim } = await setUp(0);
  const { coordination } = cluster.broker(1);
  coordination.hears = false;
  const topicId = cluster.topic("new", { replicas: [1] });
  vi.spyOn(coordination, "confirmLease").mockImplementation(async () => {
    await sim.sleep(20);
    coordination.hears = true;
    cluster.tell(coordination);
    cluster.elect(topicId, 1);
    return true;
  });
  expect(await client.produce("new", 10)).toBe(0);
});

test("a connection waits for metadata only until one of its topics proves not to exist", async () => {
  const { client, cluster } = await setUp(0);
  const confirm = vi.spyOn(cluster.broker(1).coordination, "confirmLease");
  expect(await client.produce("a", 10)).toBe(0);
  for (let i = 0; i < 3; i++) expect(await client.produce("gone", 10)).toBe(errorCode("UNKNOWN_TOPIC_OR_PARTITION"));
  expect(confirm).toHaveBeenCalledTimes(1);
});
