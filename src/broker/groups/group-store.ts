/**
 * The persistent state of the groups in one partition of `__consumer_offsets`. A change takes effect when its records
 * are appended, never before.
 */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { ProtocolError } from "../../protocol/wire/message.js";
import { ShardMemory } from "../shards/coordinator-memory-accounting.js";
import { PendingReplies, type Reply } from "../shards/pending-replies.js";
import type {
  CoordinatorLog,
  CoordinatorRecord,
  CoordinatorWrite,
  StoredRecord,
  WritingTransaction,
} from "../shards/coordinator-shard.js";
import type { World } from "../../platform/world/world.js";
import { newGroup } from "./classic/group.js";
import * as classic from "./classic/stored-group.js";
import { GroupMemory, type Accounted } from "./group-memory.js";
import { decodeGroupRecord, offsetRecord, type OffsetValue } from "./group-records.js";
import type { GroupHistory } from "./history/group-history.js";
import { isVacant, tombstonesOf, type AnyGroup } from "./any-group-type-helpers.js";
import type { Written } from "./member.js";
import type { KeyedChange } from "./server-assigned/group-type-interface.js";
import { MODERN_KINDS, type ModernKindName } from "./server-assigned/group-type-registry.js";
import { OffsetRecords } from "./offset-record-parser.js";
import {
  committed,
  endTransaction,
  forget,
  isBlank,
  isOpen,
  newOffsetBook,
  putCommitted,
  putOpen,
  writtenAt,
  type Committed,
  type OffsetBook,
  type TopicPartition,
} from "./offsets.js";
import { OffsetHistory, noteCommit, noteTransaction, type Progress } from "./offset-history.js";

export interface GroupEntry extends Accounted {
  group: AnyGroup;
  readonly book: OffsetBook;
  queuedGroup: number; // queued writes, not yet appended, that change the group or delete offsets
  queuedOffsets: number;
  end: number; // The offset after the last group metadata record that this coordinator appended.
  history: GroupHistory | null; // Null until the first request from a member.
  topicDeletions: number; // The number of topic deletions applied to this group (deleted-topic-cleanup.ts).
  progress: Progress | undefined; // Undefined until the group's first commit on this coordinator.
}

export interface CommitItem extends TopicPartition {
  readonly value: OffsetValue;
}

/** Leaves space for the batch header below the default `max.message.bytes`. */
export const BATCH_MAX_BYTES = 1_000_000;
/** The size of a tombstone with the longest topic name, excluding the group id. */
const TOMBSTONE_MAX_BYTES = 400;
/** The cost of encoding, appending and applying a tombstone, in time-slicing steps. */
export const TOMBSTONE_STEPS = 8;

/** The maximum number of offset tombstones per write, leaving space in the batch for the group's own tombstones. */
export function tombstonesMax(groupId: string): number {
  return Math.floor((0.8 * BATCH_MAX_BYTES) / (TOMBSTONE_MAX_BYTES + Buffer.byteLength(groupId)));
}

export interface StoreParts {
  readonly memory?: ShardMemory;
  readonly movements?: OffsetHistory;
  /** Shards share the parser, since it has a cache. */
  readonly offsetRecords?: OffsetRecords;
}

export class GroupStore {
  readonly groups = new Map<string, GroupEntry>();
  /** The wall-clock time at which loading finished, or 0 while loading. */
  loadedMs = 0;
  /** The number of metadata changes that have deleted topics. */
  topicDeletions = 0;
  readonly memory: GroupMemory;
  readonly movements: OffsetHistory;
  readonly #offsetRecords: OffsetRecords;
  readonly #openIn = new Map<bigint, Set<string>>(); // groups with offsets in an open transaction, by producer id
  readonly #replies = new PendingReplies();
  #log: CoordinatorLog | null = null;
  #skipped = 0;

  constructor(
    readonly world: World,
    parts: StoreParts = {},
  ) {
    this.memory = new GroupMemory(parts.memory ?? new ShardMemory());
    this.movements = parts.movements ?? new OffsetHistory();
    this.#offsetRecords = parts.offsetRecords ?? new OffsetRecords();
  }

  // ---- Reads. They may see uncommitted records, so `CoordinatorRuntime.confirm` delays the response.

  find(groupId: string): GroupEntry | null {
    return this.groups.get(groupId) ?? null;
  }

