/** How much a replay downloads, and how long it takes, when the cache holds less than one block per partition. */
import { expect, test } from "vitest";
import { MEMORY } from "../../../src/broker/tier/bucket.js";
import { BLOCK_BYTES } from "../../../src/broker/tier/object-formats.js";
import { headersOf } from "../../../src/broker/tier/select-batches.js";
import { range, TIERED, TieredStage } from "./tiered-stage.js";

const RECORD_BYTES = 100_000;
const BLOCK_RECORDS = 10;
const SMALL = 128 * 1024;
const CACHE_BLOCKS = 6;

async function start(blocksByTopic: readonly number[]) {
  const stage = await TieredStage.make({}, [1]);
  const ends = new Map(blocksByTopic.map((blocks, i) => [`t${i}`, blocks * BLOCK_RECORDS]));
  for (const [topic, end] of ends) {
    await stage.create(topic, { ...TIERED, "internal.segment.bytes": String(BLOCK_BYTES) }, [1]);
    await stage.write(end + 1, { topic, bytes: RECORD_BYTES });
  }
  for (const [topic, end] of ends)
    await stage.until("it has left the disk", () => stage.replica(1, topic).log.start === end);
  const { bucket } = stage.services().tier;
  bucket.share.limitBytes = (CACHE_BLOCKS * BLOCK_BYTES) / MEMORY.blocks;
  // A random latency has a long tail, which would make the durations depend on the order of unrelated requests.
  stage.bucket.latencyMs = 1;
  stage.bucket.inject({ delayMs: 60 });
  const before = bucket.counts.get.bytes;
  let received = 0;

  /** Reads the bucket's records of these topics in order. @returns the duration, and the longest wait for records */
  const replay = async (topics: readonly string[], maxBytes: number, recordMs: number) => {
    const [connection, startMs] = [{}, stage.wallMs];
    const offsets = new Map(topics.map((topic) => [topic, 0]));
    let [waitMaxMs, idleSinceMs] = [0, startMs];
    while (offsets.size > 0) {
      expect(stage.wallMs - startMs).toBeLessThan(600_000);
      const asked = [...offsets];
      const found = await stage.fetch(Object.fromEntries(asked), maxBytes, connection);
      let count = 0;
      for (const [i, [topic, from]] of asked.entries()) {
        const bases = [...headersOf(found[i]?.batches ?? Buffer.alloc(0))].map(([header]) => header.baseOffset);
        expect(bases).toEqual(range(from, from + bases.length));
        count += bases.length;
        offsets.set(topic, from + bases.length);
        if (offsets.get(topic) === ends.get(topic)) offsets.delete(topic);
      }
      if (count === 0) continue;
      received += count * RECORD_BYTES;
      waitMaxMs = Math.max(waitMaxMs, stage.wallMs - idleSinceMs);
      await stage.sim.sleep(1 + count * recordMs);
      idleSinceMs = stage.wallMs;
    }
    return { durationMs: stage.wallMs - startMs, waitMaxMs };
  };
  return { stage, topics: [...ends.keys()], replay, ratio: () => (bucket.counts.get.bytes - before) / received };
}

const twelve = range(0, 12).map(() => 2);

test.each([
  { consumers: 1, maxBytes: SMALL, recordMs: 100, ratioMax: 1.05 },
  { consumers: 1, maxBytes: SMALL, recordMs: 2_000, ratioMax: 1.05 },
  { consumers: 1, maxBytes: BLOCK_BYTES, recordMs: 300, ratioMax: 1.05 },
  { consumers: 3, maxBytes: SMALL, recordMs: 200, ratioMax: 1.2 },
  { consumers: 3, maxBytes: BLOCK_BYTES, recordMs: 200, ratioMax: 1.2 },
  { consumers: 12, maxBytes: SMALL, recordMs: 1_500, ratioMax: 2 },
])(
  "$consumers consumers that fetch $maxBytes bytes and take $recordMs ms per record download at most $ratioMax times",
  async ({ consumers, maxBytes, recordMs, ratioMax }) => {
    const { topics, replay, ratio } = await start(twelve);
    const assigned = range(0, consumers).map((one) => topics.filter((_, i) => i % consumers === one));
    const replays = await Promise.all(assigned.map((own) => replay(own, maxBytes, recordMs)));
    expect(ratio()).toBeLessThan(ratioMax);
    expect(Math.max(...replays.map(({ waitMaxMs }) => waitMaxMs))).toBeLessThan(2_500);
  },
);

