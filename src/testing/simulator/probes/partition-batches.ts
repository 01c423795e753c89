/** All batches that any node ever wrote to one partition, and which of them are committed. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { getOrInsert } from "../map-helpers.js";

/** A batch, identified by base offset, leader epoch, size and checksum. */
export interface BatchFact {
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  readonly crc: number;
  readonly bytes: number;
  readonly producerId: number; // -1 for none
  readonly producerEpoch: number;
  readonly sequence: number;
  readonly control: boolean;
  readonly transactional: boolean;
  /** Outcome in a transaction marker; null for other batches. */
  readonly end: "commit" | "abort" | null;
  /** Largest timestamp of its records: set by the producer, or by the leader if `stamped`. */
  readonly timestampMs: number;
  readonly stamped: boolean;
  /** The first node to write it: the leader. */
  readonly node: number;
}

export class PartitionBatches {
  readonly #byBase = new Map<number, BatchFact[]>();
  /** Batches of each epoch, by offset. */
  readonly byEpoch = new Map<number, BatchFact[]>();
  /** Committed batches, by offset. They end at `committedEnd`, the highest high watermark of any leader. */
  readonly committed: BatchFact[] = [];
  committedEnd = 0;
  /**
   * An upper bound for the high watermark of a leader that was killed before the probe could read it. Followers may
   * have received that high watermark.
   */
  unreadEnd = 0;
  /** Highest log start offset of any leader, as clients see it. */
  start = 0;
  /** The committed end of tiered storage. A replica may delete or skip the records below it. */
  tierEnd = 0;
  /**
   * Whether an election has lost committed records. State that is derived from the records, such as the outcomes of
   * transactions, is then no longer checked. The records themselves are.
   */
  hasLost = false;
  /** The leader epoch of the last `rollBack`. What earlier leaders commit no longer counts. */
  rolledBackEpoch = -1;
  /** The nodes that have not been in sync since the last `rollBack`, and may still have or serve the lost batches. */
  readonly diverged = new Set<number>();
  /** The topic does not wait for fsync: committed batches are written, but may not be durable. */
  nonDurable = false;

  constructor(
    readonly topicId: Uuid,
    readonly topic: string,
    readonly partition: number,
    readonly compacted = false,
  ) {}

  get name(): string {
    return `${this.topic}-${this.partition}`;
  }

  get key(): string {
    return `${this.topicId}/${this.partition}`;
  }

  /** The highest log end offset that any replica has had. */
  get writtenEnd(): number {
    return Math.max(0, ...Array.from(this.byEpoch.values(), (batches) => (batches.at(-1)?.last ?? -1) + 1));
  }

  /** Forgets that the batches from an offset on were committed, because the leader of `epoch` may lack them. */
  rollBack({ from, epoch }: { readonly from: number; readonly epoch: number }): void {
    this.committed.length = this.committedFrom(from);
    this.committedEnd = from;
    this.rolledBackEpoch = epoch;
  }

  isCommitted(fact: BatchFact): boolean {
    return this.committed[this.committedFrom(fact.base)] === fact;
  }

  at(base: number): readonly BatchFact[] {
    return this.#byBase.get(base) ?? [];
  }

  of(base: number, epoch: number): BatchFact | null {
    return this.#byBase.get(base)?.find((fact) => fact.epoch === epoch) ?? null;
  }

  /** @returns a batch of the same epoch that overlaps it; null if there is none */
  add(fact: BatchFact): BatchFact | null {
    getOrInsert(this.#byBase, fact.base, () => []).push(fact);
    const ofEpoch = getOrInsert(this.byEpoch, fact.epoch, () => []);
    let at = ofEpoch.length;
    while (at > 0 && (ofEpoch[at - 1]?.base ?? 0) > fact.base) at--;
    const [before, after] = [ofEpoch[at - 1], ofEpoch[at]];
    ofEpoch.splice(at, 0, fact);
    if (before !== undefined && before.last >= fact.base) return before;
    return after !== undefined && after.base <= fact.last ? after : null;
  }

  /** Index of the committed batch that contains an offset, or of the next one. */
  committedFrom(offset: number): number {
    let [low, high] = [0, this.committed.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.committed[middle]?.last ?? 0) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Whether `fact` is the batch `known` after compaction. It may have fewer records, and an empty batch may lack its
 * producer id.
 */
export function isLeftOf(fact: BatchFact, known: BatchFact): boolean {
  return (
    fact.last === known.last &&
    (fact.producerId === -1 ||
      (fact.producerId === known.producerId &&
        fact.producerEpoch === known.producerEpoch &&
        fact.sequence === known.sequence))
  );
}
