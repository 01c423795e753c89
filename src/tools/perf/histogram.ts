/**
 * A latency histogram with a fixed size of 30 KiB. It is exact to the microsecond below 256 µs, and within 0.8 % above.
 */

/** Each power of two has 2^BITS buckets. */
const BITS = 7;
/** About 71 minutes. Longer latencies are clamped, except in the reported maximum. */
const MAX_US = 2 ** 32 - 1;

export interface Percentiles {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export class Histogram {
  readonly #counts = new Float64Array(bucketOf(MAX_US) + 1);
  #count = 0;
  #maxMs = 0;

  add(ms: number, times = 1): void {
    const bucket = bucketOf(Math.min(Math.max(0, Math.ceil(ms * 1_000)), MAX_US));
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + times;
    this.#count += times;
    if (ms > this.#maxMs) this.#maxMs = ms;
  }

  /** Returns the percentiles in ms, rounded up, or null if the histogram is empty. */
  percentiles(): Percentiles | null {
    if (this.#count === 0) return null;
    const max = Math.ceil(this.#maxMs * 1_000) / 1_000;
    const at = (perMille: number) => Math.min(this.#atRank(Math.ceil((this.#count * perMille) / 1_000)), max);
    return { p50: at(500), p95: at(950), p99: at(990), p999: at(999), max };
  }

  #atRank(rank: number): number {
    let seen = 0;
    return lastOf(this.#counts.findIndex((count) => (seen += count) >= rank)) / 1_000;
  }
}

function bucketOf(us: number): number {
  const shift = Math.max(0, 31 - Math.clz32(us) - BITS);
  return (shift << BITS) + (us >>> shift);
}

/** The largest value of a bucket. */
function lastOf(bucket: number): number {
  const shift = Math.max(0, (bucket >> BITS) - 1);
  return (bucket - (shift << BITS) + 1) * 2 ** shift - 1;
}
