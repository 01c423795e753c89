/** What a replica does about damage in a log that is in use, other than to truncate it. */
import { offset, type Offset } from "../../../platform/base/ids.js";
import type { LogAppender } from "../append/log-appender.js";
import type { LogCompaction } from "../compact/log-compaction.js";
import type { CompactionParts } from "../compact/types.js";
import { placeIn, segmentOf } from "../read/place.js";
import type { Segment } from "../segment.js";
import { unlessDamaged, type DamagedRange } from "./damaged-range.js";
import { findDamage, salvage, type FoundDamage } from "./salvage.js";

export interface LostRange extends DamagedRange {
  /** Only fields outside the checksum are wrong, and can be restored. */
  readonly isKept: boolean;
}

export class LogRepair {
  /** The log's end at the last call of `age`. */
  #agedEnd = 0;

  constructor(
    readonly parts: CompactionParts & { readonly appender: LogAppender },
    readonly compaction: LogCompaction,
  ) {}

  /** Called periodically. Batches from before the last call may have left the page cache, so reads verify their checksums. */
  age(): void {
    const { state } = this.parts;
    state.expireChecksBelow(this.#agedEnd);
    this.#agedEnd = state.end;
  }

  /**
   * Forgets leader epochs above the partition's, which no leader has had: they come from a flipped bit in a batch, or in their checkpoint.
   * @returns the offset of that batch; null if the batches are right
   */
  dropEpochsAbove(newest: number): Offset | null {
    const { state } = this.parts;
    const wrong = state.epochs.entries.find(({ epoch }) => epoch > newest);
    if (wrong === undefined) return null;
    state.discardCorruptEpochs(wrong.start);
    if (wrong.start >= state.writtenEnd) return null;
    const search = placeIn(state, this.#segmentAt(wrong.start), wrong.start);
    const place = unlessDamaged(() => state.services.searches.now(search));
    if (place === null || place.epoch > newest || place.epoch < Math.max(0, state.epochs.last))
      return offset(wrong.start);
    state.beginEpoch(place.epoch, wrong.start);
    return null;
  }

  /** All damage in the segments that are known to have some. It reads them whole. @param noticed where a read has found damage that is not marked */
  async find(noticed: Offset | null): Promise<readonly LostRange[]> {
    const { state, alone } = this.parts;
    const found: FoundDamage[] = [];
    await alone(async () => {
      for (const segment of this.#suspects(noticed)) found.push(...(await findDamage(state, segment)));
    });
    return found
      .filter(({ next }) => next > state.start)
      .map(({ base, next, keptAt }) => ({ base: Math.max(base, state.start), next, isKept: keptAt !== null }));
  }

  /** Gives up the records that `find` names: salvage.ts. Durable when it resolves. @throws DiskFault "full" */
  async giveUp(noticed: Offset | null): Promise<void> {
    const { parts } = this;
    const { state, writer, alone } = parts;
    if (noticed !== null) state.markDamaged(noticed); // no further pass of compaction takes that segment
    await this.compaction.idle; // it writes files of the same names
    await alone(async () => {
      const segments = this.#suspects(noticed);
      if (segments.includes(state.active)) parts.appender.roll();
      await writer.settle();
      for (const segment of segments) await salvage(parts, segment, await findDamage(state, segment));
    });
  }

  #suspects(noticed: Offset | null): readonly Segment[] {
    const { state } = this.parts;
    state.checkOpen();
    const offsets = state.damaged.filter(({ next }) => next > state.start).map(({ base }) => base);
    return [...new Set([...offsets, ...(noticed === null ? [] : [noticed])].map((at) => this.#segmentAt(at)))]
      .filter(({ written }) => written > 0)
      .sort((a, b) => a.base - b.base);
  }

  #segmentAt(at: number): Segment {
    const { segments } = this.parts.state;
    return segments[segmentOf(segments, at)] as Segment;
  }
}
