/**
 * Derives a log's leader epochs from its batches. Kafka's checkpoint also lists epochs whose batches were compacted
 * away, but has no checksum.
 */
import { LeaderEpochCache, type EpochStart } from "../../../broker/log/leader-epoch-cache.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";

export class LeaderEpochRanges {
  highest = -1;
  /** The batches whose epoch is below that of their predecessor. */
  readonly falls: EpochStart[] = [];
  readonly #runs: { readonly epoch: number; readonly first: number; last: number }[] = [];

  /** The epoch of the last batch, or -1 if there is none. */
  get last(): number {
    return this.#runs.at(-1)?.epoch ?? -1;
  }

  /** An epoch below `last` replaces the higher ones before it. */
  add(batch: Pick<BatchHeader, "leaderEpoch" | "baseOffset" | "lastOffset">): void {
    const { leaderEpoch: epoch, lastOffset: last } = batch;
    let first = batch.baseOffset;
    if (epoch < this.last) this.falls.push({ epoch, start: first });
    while (epoch < this.last) first = this.#runs.pop()?.first ?? first;
    this.highest = Math.max(this.highest, epoch);
    const run = this.#runs.at(-1);
    if (run?.epoch === epoch) run.last = last;
    else if (epoch >= 0) this.#runs.push({ epoch, first, last });
  }

  /** Returns Kafka's checkpoint if every batch agrees with it, or else the epochs found in the batches. */
  settle(
    kafkas: LeaderEpochCache | null,
    { start, end }: { readonly start: number; readonly end: number },
  ): LeaderEpochCache {
    const agrees = this.#runs.every(
      ({ epoch, first, last }) =>
        last < start || (kafkas?.epochAt(Math.max(first, start)) === epoch && kafkas.epochAt(last) === epoch),
    );
    const epochs = new LeaderEpochCache(
      agrees && kafkas !== null ? kafkas.entries : this.#runs.map(({ epoch, first }) => ({ epoch, start: first })),
    );
    epochs.truncateFromEnd(end);
    epochs.truncateFromStart(start);
    return epochs;
  }
}
