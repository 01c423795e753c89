/**
 * Matches each batch found in a log to a produced batch. Several produced batches may have equal records, so the match
 * that avoids a violation is preferred: first the batch acknowledged at this offset, then a batch with an unknown
 * outcome. Otherwise, the match is a batch that should not be there, and the checker reports why.
 */
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { type Batch, isWhole, mayBeSame } from "./comparable-batch-content.js";
import { acknowledgement, isRejected, type Sent, type Sighting } from "./sent-batches.js";
import type { TopicResolver } from "./topic-resolver.js";

/**
 * Returns the matches, and records their offsets in `Sent.baseOffsets`. Markers and never-produced batches have no
 * match.
 */
export function identify(
  sightings: readonly Sighting[],
  sent: readonly Sent[],
  topics: TopicResolver,
): Map<Batch, Sent> {
  const partitions = new Map<Partition, BatchMatcher>();
  const matcherOf = (partition: Partition) => getOrInsert(partitions, partition, () => new BatchMatcher());
  for (const one of sent) matcherOf(one.partition).add(one);

  const identified = new Map<Batch, Sent>();
  // Uncompacted batches are matched first, because they have fewer candidates.
  const ordered = sightings
    .filter(({ batch }) => !batch.header.control && batch.records.length > 0)
    .sort((a, b) => Number(isWhole(b.batch)) - Number(isWhole(a.batch)) || a.atMs - b.atMs);
  for (const sighting of ordered) {
    const { partition, batch } = sighting;
    const found =
      matcherOf(partition).match(sighting) ??
      topics.predecessors(partition).flatMap((earlier) => matcherOf(earlier).equal(batch)?.all ?? [])[0];
    if (found !== undefined) identified.set(batch, found);
  }
  return identified;
}

/** The produced batches that an observed batch may match, in send order. */
interface Equals {
  readonly all: Sent[];
  /** The index at which the search starts. Earlier batches are already matched, acknowledged or rejected. */
  next: number;
}

class BatchMatcher {
  readonly #all: Sent[] = [];
  readonly #byContent = new Map<string, Equals>();
  /** Produced batches by the base offset at which they were observed (`#found`) or acknowledged (`#promised`). */
  readonly #found = new Map<number, Sent[]>();
  readonly #promised = new Map<number, Sent[]>();
  /** An index by individual record, built when the first compacted batch has to be matched. */
  #byRecord: Map<string, Equals> | null = null;

  add(sent: Sent): void {
    this.#all.push(sent);
    getOrInsert(this.#byContent, sent.batch.content, () => ({ all: [], next: 0 })).all.push(sent);
    const ack = acknowledgement(sent);
    const offset = sent.isEarlier ? sent.batch.header.baseOffset : ack?.offset;
    if (offset === undefined) return;
    const promised = getOrInsert(this.#promised, offset, () => []);
    // A write that arrives while a restore completes also appears as an unacknowledged batch from before the history.
    const [first] = promised;
    if (ack?.acks === -1 || first === undefined || acknowledgement(first)?.acks !== -1)
      promised.unshift(sent); // an earlier acks=1 batch at this offset was lost
    else promised.push(sent);
  }

  match({ batch, atMs }: Sighting): Sent | undefined {
    const { baseOffset } = batch.header;
    const fits = (sent: Sent) => sent.attempts[0].call.sentMs <= atMs && mayBeSame(sent.batch, batch);
    const known = this.#found.get(baseOffset)?.find(fits);
    if (known !== undefined) return known;
    const sent = this.#promised.get(baseOffset)?.find(fits) ?? this.#unpromised(batch, fits);
    if (sent === undefined) return undefined;
    sent.baseOffsets.push(baseOffset);
    getOrInsert(this.#found, baseOffset, () => []).push(sent);
    return sent;
  }

  equal(batch: Batch): Equals | undefined {
    if (isWhole(batch)) return this.#byContent.get(batch.content);
    const keyOf = ({ sender }: Batch, record: Batch["records"][number] | undefined) =>
      `${sender} ${record?.delta} ${record?.digest}`;
    if (this.#byRecord === null) {
      this.#byRecord = new Map();
      for (const sent of this.#all)
        for (const record of sent.batch.records)
          getOrInsert(this.#byRecord, keyOf(sent.batch, record), () => ({ all: [], next: 0 })).all.push(sent);
    }
    return this.#byRecord.get(keyOf(batch, batch.records[0]));
  }

  #unpromised(batch: Batch, fits: (sent: Sent) => boolean): Sent | undefined {
    const equals = this.equal(batch);
    if (equals === undefined) return undefined;
    const { all } = equals;
    const isFree = (sent: Sent) =>
      sent.baseOffsets.length === 0 && !isRejected(sent) && acknowledgement(sent) === undefined;
    for (let i = equals.next; i < all.length; i++) {
      const sent = all[i] as Sent; // the index is in bounds
      if (isFree(sent) && fits(sent)) return sent;
      if (!isFree(sent) && i === equals.next) equals.next++;
    }
    return all.find((sent) => sent.baseOffsets.length === 0 && fits(sent)) ?? all.find(fits);
  }
}
