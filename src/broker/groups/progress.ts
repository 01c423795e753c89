/** How far a group's committed offsets have moved over the last hour. With its topics' traffic and its lag now, that gives its lag at an earlier time. */
import { History } from "../../platform/base/history.js";
import { committed, type Committed, type OffsetBook, type TopicPartition } from "./offsets.js";

export interface Progress {
  /** Wall time from which every commit is counted. */
  readonly sinceMs: number;
  /** Offsets over all partitions; negative after a reset. Null until one has moved. */
  moved: History | null;
}

interface Committing {
  readonly book: OffsetBook;
  progress?: Progress;
}

/**
 * Called before the offset takes effect.
 * @param loadedMs wall time from which this broker coordinates the group
 */
export function noteCommit(group: Committing, of: TopicPartition, value: Committed, loadedMs: number): void {
  const { book } = group;
  const progress = (group.progress ??= { sinceMs: book.topics.size === 0 ? value.commitMs : loadedMs, moved: null });
  const before = committed(book, of.topic, of.partition);
  if (before === null || before.at > value.at || before.offset === value.offset) return;
  if (before.offset < 0n || value.offset < 0n) return; // stands for no offset
  (progress.moved ??= new History(1)).add(value.commitMs, 0, Number(value.offset - before.offset));
}

/** The same for the offsets of a transaction that commits. They count now, however long ago they were sent. */
export function noteTransaction(group: Committing, producerId: bigint, loadedMs: number, commitMs: number): void {
  for (const [topic, partitions] of group.book.open.get(producerId) ?? [])
    for (const [partition, value] of partitions)
      noteCommit(group, { topic, partition }, { ...value, commitMs }, loadedMs);
}
