/** Returns a random integer from 0 (inclusive) to `end` (exclusive). */
export type Draw = (end: number) => number;

/** A seeded, reproducible random number generator (mulberry32). */
export function drawsFrom(seed: number): Draw {
  let state = seed >>> 0;
  return (end) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) % end;
  };
}
