import { describe, expect, test } from "vitest";
import type { StateBatch } from "../../../../src/broker/share/persister.js";
import { mergeBatches } from "../../../../src/broker/share/state/merge-state-batches.js";
import { batch, drawBatches, seeded } from "./states.js";

const SEEDS = Array.from({ length: 500 }, (_, seed) => seed);
const STAGE = [0, 0, 2, 1, 2];

/** A reference implementation that applies the merge rule to each record. */
function model(batches: readonly StateBatch[], startOffset: number): Map<number, string> {
  const rank = ({ deliveryState, deliveryCount }: StateBatch) =>
    (STAGE[deliveryState] ?? 0) * 1_000 + deliveryCount * 10 + deliveryState;
  const records = new Map<number, string>();
  for (const one of batches.toSorted((a, b) => rank(a) - rank(b)))
    for (let offset = Math.max(startOffset, one.firstOffset); offset <= one.lastOffset; offset++)
      records.set(offset, `${one.deliveryState} ${one.deliveryCount}`);
  return records;
}

describe("merging state batches", () => {
  test("an acknowledgement splits a batch, and equal neighbours join", () => {
    const split = mergeBatches([batch(0, 9, 0, 1)], [batch(3, 4, 2, 1)], 0);
    expect(split).toEqual([batch(0, 2, 0, 1), batch(3, 4, 2, 1), batch(5, 9, 0, 1)]);
    expect(mergeBatches(split, [batch(5, 9, 2, 1)], 1)).toEqual([batch(1, 2, 0, 1), batch(3, 9, 2, 1)]);
  });

  test("a release with a higher count does not bring back an acknowledged record", () =>
    expect(mergeBatches([batch(5, 5, 2, 1)], [batch(5, 5, 0, 2)], 0)).toEqual([batch(5, 5, 2, 1)]));

  test("the cost of a range does not depend on its length", () =>
    expect(mergeBatches([batch(0, 2 ** 52, 0, 1)], [batch(7, 2 ** 52, 4, 1)], 3)).toEqual([
      batch(3, 6, 0, 1),
      batch(7, 2 ** 52, 4, 1),
    ]));

  test("each record has its most advanced state, in the fewest ascending batches", () => {
    for (const seed of SEEDS) {
      const random = seeded(seed);
      const [stored, added, start] = [drawBatches(random), drawBatches(random), random(30) - 1];
      const merged = mergeBatches(mergeBatches([], stored, 0), added, start);
      expect(model(merged, 0), `seed ${seed}`).toEqual(model([...stored, ...added], start));
      const isTidy = merged.every((one, i) => {
        const before = merged[i - 1];
        if (before === undefined || one.firstOffset > before.lastOffset + 1) return true;
        const isSame = one.deliveryState === before.deliveryState && one.deliveryCount === before.deliveryCount;
        return one.firstOffset === before.lastOffset + 1 && !isSame;
      });
      expect(isTidy, `seed ${seed}`).toBe(true);
    }
  });
});
