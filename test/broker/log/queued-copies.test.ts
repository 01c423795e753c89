import { expect, test } from "vitest";
import { BatchBufferPool } from "../../../src/broker/log/append/batch-buffer-pool.js";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";

const makePool = () => new BufferPool({ keepMaxBytes: 65_536, largestBytes: 8192 });

test("a copy is reused only when all of its batches are written", () => {
  const [pool, copies] = [makePool(), new BatchBufferPool()];
  const copy = (end: number) => copies.copy(pool, Buffer.alloc(4096, end), end);
  const [first, second] = [copy(10), copy(20)];
  copies.release(19);
  expect(copy(30).buffer).toBe(first.buffer);
  copy(40);
  expect(second[0]).toBe(20);
  copies.release(20);
  expect(pool.lent(second)).toBe(false);
});

test.each([
  [2047, false],
  [2048, true],
  [8192, true],
  [8193, false],
])("a queued batch of %i bytes is copied, and the copy uses a pooled buffer: %s", (bytes, isPooled) => {
  const [pool, received] = [makePool(), Buffer.alloc(bytes, 1)];
  const copy = new BatchBufferPool().copy(pool, received, 1);
  received.fill(2);
  expect(Buffer.alloc(bytes, 1).equals(copy)).toBe(true);
  expect(pool.lent(copy)).toBe(isPooled);
});
