import type { StateBatch } from "../../../../src/broker/share/persister.js";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";

export function batch(
  firstOffset: number,
  lastOffset: number,
  deliveryState: number,
  deliveryCount: number,
): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount };
}

/** Returns a seeded generator of random integers below `end`. */
export function seeded(seed: number): (end: number) => number {
  const random = SeededRandom.from(seed);
  return (end) => random.below(end);
}

/** Random state batches, unordered and possibly overlapping. */
export function drawBatches(random: (end: number) => number): StateBatch[] {
  return Array.from({ length: random(8) }, () => {
    const first = random(50);
    return batch(first, first + random(12), random(5), random(4));
  });
}
