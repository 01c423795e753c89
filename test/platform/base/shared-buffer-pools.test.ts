import { expect, test } from "vitest";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { MemoryShare } from "../../../src/platform/world/memory-budget.js";

test("buffer pools keep idle buffers within a shared memory limit, and evict buffers of unused sizes", () => {
  const share = new MemoryShare("record-cache", 8192);
  const options = { keepMaxBytes: 1 << 20, largestBytes: 1 << 20, share };
  const [a, b] = [new BufferPool(options), new BufferPool(options)];
  for (const pool of [a, b]) pool.give(pool.take(8192));
  expect(b.takeKept(8192)).toBeNull();
  a.give(a.take(4096));
  expect(a.takeKept(4096)).not.toBeNull();
  expect([share.peakBytes, share.usedBytes]).toEqual([8192, 0]);
});
