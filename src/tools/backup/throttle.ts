/** Bounded concurrency, progress reporting and throttling for work on many partitions or files. */
import { noteDuring, type ProgressLine } from "../common/prompts-and-progress.js";
import { durationText } from "../../platform/format/durations.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Clock } from "../../platform/world/clock.js";

/** The number of workers. Each holds up to three data files in memory. */
const AT_ONCE = 6;

/**
 * Processes the items concurrently. After an error, no new item starts, and the error is thrown once the running items
 * have finished.
 * @param work receives its worker's index, which no concurrent call shares
 */
export async function forEachConcurrently<T>(
  items: readonly T[],
  work: (item: T, workerIndex: number) => Promise<void>,
) {
  const errors: unknown[] = [];
  const left = items.values();
  const workers = Array.from({ length: AT_ONCE }, async (_, workerIndex) => {
    for (const item of left)
      if (errors.length === 0) await work(item, workerIndex).catch((error) => errors.push(error));
  });
  await Promise.all(workers);
  if (errors.length > 0) throw errors[0];
}

export type Line = Pick<ProgressLine, "everyMs" | "note" | "warn">;

/** Counts bytes, for the progress line and for --throttle. */
export class Throttle {
  bytes = 0;
  readonly #beganMs: number;
  /** The time at which the bytes counted so far no longer exceed the throttle rate. */
  #paidMs = 0;

  /** @param throttle bytes per second */
  constructor(
    readonly clock: Clock,
    readonly line: Line,
    readonly throttle: number | null = null,
  ) {
    this.#beganMs = clock.nowMs();
  }

  get spentMs(): number {
    return this.clock.nowMs() - this.#beganMs;
  }

  async add(bytes: number): Promise<void> {
    this.bytes += bytes;
    if (this.throttle === null) return;
    const nowMs = this.clock.nowMs();
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (1_000 * bytes) / this.throttle;
    await this.clock.sleep(this.#paidMs - nowMs);
  }

  /** Shows progress until `work` finishes. @param share returns the completed fraction, from 0 to 1 */
  during<T>(work: Promise<T>, doing: string, share: () => number = () => 0): Promise<T> {
    return noteDuring(work, this.clock, this.line, () => {
      const [done, { spentMs, bytes }] = [Math.min(1, share()), this];
      if (spentMs < this.line.everyMs) return null;
      if (!(done > 0)) return doing;
      const rate = `${sizeText(bytes)}, ${sizeText(Math.round((1_000 * bytes) / spentMs))}/s`;
      return `${doing}: ${Math.floor(100 * done)} %, ${rate}; ${durationText((spentMs * (1 - done)) / done)} left`;
    });
  }
}
