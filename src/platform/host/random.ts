/** Random numbers from the operating system. */
import { randomBytes, randomInt } from "node:crypto";
import { assert } from "../base/assert.js";
import type { RandomSource } from "../world/random.js";

export const SYSTEM_RANDOM: RandomSource = {
  below(end) {
    assert(end >= 1 && end <= 2 ** 32, `a draw is below a whole number from 1 to 2^32, not ${end}`);
    return randomInt(end); // throws for fractions
  },
  fraction: () => randomInt(2 ** 47) / 2 ** 47,
  bytes: (count) => new Uint8Array(randomBytes(count)),
};
