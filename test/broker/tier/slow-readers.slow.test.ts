/** Slow readers of the bucket are not starved, and do not starve other readers. */
import { expect, test } from "vitest";
import { MEMORY } from "../../../src/broker/tier/bucket.js";
import { BLOCK_BYTES } from "../../../src/broker/tier/object-formats.js";
import { range, TIERED, TieredStage } from "./tiered-stage.js";

test("a slow consumer whose local partition always has records also receives those in the bucket", async () => {
  const stage = await TieredStage.make({}, [1]);
  await stage.create("local", {}, [1]);
  await stage.write(1, { topic: "local" });
  await stage.write(5);
  await stage.offloaded();
  await stage.fetch({ t: 0, local: 0 });
  await stage.sim.sleep(30_000);
  const [found] = await stage.fetch({ t: 0, local: 0 });
  expect(found?.bytes).toBeGreaterThan(0);
});

test("readers that hold cached blocks do not starve another reader when the cache memory is full", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": String(BLOCK_BYTES) }, [1]);
  const count = Math.ceil((stage.services().tier.bucket.share.limitBytes * MEMORY.blocks) / 1e6) + 1;
  await stage.write(2 * count + 1, { bytes: 500_000 });
  await stage.offloaded();
  const waiting = new Set(range(0, count));
  for (let round = 0; round < 20 && waiting.size > 0; round++)
    await Promise.all(
      range(0, count).map(async (reader) => {
        const [found] = await stage.fetch({ t: 2 * reader }, 1);
        if (found?.bytes !== 0) waiting.delete(reader);
      }),
    );
  expect([...waiting]).toEqual([]);
});

test("a slow consumer with more partitions than the cache has blocks receives each of them", async () => {
  const stage = await TieredStage.make({}, [1]);
  await stage.write(1);
  const topics = ["a", "b", "c", "d"];
  for (const topic of topics) {
    await stage.create(topic, { ...TIERED, "internal.segment.bytes": String(BLOCK_BYTES) }, [1]);
    await stage.write(2, { topic, bytes: 1_000_000 });
    await stage.until("it has left the disk", () => stage.replica(1, topic).log.start === 1);
  }
  stage.services().tier.bucket.share.limitBytes = (2 * BLOCK_BYTES) / MEMORY.blocks;
  const offsets = Object.fromEntries(topics.map((topic) => [topic, 0]));
  for (let round = 0; round < 4; round++) {
    const found = await stage.fetch({ ...offsets, t: 0 });
    for (const [i, topic] of topics.entries()) if (found[i]?.bytes !== 0) offsets[topic] = 1;
    await stage.sim.sleep(5_000);
  }
  expect(offsets).toEqual({ a: 1, b: 1, c: 1, d: 1 });
});
