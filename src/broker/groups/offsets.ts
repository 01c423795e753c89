/**
 * The committed offsets of one group. Each commit remembers the log offset of its record, because a transactional
 * commit takes effect only at its marker, and must not overwrite a later commit.
 */
import { stringBytes } from "../shards/coordinator-memory-accounting.js";
import {
  fitsRow,
  objectBytes,
  OffsetTable,
  PAGE_BYTES,
  pageStart,
  ROW_BYTES,
  TABLE_BYTES,
  type Committed,
} from "./offset-table.js";
import { MAP_BYTES, MAP_ENTRY_BYTES } from "./sized-map.js";

export type { Committed };

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

type ByPartition<Value> = Map<string, Map<number, Value>>;

/** Lists the fields explicitly, because a spread object uses twice the memory and there may be millions. */
export function writtenAt(
  at: number,
  { offset, leaderEpoch, metadata, commitMs, expireMs, topicId }: Omit<Committed, "at">,
): Committed {
  return { offset, leaderEpoch, metadata, commitMs, expireMs, topicId, at };
}

export interface OffsetBook {
  readonly topics: Map<string, OffsetTable>;
  /** Null while no open transaction has offsets of this group. */
  pending: PendingOffsets | null;
  /** Heap bytes of all offsets, committed and pending. */
  bytes: number;
}

interface PendingOffsets {
  readonly byProducer: Map<bigint, ByPartition<Committed>>;
  /** The number of open transactions with an offset for a partition; no entry for 0. */
  readonly unstable: ByPartition<number>;
}

const NONE: ReadonlyMap<number, unknown> = new Map();
/** The size of one transaction's maps, here and in the store's index of open transactions. */
const TRANSACTION_BYTES = 5 * MAP_BYTES;

const topicBytes = (topic: string) => MAP_ENTRY_BYTES + stringBytes(topic);
const pendingTopicBytes = (topic: string) => 2 * (MAP_BYTES + topicBytes(topic));
const pendingBytes = (value: Pick<Committed, "metadata"> | undefined) =>
  value === undefined ? 0 : 3 * MAP_ENTRY_BYTES + objectBytes(value);

export function newOffsetBook(): OffsetBook {
  return { topics: new Map(), pending: null, bytes: 0 };
}

/** Estimates the memory that a commit adds. `adds` is true if any partition gets its first offset. */
export function growthOf(
  book: OffsetBook,
  items: readonly (TopicPartition & { readonly value: Omit<Committed, "at"> })[],
  inTransaction: boolean,
): { readonly bytes: number; readonly adds: boolean } {
  let bytes = inTransaction ? TRANSACTION_BYTES : 0;
  let adds = false;
  let previous: TopicPartition | undefined;
  for (const item of items) {
    const { topic, partition, value } = item;
    const table = book.topics.get(topic);
    const isFirst = previous?.topic !== topic;
    const isNew = table?.has(partition) !== true;
    adds ||= isNew;
    if (inTransaction) bytes += pendingBytes(value) + (isFirst ? pendingTopicBytes(topic) : 0);
    else {
      if (isFirst && table === undefined) bytes += TABLE_BYTES + topicBytes(topic);
      if (isNew)
        bytes += ROW_BYTES + (isFirst || pageStart(previous?.partition ?? 0) !== pageStart(partition) ? PAGE_BYTES : 0);
      if (!fitsRow(value) || isOpen(book, topic, partition)) {
        const before = table?.objectBytesOf(partition) ?? 0;
        bytes += Math.max(0, objectBytes(value) - before) + (before === 0 ? MAP_ENTRY_BYTES : 0);
      }
    }
    previous = item;
  }
  return { bytes, adds };
}

export function committed(book: OffsetBook, topic: string, partition: number): Committed | null {
  return book.topics.get(topic)?.get(partition) ?? null;
}

export function isOpen(book: OffsetBook, topic: string, partition: number): boolean {
  return book.pending?.unstable.get(topic)?.has(partition) === true;
}

export function isBlank(book: OffsetBook): boolean {
  return book.topics.size === 0 && book.pending === null;
}

export function putCommitted(book: OffsetBook, topic: string, partition: number, value: Committed): void {
  let table = book.topics.get(topic);
  book.bytes += table === undefined ? topicBytes(topic) : -table.bytes;
  if (table === undefined) book.topics.set(topic, (table = new OffsetTable()));
  table.set(partition, value, isOpen(book, topic, partition));
  book.bytes += table.bytes;
}