  /** In the result, `open` means that an open transaction may still change the offset. */
  readOffset(
    groupId: string,
    topic: string,
    partition: number,
  ): { readonly value: Committed | null; readonly open: boolean } {
    const book = this.groups.get(groupId)?.book;
    if (book === undefined) return { value: null, open: false };
    return { value: committed(book, topic, partition), open: isOpen(book, topic, partition) };
  }

  /** The number of unreadable records that were skipped. */
  get skipped(): number {
    return this.#skipped;
  }

  // ---- Loading and replaying the log

  replay(record: StoredRecord, producerId: bigint | null): void {
    let read;
    try {
      read = this.#offsetRecords.read(record) ?? decodeGroupRecord(record.key, record.value);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#skipped++; // A client may have produced an invalid record, which must not prevent loading.
      return;
    }
    if (read.kind === "other") return;
    const entry = this.groups.get(read.group) ?? this.create(read.group);
    if (read.kind === "group") {
      if (entry.group.kind !== "classic" && read.value !== null) entry.group = newGroup(read.group);
      if (entry.group.kind === "classic") classic.replay(entry.group, read.value);
    } else if (read.kind !== "offset") {
      this.#replayChange(entry, read.kind, read.value);
      return this.dropIfVacant(entry);
    } else if (read.value === null) {
      forget(entry.book, read.topic, read.partition);
    } else {
      this.#putOffset(entry, producerId, read, read.value);
    }
    if (read.value === null) this.dropIfVacant(entry);
    else this.memory.update(entry);
  }

