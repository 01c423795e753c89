import * as fc from "fast-check";
import { expect, test } from "vitest";
import { backoffMs } from "../../../src/platform/base/backoff.js";
import { bytesEqual, concatBytes, toHex } from "../../../src/platform/base/bytes.js";
import { MinHeap } from "../../../src/platform/base/min-heap.js";

test("a heap returns items in sorted order, however pushes and pops are interleaved", async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.integer(), { nil: "pop" as const })), (acts) => {
      const heap = new MinHeap<number>((a, b) => a < b);
      let model: number[] = [];
      for (const act of acts) {
        if (act !== "pop") {
          heap.push(act);
          model = [...model, act].sort((a, b) => a - b);
        } else expect(heap.pop()).toBe(model.shift());
        expect(heap.peek()).toBe(model[0]);
        expect(heap.size).toBe(model.length);
      }
    }),
  );
});

test("backoff rises to its limit and stays within a quarter below", () => {
  const limits = { firstMs: 50, maxMs: 1000 };
  for (let attempt = 0; attempt < 100; attempt++) {
    const most = Math.min(1000, 50 * 2 ** attempt);
    expect(backoffMs(attempt, limits, 0)).toBe(most * 0.75);
    expect(backoffMs(attempt, limits, 0.999999)).toBeLessThanOrEqual(most);
  }
});

test("bytes join, compare and read as hex", async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array()), (parts) => {
      const joined = concatBytes(parts);
      expect(bytesEqual(joined, Buffer.concat(parts))).toBe(true);
      expect(bytesEqual(Buffer.from(toHex(joined), "hex"), joined)).toBe(true);
      expect(bytesEqual(joined, concatBytes([joined, Uint8Array.of(0)]))).toBe(false);
    }),
  );
});
