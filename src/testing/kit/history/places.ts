/**
 * Finds out which of the sent batches a batch in a log is. Several may have equal records, so the explanation that accuses the cluster least is taken:
 * the one that was acknowledged at this offset, else one whose outcome is unknown. Only if there is neither is it one that cannot be there, and the
 * rules say why not.
 */
import { getOrInsert } from "../../simulator/maps.js";
import type { Partition } from "../../simulator/oracle/operation.js";
import { type Batch, isWhole, mayBeSame } from "./batches.js";
import { acknowledgement, isRefused, type Sent, type Sighting } from "./sent.js";
import type { Topics } from "./topics.js";

/** @returns nothing for markers, and for batches that were never sent. Fills `places` of the others. */
export function identify(sightings: readonly Sighting[], sent: readonly Sent[], topics: Topics): Map<Batch, Sent> {
  const partitions = new Map<Partition, Places>();
  const placesOf = (partition: Partition) => getOrInsert(partitions, partition, () => new Places());
  for (const one of sent) placesOf(one.partition).add(one);

  const identified = new Map<Batch, Sent>();
  const ordered = sightings
    .filter(({ batch }) => !batch.header.control && batch.records.length > 0)
    .sort((a, b) => Number(isWhole(b.batch)) - Number(isWhole(a.batch)) || a.atMs - b.atMs); // a whole batch fits fewer
  for (const sighting of ordered) {
    const { partition, batch } = sighting;
    const found =
      placesOf(partition).place(sighting) ??
      topics.predecessors(partition).flatMap((earlier) => placesOf(earlier).equal(batch)?.all ?? [])[0];
    if (found !== undefined) identified.set(batch, found);
  }
  return identified;
}

/** Sent batches that a found one may be, in the order in which they were sent. */
interface Equals {
  readonly all: Sent[];
  /** Those before it are placed, acknowledged or refused. */
  next: number;
}

class Places {
  readonly #all: Sent[] = [];
  readonly #byContent = new Map<string, Equals>();
  /** By base offset: those that were found there, and those that were said to be there. */
  readonly #found = new Map<number, Sent[]>();
  readonly #promised = new Map<number, Sent[]>();
  /** Made for the first compacted batch. */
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
      promised.unshift(sent); // with acks=1 the earlier one was lost
    else promised.push(sent);
  }

  place({ batch, atMs }: Sighting): Sent | undefined {
    const { baseOffset } = batch.header;
    const fits = (sent: Sent) => sent.attempts[0].call.sentMs <= atMs && mayBeSame(sent.batch, batch);
    const known = this.#found.get(baseOffset)?.find(fits);
    if (known !== undefined) return known;
    const sent = this.#promised.get(baseOffset)?.find(fits) ?? this.#unpromised(batch, fits);
    if (sent === undefined) return undefined;
    sent.places.push(baseOffset);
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
    const isFree = (sent: Sent) => sent.places.length === 0 && !isRefused(sent) && acknowledgement(sent) === undefined;
    for (let i = equals.next; i < all.length; i++) {
      const sent = all[i] as Sent; // within its length
      if (isFree(sent) && fits(sent)) return sent;
      if (!isFree(sent) && i === equals.next) equals.next++;
    }
    return all.find((sent) => sent.places.length === 0 && fits(sent)) ?? all.find(fits);
  }
}
