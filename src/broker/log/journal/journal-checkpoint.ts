/**
 * The journal has two halves that are written in turn (journal.ts). Before a half is reused, the segments whose writes
 * it holds must be synced. A burst of syncs would delay the journal's own fsyncs, for which producers wait. So they are
 * spread over the time in which the other half fills, as in PostgreSQL's checkpoints.
 *
 *   other half   ░░░░░░░░░░░░░░░░························
 *   syncs        A   B   C   D  │ the rest is a margin for slow syncs
 */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Clock } from "../../../platform/world/clock.js";

/**
 * All syncs have started when the other half has this fill level, or after this time. A later end costs throughput on a
 * saturated disk, where the syncs need most of the time. The time limit matters under a light load, because a
 * generation's members keep their files open and count against the journal's limit on logs.
 */
export const SPREAD = { filledShare: 0.4, ms: 2_000 } as const;

/** The share of a checkpoint's syncs that should have started. Values above 1 mean all. */
export const dueShare = (filledShare: number, elapsedMs: number): number =>
  Math.max(filledShare / SPREAD.filledShare, elapsedMs / SPREAD.ms);

export class JournalCheckpoint {
  readonly #beganMs: number;
  /** The syncs that hold a concurrency slot but are not due yet. */
  readonly #waiting: { readonly share: number; readonly start: () => void }[] = [];
  /** The fraction of syncs that may start. It never decreases. */
  #dueShare = 0;
  #isFinished = false;

  constructor(private readonly clock: Pick<Clock, "nowMs" | "after">) {
    this.#beganMs = clock.nowMs();
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  /** Resolves when all syncs have finished. */
  async run(syncs: readonly (() => Promise<void>)[], concurrency: number): Promise<void> {
    const turns = new Semaphore(concurrency);
    const syncWhenDue = async (sync: () => Promise<void>, share: number) => {
      if (share > this.#dueShare) await new Promise<void>((start) => this.#waiting.push({ share, start }));
      await sync();
    };
    // In case writes stop and no longer call `advance`.
    const deadline = this.clock.after(SPREAD.ms, () => this.advance(1));
    await Promise.all(syncs.map((sync, i) => turns.run(() => syncWhenDue(sync, i / syncs.length))));
    deadline.cancel();
    this.#isFinished = true;
  }

  /** @param filledShare the fill level of the other half. 1 starts all remaining syncs. */
  advance(filledShare: number): void {
    this.#dueShare = Math.max(this.#dueShare, dueShare(filledShare, this.clock.nowMs() - this.#beganMs));
    while ((this.#waiting[0]?.share ?? Infinity) <= this.#dueShare) this.#waiting.shift()?.start();
  }
}
