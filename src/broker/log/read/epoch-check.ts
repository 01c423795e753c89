/**
 * Verifies the leader epoch of batches, which no checksum covers, by the log's list of epochs. That list comes from a file without a checksum: where two batches in a row
 * agree with each other and not with it, they are right.
 */
import type { LogState } from "../log-state.js";
import { unlessDamaged } from "../recover/damaged-range.js";
import type { Segment } from "../segment.js";
import { placeIn, segmentOf } from "./place.js";

/** For one read, whose batches come in order. */
export class EpochCheck {
  readonly #cuts: number;
  /** The epoch of the last batch that was right, and where that epoch ends. */
  #epoch = -1;
  #end = -1;

  constructor(readonly log: LogState) {
    this.#cuts = log.cuts;
  }

  accepts(base: number, last: number, epoch: number): boolean {
    if (epoch === this.#epoch && base < this.#end) return true;
    const { log } = this;
    if (log.closed || log.cuts !== this.#cuts || last < log.start) return true; // the list no longer describes this batch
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
    const other = unlessDamaged(() => log.services.searches.now(placeIn(log, segment, offset)));
    return other?.epoch === epoch && other.last < below && this.#contradicts(other.base, epoch);
  }
}
