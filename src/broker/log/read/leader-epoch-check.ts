/**
 * Verifies the leader epoch in batch headers, which the checksum does not cover, against the leader epoch cache. The
 * cache's file has no checksum either, so two consecutive batches that agree with each other override the cache.
 */
import type { LogState } from "../log-state.js";
import { nullIfCorrupt } from "../recover/corrupt-range.js";
import type { Segment } from "../segment.js";
import { findBatchIn, segmentOf } from "./find-batch.js";

/** Checks the batches of one read, in order. */
export class LeaderEpochCheck {
  readonly #cuts: number;
  /** The epoch of the last verified batch, and the end offset of that epoch. */
  #epoch = -1;
  #end = -1;

  constructor(readonly log: LogState) {
    this.#cuts = log.cuts;
  }

  accepts(base: number, last: number, epoch: number): boolean {
    if (epoch === this.#epoch && base < this.#end) return true;
    const { log } = this;
    // The leader epoch cache no longer covers this batch.
    if (log.closed || log.cuts !== this.#cuts || last < log.start) return true;
    if (this.#contradicts(base, epoch))
      return this.#isWitness(last + 1, epoch) || this.#isWitness(base - 1, epoch, base);
    this.#epoch = epoch;
    this.#end = log.epochs.endOf(epoch, Infinity).end;
    return true;
  }

  #contradicts(base: number, epoch: number): boolean {
    const listed = this.log.epochs.epochAt(Math.max(base, this.log.start));
    return listed >= 0 && listed !== epoch;
  }

  #isWitness(offset: number, epoch: number, below = Infinity): boolean {
    const { log } = this;
    if (offset < log.start || offset >= log.writtenEnd) return false;
    const segment = log.segments[segmentOf(log.segments, offset)] as Segment;
    const other = nullIfCorrupt(() => log.services.searches.now(findBatchIn(log, segment, offset)));
    return other?.epoch === epoch && other.last < below && this.#contradicts(other.base, epoch);
  }
}
