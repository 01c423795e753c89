import { expect, test } from "vitest";
import { BlockMemory } from "../../../src/broker/tier/block-memory.js";

test.each([0, 1, 2])("a cached block's memory is freed only when its last holder releases it: holder %i", (last) => {
  const bytes = new Uint8Array(2 ** 20);
  const memory = new BlockMemory(bytes.buffer);
  const lend = () => memory.lend({ parts: [bytes.subarray(1)], release: () => undefined });
  const holders = [memory, lend(), lend()];
  for (const holder of [...holders, ...holders]) if (holder !== holders[last]) holder.release();
  expect(bytes.length).toBe(2 ** 20);
  holders[last]?.release();
  expect(bytes.length).toBe("transfer" in ArrayBuffer.prototype ? 0 : 2 ** 20);
});
