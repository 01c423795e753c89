/**
 * Committed offsets of one group. Each has the offset of its record, since offsets that are committed in a transaction take effect at its marker, and must not
 * overwrite later ones.
 */
import type { Uuid } from "../../platform/base/ids.js";

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface Committed {
  readonly offset: bigint;
  readonly leaderEpoch: number; // -1 unknown
  readonly metadata: string;
  readonly commitMs: number; // wall time
  readonly expireMs: number; // wall time, -1 none: only old clients set it
  readonly topicId: Uuid | null;
  readonly at: number; // offset of its record
}

type ByPartition<Value> = Map<string, Map<number, Value>>;

/** Not a spread, which would take twice the memory: there may be millions. */
export function writtenAt(
  at: number,
  { offset, leaderEpoch, metadata, commitMs, expireMs, topicId }: Omit<Committed, "at">,
): Committed {
  return { offset, leaderEpoch, metadata, commitMs, expireMs, topicId, at };
}

export interface OffsetBook {
  readonly topics: ByPartition<Committed>;
  /** By producer id: offsets of open transactions. */
  readonly open: Map<bigint, ByPartition<Committed>>;
  /** The number of open transactions with an offset for a partition; no entry for 0. */
  readonly unstable: ByPartition<number>;
}

const NONE: ReadonlyMap<number, unknown> = new Map();

export function newOffsetBook(): OffsetBook {
  return { topics: new Map(), open: new Map(), unstable: new Map() };
}

export function committed(book: OffsetBook, topic: string, partition: number): Committed | null {
  return book.topics.get(topic)?.get(partition) ?? null;
}

export function isOpen(book: OffsetBook, topic: string, partition: number): boolean {
  return book.unstable.get(topic)?.has(partition) === true;
}

export function isBlank(book: OffsetBook): boolean {
  return book.topics.size === 0 && book.open.size === 0;
}

export function put<Value>(topics: ByPartition<Value>, topic: string, partition: number, value: Value | null): void {
  const partitions = topics.get(topic);
  if (value !== null) {
    if (partitions === undefined) topics.set(topic, new Map([[partition, value]]));
    else partitions.set(partition, value);
    return;
  }
  if (partitions === undefined) return;
  partitions.delete(partition);
  if (partitions.size === 0) topics.delete(topic);
}

export function putOpen(
  book: OffsetBook,
  producerId: bigint,
  topic: string,
  partition: number,
  value: Committed,
): void {
  let topics = book.open.get(producerId);
  if (topics === undefined) book.open.set(producerId, (topics = new Map()));
  if (topics.get(topic)?.has(partition) !== true) count(book, topic, partition, 1);
  put(topics, topic, partition, value);
}

function count(book: OffsetBook, topic: string, partition: number, by: 1 | -1): void {
  const transactions = (book.unstable.get(topic)?.get(partition) ?? 0) + by;
  put(book.unstable, topic, partition, transactions === 0 ? null : transactions);
}

/** A tombstone removes the offset, and those of open transactions for the same partition. */
export function forget(book: OffsetBook, topic: string, partition: number): void {
  put(book.topics, topic, partition, null);
  if (!isOpen(book, topic, partition)) return;
  for (const [producerId, topics] of book.open) {
    put(topics, topic, partition, null);
    if (topics.size === 0) book.open.delete(producerId);
  }
  put(book.unstable, topic, partition, null);
}

/** A transaction ended. Its offsets take effect as of their records, so a later commit outside the transaction wins. */
export function endTransaction(book: OffsetBook, producerId: bigint, result: "commit" | "abort"): void {
  const topics = book.open.get(producerId);
  if (topics === undefined) return;
  book.open.delete(producerId);
  for (const [topic, partitions] of topics) {
    for (const [partition, value] of partitions) {
      count(book, topic, partition, -1);
      if (result === "abort") continue;
      const current = committed(book, topic, partition);
      if (current === null || current.at < value.at) put(book.topics, topic, partition, value);
    }
  }
}

export function* eachOffset(book: OffsetBook): Generator<TopicPartition & { readonly value: Committed }> {
  for (const [topic, partitions] of book.topics)
    for (const [partition, value] of partitions) yield { topic, partition, value };
}

/** Is there an offset, committed or in an open transaction? */
export function isKnown(book: OffsetBook, topic: string, partition: number): boolean {
  return committed(book, topic, partition) !== null || isOpen(book, topic, partition);
}

/** The partitions of a topic with such an offset. */
export function partitionsOf(book: OffsetBook, topic: string): Iterable<number> {
  const [committedTo, unstable] = [book.topics.get(topic), book.unstable.get(topic)];
  if (committedTo === undefined || unstable === undefined) return (committedTo ?? unstable ?? NONE).keys();
  return new Set([...committedTo.keys(), ...unstable.keys()]);
}

export function* eachKnown(book: OffsetBook): Generator<TopicPartition> {
  for (const topic of new Set([...book.topics.keys(), ...book.unstable.keys()]))
    for (const partition of partitionsOf(book, topic)) yield { topic, partition };
}