function put<Value>(topics: ByPartition<Value>, topic: string, partition: number, value: Value | null): void {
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
  const pending: PendingOffsets = (book.pending ??= { byProducer: new Map(), unstable: new Map() });
  let topics = pending.byProducer.get(producerId);
  if (topics === undefined) {
    pending.byProducer.set(producerId, (topics = new Map()));
    book.bytes += TRANSACTION_BYTES;
  }
  const before = topics.get(topic)?.get(partition);
  if (before === undefined) count(pending, topic, partition, 1);
  book.bytes += pendingBytes(value) - pendingBytes(before) + (topics.has(topic) ? 0 : pendingTopicBytes(topic));
  put(topics, topic, partition, value);
}

function removeOpen(book: OffsetBook, producerId: bigint, topic: string, partition: number): void {
  const { pending } = book;
  const topics = pending?.byProducer.get(producerId);
  const value = topics?.get(topic)?.get(partition);
  if (pending === null || topics === undefined || value === undefined) return;
  count(pending, topic, partition, -1);
  put(topics, topic, partition, null);
  book.bytes -= pendingBytes(value) + (topics.has(topic) ? 0 : pendingTopicBytes(topic));
  if (topics.size > 0) return;
  book.bytes -= TRANSACTION_BYTES;
  pending.byProducer.delete(producerId);
  if (pending.byProducer.size === 0) book.pending = null;
}

function count({ unstable }: PendingOffsets, topic: string, partition: number, by: 1 | -1): void {
  const transactions = (unstable.get(topic)?.get(partition) ?? 0) + by;
  put(unstable, topic, partition, transactions === 0 ? null : transactions);
}

/** A tombstone removes the offset, and those of open transactions for the same partition. */
export function forget(book: OffsetBook, topic: string, partition: number): void {
  const table = book.topics.get(topic);
  if (table !== undefined) {
    book.bytes -= table.bytes;
    table.delete(partition);
    book.bytes += table.size === 0 ? -topicBytes(topic) : table.bytes;
    if (table.size === 0) book.topics.delete(topic);
  }
  if (!isOpen(book, topic, partition)) return;
  for (const producerId of book.pending?.byProducer.keys() ?? []) removeOpen(book, producerId, topic, partition);
}

/** Applies a transaction marker. Commits are ordered by their records, so a later non-transactional commit wins. */
export function endTransaction(book: OffsetBook, producerId: bigint, result: "commit" | "abort"): void {
  for (const [topic, partitions] of book.pending?.byProducer.get(producerId) ?? []) {
    for (const [partition, value] of partitions) {
      removeOpen(book, producerId, topic, partition);
      if (result === "abort") continue;
      const current = committed(book, topic, partition);
      if (current === null || current.at < value.at) putCommitted(book, topic, partition, value);
    }
  }
}

/** Offsets may change during the iteration. Each value is current when it is yielded. */
export function* eachOffset(book: OffsetBook): Generator<TopicPartition & { readonly value: Committed }> {
  for (const [topic, table] of book.topics)
    for (const partition of table.keys()) {
      const value = table.get(partition);
      if (value !== undefined) yield { topic, partition, value };
    }
}

export function committedCount(book: OffsetBook): number {
  let offsets = 0;
  for (const { size } of book.topics.values()) offsets += size;
  return offsets;
}

/** Is there an offset, committed or in an open transaction? */
export function isKnown(book: OffsetBook, topic: string, partition: number): boolean {
  return committed(book, topic, partition) !== null || isOpen(book, topic, partition);
}

/** Returns the topic's partitions that have a committed or pending transactional offset. */
export function partitionsOf(book: OffsetBook, topic: string): Iterable<number> {
  const [committedTo, unstable] = [book.topics.get(topic), book.pending?.unstable.get(topic)];
  if (committedTo === undefined || unstable === undefined) return (committedTo ?? unstable ?? NONE).keys();
  return new Set([...committedTo.keys(), ...unstable.keys()]);
}

export function topicsOf({ topics, pending }: OffsetBook): Iterable<string> {
  return pending === null ? topics.keys() : new Set([...topics.keys(), ...pending.unstable.keys()]);
}

export function* eachKnown(book: OffsetBook): Generator<TopicPartition> {
  for (const topic of topicsOf(book)) for (const partition of partitionsOf(book, topic)) yield { topic, partition };
}
