/** Request counts and latency histograms by API. */
import { FetchRequest } from "../../protocol/wire/messages/01-fetch.js";

/** Four histogram buckets per doubling, from 1/16 ms to one minute. */
const PER_DOUBLING = 4;
const FIRST_MS = 1 / 16;
const BUCKETS = 20 * PER_DOUBLING + 2;

export class Times {
  count = 0;
  readonly buckets = new Float64Array(BUCKETS);

  record(ms: number): void {
    this.count++;
    const at = ms <= FIRST_MS ? 0 : Math.min(BUCKETS - 1, 1 + Math.floor(PER_DOUBLING * Math.log2(ms / FIRST_MS)));
    this.buckets[at] = (this.buckets[at] ?? 0) + 1;
  }
}

/** Estimates a quantile to within 10 %. Returns null if there were no requests. */
export function quantileMs(buckets: Float64Array, share: number): number | null {
  const count = buckets.reduce((sum, one) => sum + one, 0);
  if (count === 0) return null;
  let below = 0;
  for (const [i, here] of buckets.entries()) {
    if (here > 0 && below + here >= share * count) {
      const from = i === 0 ? 0 : FIRST_MS * 2 ** ((i - 1) / PER_DOUBLING);
      const to = FIRST_MS * 2 ** (i / PER_DOUBLING);
      return from + (to - from) * Math.max(0, (share * count - below) / here);
    }
    below += here;
  }
  return null;
}

export class RequestTimes {
  readonly #byApi = new Map<number, Times>();
  /** Followers' fetches, separately: they wait for records most of the time. */
  readonly followers = new Times();

  of(apiKey: number, fromReplica: boolean): Times {
    if (fromReplica && apiKey === FetchRequest.key) return this.followers;
    let found = this.#byApi.get(apiKey);
    if (found === undefined) this.#byApi.set(apiKey, (found = new Times()));
    return found;
  }

  /** By API key, without followers' fetches. */
  get byApi(): ReadonlyMap<number, Times> {
    return this.#byApi;
  }
}
