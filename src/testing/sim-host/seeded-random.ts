/**
 * Random numbers from a seed. A fork depends only on the path of names from the seed to it, never on what was drawn
 * before. So what one part of a simulation draws does not affect the others, and removing a fault from a plan leaves
 * the rest of the run's random numbers unchanged.
 *
 * xoshiro128** (Blackman and Vigna), its state filled from the path by FNV-1a and the murmur3 finalizer. Integers only,
 * so that every machine agrees.
 */
import { assert } from "../../platform/base/assert.js";

export class SeededRandom {
  #a: number;
  #b: number;
  #c: number;
  #d: number;

  private constructor(readonly path: string) {
    const state = stateOf(path);
    this.#a = state();
    this.#b = state();
    this.#c = state();
    this.#d = state() | 1; // the state must never be all zeros
    for (let i = 0; i < 8; i++) this.next();
  }

  static from(seed: number | string): SeededRandom {
    return new SeededRandom(String(seed));
  }

  /** Returns an independent generator, whose sequence does not depend on any earlier draws. */
  fork(name: string | number): SeededRandom {
    return new SeededRandom(`${this.path}/${name}`);
  }

  /** Returns an unsigned 32-bit integer. */
  next(): number {
    const times5 = Math.imul(this.#b, 5);
    const result = Math.imul((times5 << 7) | (times5 >>> 25), 9) >>> 0;
    const t = this.#b << 9;
    this.#c ^= this.#a;
    this.#d ^= this.#b;
    this.#b ^= this.#c;
    this.#a ^= this.#d;
    this.#c ^= t;
    this.#d = (this.#d << 11) | (this.#d >>> 21);
    return result;
  }

  /** Returns an integer in [0, end), for 1 <= end <= 2^32. The bias is at most 2^-21. */
  below(end: number): number {
    assert(
      Number.isInteger(end) && end >= 1 && end <= 2 ** 32,
      `a draw is below a whole number from 1 to 2^32, not ${end}`,
    );
    return end <= 2 ** 11 ? Math.floor((this.next() / 2 ** 32) * end) : Math.floor(this.fraction() * end);
  }

  /** Returns a number in [0, 1) with 53 random bits. */
  fraction(): number {
    return ((this.next() >>> 5) * 2 ** 26 + (this.next() >>> 6)) / 2 ** 53;
  }

  /** Returns a uniformly distributed number from `min` (inclusive) to `max` (exclusive). */
  between(min: number, max: number): number {
    return min + (this.next() / 2 ** 32) * (max - min);
  }

  /**
   * Returns a heavy-tailed value that models a latency. Half of the values are below `usual`, one in a hundred is about
   * seven times as large, and none exceeds `max`.
   */
  around(usual: number, max: number = usual * 20): number {
    const f = this.next() / 2 ** 32;
    return Math.min(max, usual * (0.4 + 0.6 * f + (0.3 * f * f) / (1.02 - f)));
  }

  chance(probability: number): boolean {
    return this.next() < probability * 2 ** 32;
  }

  pick<T>(choices: readonly T[]): T {
    assert(choices.length > 0, "there are choices");
    return choices[this.below(choices.length)] as T; // the index is in range
  }

  shuffled<T>(items: readonly T[]): T[] {
    const mixed = [...items];
    for (let i = mixed.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      [mixed[i], mixed[j]] = [mixed[j] as T, mixed[i] as T]; // both indexes are in range
    }
    return mixed;
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i += 4) {
      const drawn = this.next();
      for (let j = i; j < i + 4 && j < count; j++) bytes[j] = drawn >>> (8 * (j - i));
    }
    return bytes;
  }
}

function stateOf(path: string): () => number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < path.length; i++) hash = Math.imul(hash ^ path.charCodeAt(i), 0x01000193);
  let at = hash >>> 0;
  return () => {
    at = (at + 0x9e3779b9) >>> 0;
    let x = at ^ hash;
    for (let i = 0; i < path.length; i++) x = Math.imul(x ^ path.charCodeAt(i), 0x85ebca6b) ^ (x >>> 15);
    x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
    x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
    return x ^ (x >>> 16);
  };
}
