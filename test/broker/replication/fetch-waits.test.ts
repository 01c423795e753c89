/**
 * When a consumer's fetch completes (`minBytes` and the limits of KIP-74). The wait times exceed the test timeout, so a
 * fetch cannot complete by timing out.
 */
import { afterEach, expect, test } from "vitest";
import { epoch, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { FetchOutcome } from "../../../src/broker/replication/request-types.js";
import { emptyBatch } from "../log/world.js";
import { HandCluster } from "./brokers.js";

const MAX_BYTES = 10_000;
const VALUE = "v".repeat(3_000);

let cluster: HandCluster;
afterEach(() => cluster.end());

async function withBatches(count: number, settings: { readonly [name: string]: string } = {}): Promise<Uuid> {
  cluster = await HandCluster.make([1]);
  const id = cluster.topic("t", { replicas: [1], settings });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  for (let i = 0; i < count; i++) expect((await cluster.produce(1, id, [VALUE])).error).toBe("NONE");
  return id;
}

/** @returns the number of bytes returned for each requested partition */
async function fetched(answer: Promise<FetchOutcome>): Promise<readonly number[]> {
  const { partitions, release } = await answer;
  release();
  return partitions.map((one) => one.bytes);
}

function fetch(
  id: Uuid,
  limits: {
    readonly minBytes: number;
    readonly partitionMaxBytes?: number;
    readonly maxBytes?: number;
    readonly maxWaitMs?: number;
  },
): Promise<readonly number[]> {
  const item = {
    ref: { topicId: id, partition: 0 },
    fetchOffset: 0n,
    currentEpoch: -1,
    lastFetchedEpoch: -1,
    logStart: -1n,
    maxBytes: limits.partitionMaxBytes ?? 1 << 20,
    knownHighWatermark: null,
  };
  return fetched(
    cluster.broker(1).manager.fetch([item], {
      maxWaitMs: limits.maxWaitMs ?? 600_000,
      minBytes: limits.minBytes,
      maxBytes: limits.maxBytes ?? 1 << 20,
      isolation: "read-uncommitted",
      replica: null,
      onCancel: () => undefined,
    }),
  );
}

/** Expects an immediate response, so that a delayed response fails the test instead of hanging it. */
async function atOnce(answer: Promise<readonly number[]>): Promise<readonly number[]> {
  let bytes: readonly number[] | null = null;
  void answer.then((found) => (bytes = found));
  await cluster.until(() => bytes !== null, "an answer");
  return answer;
}

test("a fetch whose MinBytes equals the partition or response limit completes when no further batch fits", async () => {
  const id = await withBatches(5);
  for (const minBytes of [MAX_BYTES, 10 * MAX_BYTES]) {
    for (const limit of [{ partitionMaxBytes: MAX_BYTES }, { maxBytes: MAX_BYTES }]) {
      const [bytes] = await atOnce(fetch(id, { minBytes, ...limit }));
      expect(bytes).toBeGreaterThan(2 * VALUE.length);
      expect(bytes).toBeLessThan(MAX_BYTES); // only whole batches are returned, so the limit is not reached exactly
    }
  }
});

test("records in an older segment are served immediately", async () => {
  const id = await withBatches(5, { "internal.segment.bytes": "10000" }); // segments of three and two batches
  const [bytes] = await atOnce(fetch(id, { minBytes: 1 << 20 }));
  expect(bytes).toBeGreaterThan(5 * VALUE.length);
});

test("a fetch waits until MinBytes are available", async () => {
  const id = await withBatches(1);
  let over = false;
  const answer = fetch(id, { minBytes: 2 * VALUE.length }).finally(() => (over = true));
  await cluster.until(() => cluster.broker(1).manager.purgatory.count === 1, "it waits");
  expect(over).toBe(false);
  expect((await cluster.produce(1, id, [VALUE])).error).toBe("NONE");
  const [bytes] = await answer;
  expect(bytes).toBeGreaterThan(2 * VALUE.length);
});

test("an empty batch does not complete a fetch: it is returned at the timeout, or skipped if a record follows", async () => {
  const id = await withBatches(0);
  const log = cluster.broker(1).manager.leaderLog("t", 0, epoch(cluster.state(1).epoch));
  expect(log?.append(emptyBatch()).ok).toBe(true);
  const only = { minBytes: 1, partitionMaxBytes: 10 }; // the first batch is returned even if it exceeds the limit
  await cluster.until(() => cluster.state(1).highWatermark === 1, "it is committed");
  expect(await fetch(id, { ...only, maxWaitMs: 0 })).toEqual([emptyBatch().length]);
  const answer = fetch(id, only);
  await cluster.until(() => cluster.broker(1).manager.purgatory.count === 1, "it waits");
  expect((await cluster.produce(1, id, [VALUE])).error).toBe("NONE");
  expect((await answer)[0]).toBeGreaterThan(VALUE.length);
});
