/**
 * Computes a group's lag history. Lag is not sampled while no view is open, so it is reconstructed: past lag = current
 * lag − offsets appended since then + offsets committed since then.
 */
import { type Span, SPANS, spanStartMs } from "../../platform/base/counter-history.js";
import type { Series } from "../../protocol/reports/common-view-types.js";

/** The number of offsets appended and committed in each time bucket. */
export interface Moves {
  /** The wall-clock time from which both series are complete. */
  readonly sinceMs: number;
  readonly appended: readonly number[];
  readonly committed: readonly number[];
}

/**
 * Returns the lag at the end of each time bucket.
 * @param seen samples from earlier polls, for buckets that `moves` does not cover
 */
export function lagSeries(
  { lag, nowMs }: { readonly lag: number | null; readonly nowMs: number },
  span: Span,
  moves: Moves | null,
  seen: ReadonlyMap<number, number>,
): Series {
  const { stepMs, steps } = span;
  const startMs = spanStartMs(span, nowMs);
  const values = Array.from({ length: steps }, (): number | null => null);
  for (const [atMs, value] of seen)
    if (atMs >= startMs && atMs <= nowMs) values[Math.floor((atMs - startMs) / stepMs)] = value;
  values[steps - 1] = lag;
  if (lag !== null && moves !== null)
    for (let [i, then] = [steps - 1, lag]; i > 0 && startMs + i * stepMs >= moves.sinceMs; i--) {
      then += (moves.committed[i] ?? 0) - (moves.appended[i] ?? 0);
      values[i - 1] = Math.max(0, then);
    }
  return { startMs, stepMs, values };
}

const GROUPS_MAX = 20;

/** The last hour's lag samples for the most recently viewed groups. */
export class LagSamples {
  readonly #groups = new Map<string, Map<number, number>>();

  /** @returns all of the group's samples by time, oldest first */
  add(group: string, nowMs: number, lag: number | null): ReadonlyMap<number, number> {
    const samples = this.#groups.get(group) ?? new Map<number, number>();
    this.#groups.delete(group);
    this.#groups.set(group, samples);
    for (const oldest of [...this.#groups.keys()].slice(0, -GROUPS_MAX)) this.#groups.delete(oldest);
    if (lag !== null) samples.set(nowMs - (nowMs % SPANS["5m"].stepMs), lag);
    for (const atMs of samples.keys()) if (atMs < spanStartMs(SPANS["1h"], nowMs)) samples.delete(atMs);
    return samples;
  }
}
