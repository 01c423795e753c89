/** Draws from a seed (mulberry32). */
export function randomOf(seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  const next = () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
  /** Both inclusive. */
  const between = (least, most) => least + Math.floor(next() * (most - least + 1));
  return {
    between,
    chance: (share) => next() < share,
    pick: (values) => values[between(0, values.length - 1)],
    /** @param weights  by name. @returns a name */
    weighted(weights) {
      let rest = next() * Object.values(weights).reduce((sum, weight) => sum + weight);
      return Object.keys(weights).find((name) => (rest -= weights[name]) < 0);
    },
  };
}
