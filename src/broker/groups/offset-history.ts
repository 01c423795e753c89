/**
 * Tracks how far a group's committed offsets advanced during the last hour. Combined with the topics' traffic and the
 * current lag, this gives the lag at an earlier time.
 */
import { CounterHistory, SPANS } from "../../platform/base/counter-history.js";
import type { MemoryShare } from "../../platform/world/memory-budget.js";
import { committed, type Committed, type OffsetBook, type TopicPartition } from "./offsets.js";

export interface Progress {
  /** The wall-clock time since which all commits have been counted. */
  sinceMs: number;
  /**
   * A time series of offset changes, summed over all partitions and negative after a reset. Null until an offset
   * changes.
   */
  moved: CounterHistory | null;
  /** Wall time at which an offset last moved. */
  movedMs?: number;
}

/** The size of a full time series. */
const MOVEMENT_BYTES = 2_400;

/** Allocates a shard's time series from the "group-progress" memory budget. If it is exhausted, a group gets none. */
export class OffsetHistory {
  #count = 0;

  constructor(private readonly share: MemoryShare | null = null) {}

  create(): CounterHistory | null {
    if (this.share !== null && this.share.freeBytes < MOVEMENT_BYTES) return null;
    this.#add(1);
    return new CounterHistory(1);
  }

  /** Frees a group's time series if no offset changed in the hour before `wallMs`. */
  release({ progress }: Committing, wallMs = Infinity): void {
    if (progress?.moved == null || wallMs - (progress.movedMs ?? 0) <= SPANS["1h"].stepMs * SPANS["1h"].steps) return;
    progress.moved = null;
    this.#add(-1);
  }

  close(): void {
    this.#add(-this.#count);
  }

  #add(count: number): void {
    this.#count += count;
    this.share?.add(count * MOVEMENT_BYTES);
  }
}

interface Tracking {
  /** Wall time from which this broker coordinates the group. */
  readonly loadedMs: number;
  readonly movements: OffsetHistory;
}

interface Committing {
  readonly book: OffsetBook;
  progress?: Progress | undefined;
}

/** Records the progress of a commit. Must be called before the offset takes effect. */
export function noteCommit(
  group: Committing,
  of: TopicPartition,
  value: Committed,
  { loadedMs, movements }: Tracking,
): void {
  const { book } = group;
  const progress = (group.progress ??= { sinceMs: book.topics.size === 0 ? value.commitMs : loadedMs, moved: null });
  const before = committed(book, of.topic, of.partition);
  if (before === null) progress.sinceMs = value.commitMs; // a first commit lowers the lag by an amount unknown here
  if (before === null || before.at > value.at || before.offset === value.offset) return;
  if (before.offset < 0n || value.offset < 0n) return; // A negative value means "no offset".
  progress.moved ??= movements.create();
  if (progress.moved === null) {
    progress.sinceMs = value.commitMs;
    return;
  }
  progress.movedMs = value.commitMs;
  progress.moved.add(value.commitMs, 0, Number(value.offset - before.offset));
}

/** Records the progress of a committed transaction. Its offsets count at commit time, not when they were sent. */
export function noteTransaction(group: Committing, producerId: bigint, tracking: Tracking, commitMs: number): void {
  for (const [topic, partitions] of group.book.pending?.byProducer.get(producerId) ?? [])
    for (const [partition, value] of partitions)
      noteCommit(group, { topic, partition }, { ...value, commitMs }, tracking);
}
