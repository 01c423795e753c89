/**
 * A group's lag over time. It is not measured while no view is open, but worked out afterwards:
 * lag then = lag now − offsets appended since + offsets committed since.
 */
import { type Span, SPANS, spanStartMs } from "../../platform/base/history.js";
import type { Series } from "../../protocol/reports/live.js";

/** By step. */
export interface Moves {
  /** Both are complete from this wall time on. */
  readonly sinceMs: number;
  readonly appended: readonly number[];
  readonly committed: readonly number[];
}

/** At the end of each step. @param seen the lags that earlier polls have found, for steps that `moves` does not cover */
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

/** Lags that polls have found in the last hour, of the groups that were looked at last. */
export class LagSamples {
  readonly #groups = new Map<string, Map<number, number>>();

  /** @returns all of this group by their time, the oldest first */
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
