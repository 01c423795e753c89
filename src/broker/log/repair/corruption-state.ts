/** The part of a log's state that describes its corruption. Only its own methods change it. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { CorruptRange } from "../recover/corrupt-range.js";
import type { RecoveredLog } from "../recover/recovered-log.js";

/** Who may have the producer state of deleted batches. */
export type ProducerHolder = NodeId | "bucket";

class MutableCorruptionState {
  /** Whether another replica may supply the records of corrupt ranges. */
  mayBeRepaired = false;
  /** While repaired batches are replayed, nothing is appended. */
  isReplaying = false;
  /** Repaired transaction markers are missing from the transaction indexes until the replay. */
  hasUnindexedMarkers = false;
  /** Ordered by offset. */
  ranges: readonly CorruptRange[];
  /**
   * Recovery or a truncation skipped corrupt batches from this offset on, or found no snapshot of those before it, so
   * the producer state and the transaction indexes are incomplete until a repair and a replay.
   */
  unreplayedFrom: number | null;
  /**
   * Ranges from this offset on were found after a power loss, and may be writes that were never acknowledged. Null once
   * there is no such range, or the log start offset has passed them all.
   */
  tornFrom: number | null;
  #start = 0;
  #awaited: readonly ProducerHolder[] = [];

  constructor(recovered: Pick<RecoveredLog, "corruptRanges" | "unreplayedFrom" | "tornFrom" | "start">) {
    this.ranges = recovered.corruptRanges;
    this.unreplayedFrom = recovered.unreplayedFrom;
    this.tornFrom = recovered.tornFrom;
    this.raiseStart(recovered.start);
  }

  /** Whether a retry could be appended twice, or an aborted transaction count as committed, until a repair ends. */
  get awaitsReplay(): boolean {
    return this.isReplaying || (this.mayBeRepaired && this.unreplayedFrom !== null);
  }

  /** Those that have not answered, although the replay cannot begin without their producer state. */
  get awaited(): readonly ProducerHolder[] {
    return this.unreplayedFrom === null ? [] : this.#awaited;
  }

  awaitProducers(holders: readonly ProducerHolder[]): void {
    this.#awaited = holders;
  }

  /** @returns false if the offset was already marked */
  mark(at: number): boolean {
    if (this.ranges.some(({ base, next }) => base <= at && at < next)) return false;
    const range = { base: at, next: at + 1 };
    this.replace(range, [range]);
    return true;
  }

  /** Makes the offsets of a segment without a file one range. */
  markMissing({ base: from, next: to }: CorruptRange): void {
    this.ranges = this.ranges.map(({ base, next }) => ({ base, next: base < from ? Math.min(next, from) : next }));
    this.replace({ base: from, next: to }, [{ base: from, next: to }]);
  }

  /** Replaces the ranges that begin within the given offsets. */
  replace(within: CorruptRange, found: readonly CorruptRange[]): void {
    const others = this.ranges.filter(({ base }) => base < within.base || base >= within.next);
    this.ranges = [...others, ...found].sort((a, b) => a.base - b.base);
    this.#expireTorn();
  }

  raiseStart(to: number): void {
    this.#start = to;
    this.#expireTorn();
  }

  ruleOutTornBelow(to: number): void {
    this.tornFrom = Math.max(this.tornFrom ?? Infinity, to);
    this.#expireTorn();
  }

  /** Deleted offsets are never repaired, and the records appended after them must not be mistaken for a torn write. */
  #expireTorn(): void {
    const from = this.tornFrom ?? Infinity;
    if (!this.ranges.some(({ base, next }) => base >= from && next > this.#start)) this.tornFrom = null;
  }

  truncate(end: number): void {
    this.replace({ base: end, next: Infinity }, []);
    if (end <= (this.unreplayedFrom ?? -1)) this.unreplayedFrom = null;
  }

  /** Called before the producer state is rebuilt from the batches at and after `from`. */
  skipInReplay(from: number): void {
    const first = this.ranges.find(({ next }) => next > from);
    if (first !== undefined) this.unreplayedFrom = Math.min(this.unreplayedFrom ?? Infinity, first.base);
  }

  /** No snapshot has the producers of the batches below the log's first offset. */
  noteLostSnapshot(first: number): void {
    this.unreplayedFrom = Math.min(this.unreplayedFrom ?? Infinity, first);
  }

  noteMarkers(areUnindexed: boolean): void {
    this.hasUnindexedMarkers = areUnindexed;
  }

  expectRepair(mayBeRepaired: boolean): void {
    this.mayBeRepaired = mayBeRepaired;
  }

  beginReplay(): void {
    this.isReplaying = true;
  }

  finishReplay(isComplete: boolean): void {
    this.isReplaying = false;
    if (!isComplete) return;
    this.unreplayedFrom = null;
    this.#awaited = [];
  }
}

export type CorruptionState = Readonly<MutableCorruptionState>;
export const CorruptionState: new (...args: ConstructorParameters<typeof MutableCorruptionState>) => CorruptionState =
  MutableCorruptionState;