  /**
   * A group changes its type in one append that begins with tombstones for the old type. Tombstones that do not match
   * the current type are therefore stale.
   */
  #replayChange(entry: GroupEntry, name: ModernKindName, change: KeyedChange): void {
    const kind = MODERN_KINDS[name];
    if (entry.group.kind !== name) {
      if (change.value === null) return;
      entry.group = kind.create(entry.group.id);
    }
    kind.replay(entry.group, change);
    if (isVacant(entry.group)) entry.group = newGroup(entry.group.id);
  }

  #putOffset(entry: GroupEntry, producerId: bigint | null, of: TopicPartition, value: Committed): void {
    if (producerId === null) return putCommitted(entry.book, of.topic, of.partition, value);
    putOpen(entry.book, producerId, of.topic, of.partition, value);
    const open = this.#openIn.get(producerId);
    if (open === undefined) this.#openIn.set(producerId, new Set([entry.group.id]));
    else open.add(entry.group.id);
  }

  replayMarker(producerId: bigint, result: "commit" | "abort"): void {
    for (const groupId of this.#openIn.get(producerId) ?? []) {
      const entry = this.groups.get(groupId);
      if (entry === undefined) continue;
      if (result === "commit" && this.isOpen) noteTransaction(entry, producerId, this, this.world.clock.wallMs());
      endTransaction(entry.book, producerId, result);
      this.dropIfVacant(entry);
    }
    this.#openIn.delete(producerId);
  }

  open(log: CoordinatorLog): void {
    this.#log = log;
    this.loadedMs = this.world.clock.wallMs();
    if (this.#skipped === 0) return;
    this.world.logger.warn({ records: this.#skipped }, "skipped unreadable records of the offsets topic");
  }

  close(): void {
    this.#replies.close();
    this.movements.close();
  }

  // ---- changes

  /** Is the log loaded? */
  get isOpen(): boolean {
    return this.#log !== null;
  }

  get log(): CoordinatorLog {
    assert(this.#log !== null, "a partition is used once it is loaded");
    return this.#log;
  }

  create(groupId: string): GroupEntry {
    const entry: GroupEntry = {
      group: newGroup(groupId), // A group accepts offset commits before its first member joins.
      book: newOffsetBook(),
      queuedGroup: 0,
      queuedOffsets: 0,
      end: 0,
      history: null,
      progress: undefined,
      topicDeletions: this.isOpen ? this.topicDeletions : 0,
      heldBytes: 0,
      grantedBytes: 0,
    };
    this.groups.set(groupId, entry);
    return entry;
  }

  /** Appends any queued writes of the group and then returns it, so that decisions are based on the log's contents. */
  flushed(groupId: string): GroupEntry | null {
    const entry = this.groups.get(groupId);
    if (entry === undefined) return null;
    if (entry.queuedGroup + entry.queuedOffsets === 0) return entry;
    this.log.flush();
    return this.groups.get(groupId) ?? null;
  }

  /** Must be called after each event. Removes the group if it has no state, and otherwise updates its memory usage. */
  dropIfVacant(entry: GroupEntry): void {
    if (isVacant(entry.group) && isBlank(entry.book) && entry.queuedGroup + entry.queuedOffsets === 0)
      this.#drop(entry);
    else if (this.groups.get(entry.group.id) === entry) this.memory.update(entry);
  }

  #drop(entry: GroupEntry): void {
    if (this.groups.get(entry.group.id) !== entry) return;
    this.groups.delete(entry.group.id);
    this.memory.release(entry);
    this.movements.release(entry);
  }

  /** Appends group metadata records. The caller applies the changes once they are appended. */
  writeGroup(entry: GroupEntry, records: readonly CoordinatorRecord[], on: (written: Written) => void): void {
    const { length } = records;
    this.#write(entry, "queuedGroup", { records }, (written) => {
      if (written.outcome === "appended") entry.end = written.base + length;
      on(written);
    });
  }

  /**
   * Commits offsets, all or none. `reply` is called once: with null when they are committed, else with the error.
   * @param transaction null outside a transaction
   */
  putOffsets(
    entry: GroupEntry,
    items: readonly CommitItem[],
    transaction: WritingTransaction | null,
    reply: Reply,
  ): void {
    // Every key repeats the group id, so the records can be thousands of times as large as the request.
    if (items.length * entry.group.id.length > BATCH_MAX_BYTES) {
      this.dropIfVacant(entry);
      return reply("MESSAGE_TOO_LARGE");
    }
    const records = items.map((item) => offsetRecord(entry.group.id, item.topic, item.partition, item.value));
    const producerId = transaction?.producerId ?? null;
    const apply = (base: number) =>
      items.forEach((item, i) => {
        const value = writtenAt(base + i, item.value);
        if (producerId === null) noteCommit(entry, item, value, this);
        this.#putOffset(entry, producerId, item, value);
      });
    this.#write(entry, "queuedOffsets", { records, transaction }, this.#once(entry, apply, reply));
  }

  /** Deletes offsets, and the group too if `whole`; in several writes if there are many. */
  writeTombstones(entry: GroupEntry, gone: readonly TopicPartition[], whole: boolean, reply: Reply): void {
    const { id } = entry.group;
    if (gone.length === 0 && !whole) return reply(null);
    let first: ErrorName | null = null;
    const max = tombstonesMax(id);
    for (let from = 0; ; from += max) {
      const some = gone.slice(from, from + max);
      const last = from + max >= gone.length;
      const records = some.map((item) => offsetRecord(id, item.topic, item.partition, null));
      if (last && whole) records.push(...tombstonesOf(entry.group));
      const apply = () => {
        for (const item of some) forget(entry.book, item.topic, item.partition);
        if (last && whole) this.#drop(entry);
      };
      const replyLast = (writeError: ErrorName | null) => {
        first ??= writeError;
        if (last) reply(first);
      };
      this.#write(entry, "queuedGroup", { records }, this.#once(entry, apply, replyLast));
      if (last) return;
    }
  }

  #write(
    entry: GroupEntry,
    queue: "queuedGroup" | "queuedOffsets",
    write: Pick<CoordinatorWrite, "records" | "transaction">,
    on: (written: Written) => void,
  ): void {
    const leaveQueue = (written: Written) => {
      entry[queue]--;
      on(written);
    };
    entry[queue]++;
    this.log.write({
      ...write,
      rejected: (error) => leaveQueue({ outcome: "refused", error }),
      appended: (base) => leaveQueue({ outcome: "appended", base }),
      late: () => on({ outcome: "late" }),
      committed: () => on({ outcome: "committed" }),
    });
  }

  /**
   * Applies records when they are appended, and replies once: with null when they are committed, else with the error.
   */
  #once(entry: GroupEntry, apply: (base: number) => void, reply: Reply): (written: Written) => void {
    let waiting: { readonly apply: typeof apply; readonly reply: Reply } | null = {
      apply,
      reply: this.#replies.add(reply),
    };
    return (written) => {
      if (written.outcome === "appended") waiting?.apply(written.base);
      else if (written.outcome === "refused") waiting?.reply(written.error);
      else waiting?.reply(written.outcome === "late" ? "REQUEST_TIMED_OUT" : null);
      if (written.outcome === "late") waiting = null; // a stalled log must not retain the request
      this.dropIfVacant(entry);
    };
  }
}