// Without read-ahead, the 24 blocks take at least 1,460 ms.
test.each([
  ["alone", 1_100],
  ["next to a slow one", 3_500],
  ["after one that has left", 1_300],
])("a fast consumer replays from the bucket quickly, with few extra downloads: %s", async (company, maxMs) => {
  const { stage, topics, replay, ratio } = await start([24, ...twelve.slice(4)]);
  const [own, others] = [topics.slice(0, 1), topics.slice(1)];
  const slow = company === "next to a slow one" ? replay(others, SMALL, 300) : null;
  if (company === "after one that has left")
    await stage.fetch(Object.fromEntries(others.map((one) => [one, 0])), SMALL, {});
  await stage.sim.sleep(3_000);
  const { durationMs } = await replay(own, BLOCK_BYTES, 0);
  await slow;
  expect(durationMs).toBeLessThan(maxMs);
  expect(ratio()).toBeLessThan(1.3);
});

test("a fast replay of more partitions than the cache has blocks uses all of them", async () => {
  const { topics, replay, ratio } = await start(twelve);
  const { durationMs } = await replay(topics, BLOCK_BYTES, 0);
  expect(durationMs).toBeLessThan(1_000);
  expect(ratio()).toBeLessThan(1.05);
});

test("read-ahead from the bucket never exceeds the amount that a fast consumer has already read", async () => {
  const { stage } = await start([40]);
  const { bucket } = stage.services().tier;
  bucket.share.limitBytes = (64 * BLOCK_BYTES) / MEMORY.blocks;
  const [connection, blocks] = [{}, 8];
  stage.requests.length = 0;
  for (const block of range(0, blocks))
    expect((await stage.fetch({ t0: block * BLOCK_RECORDS }, BLOCK_BYTES, connection))[0]?.bytes).toBeGreaterThan(0);
  await stage.sim.sleep(1_000);
  expect(stage.requests.filter((request) => request.range).length).toBeLessThanOrEqual(2 * blocks);
});

test("a consumer that seeks is not delayed by cached blocks from its earlier position", async () => {
  const { stage, topics } = await start(twelve.slice(4));
  const connection = {};
  await stage.fetch(Object.fromEntries(topics.map((topic) => [topic, 0])), SMALL, connection);
  await stage.sim.sleep(1_500);
  const seek = async () => (await stage.fetch({ t7: 15 }, SMALL, connection))[0]?.bytes ?? 0;
  let bytes = 0;
  for (let fetches = 0; fetches < 3 && bytes === 0; fetches++) bytes = await seek();
  expect(bytes).toBeGreaterThan(0);
});

test("the rest of an evicted block is downloaded in verified slices, which keep its aborted transactions", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": String(BLOCK_BYTES) }, [1]);
  await stage.write(4, { bytes: RECORD_BYTES });
  await stage.write(1, { bytes: RECORD_BYTES, transactional: true, producer: { id: 7n, epoch: 0, sequence: 0 } });
  await stage.endTransaction(7n, false);
  await stage.write(16, { bytes: RECORD_BYTES });
  await stage.offloaded();
  stage.services().tier.bucket.share.limitBytes = BLOCK_BYTES / MEMORY.blocks;
  const connection = {};
  await stage.fetch({ t: 0 }, SMALL, connection);
  await stage.sim.sleep(1_500);
  expect((await stage.fetch({ t: 11 }, BLOCK_BYTES, {}))[0]?.bytes).toBeGreaterThan(0);
  stage.requests.length = 0;
  expect((await stage.fetch({ t: 4 }, SMALL, connection))[0]).toMatchObject({ aborted: [{ producerId: 7n }] });
  const sizes = stage.requests.flatMap(({ range: bytes }) => (bytes ? bytes.end - bytes.start : []));
  expect(Math.max(...sizes)).toBeLessThan(2 * SMALL);
  const heal = stage.bucket.inject({ corruptRate: 1 });
  expect((await stage.fetch({ t: 2 }, SMALL, connection))[0]?.error).toBe("KAFKA_STORAGE_ERROR");
  heal();
  await stage.sim.sleep(2_000);
  await stage.fetch({ t: 2 }, SMALL, connection);
  expect(await stage.read(0, SMALL)).toEqual([...range(0, 4), ...range(6, 22)]);
});
