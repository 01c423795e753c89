/**
 * All groups of one partition of `__consumer_offsets`. This class handles offsets, and delegates membership to the
 * driver for each group type. Everything is synchronous, so a group's requests are handled one at a time, in order.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { DeadlineHeap } from "../shards/deadline-heap.js";
import type {
  CoordinatorLog,
  CoordinatorShard,
  StoredRecord,
  WritingTransaction,
} from "../shards/coordinator-shard.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import { ClassicGroups, isClassic } from "./classic/classic-groups.js";
import {
  joinError,
  newGroup,
  syncError,
  type GroupLimits,
  type JoinResponse,
  type SyncResponse,
} from "./classic/group.js";
import type { JoinRequest } from "./classic/join.js";
import { groupError, type SyncRequest } from "./classic/sync.js";
import { ConsumerGroups, isConsumer } from "./consumer/consumer-groups.js";
import { emptyClassic } from "./consumer/migration.js";
import { DeletedTopicCleanup } from "./deleted-topic-cleanup.js";
import { expiredOffsets, type ExpiryOptions } from "./offset-expiration.js";
import {
  GroupStore,
  TOMBSTONE_STEPS,
  tombstonesMax,
  type CommitItem,
  type GroupEntry,
  type StoreParts,
} from "./group-store.js";
import { BrokerHistory } from "./history/group-history.js";
import { RebalanceRecorder, type Sender } from "./history/rebalance-recorder.js";
import {
  checkCommit,
  checkOffsetDelete,
  checkOffsetsDelete,
  checkTransactionalCommit,
  isAbandoned,
  isEmpty,
  isVacant,
  tombstonesOf,
} from "./any-group-type-helpers.js";
import { findLeaving, NO_MEMORY, type Caller, type MemberName } from "./member.js";
import type { DriverParts, ModernDriver } from "./server-assigned/group-driver-interface.js";
import { MODERN_KINDS, type ModernKindName } from "./server-assigned/group-type-registry.js";
import { GroupRecordWriter } from "./server-assigned/group-record-writer.js";
import { committedCount, eachKnown, eachOffset, growthOf, isKnown, type TopicPartition } from "./offsets.js";
import type { Postponement } from "./clock-skip-member-deadlines.js";
import { ShareGroups } from "./share/share-groups.js";
import { StreamsGroups } from "./streams/streams-groups.js";

export type ShardOptions = Pick<DriverParts, "image" | "settings"> & StoreParts;

export class GroupCoordinatorShard implements CoordinatorShard {
  readonly store: GroupStore;
  readonly classic: ClassicGroups;
  readonly consumer: ConsumerGroups;
  readonly share: ShareGroups;
  readonly streams: StreamsGroups;
  readonly watch: RebalanceRecorder;
  readonly deletedTopics: DeletedTopicCleanup;
  readonly #drivers: { readonly [name in ModernKindName]: ModernDriver };
  readonly #writer: GroupRecordWriter;
  readonly #deadlines: DeadlineHeap;

  constructor(
    readonly world: World,
    limits: GroupLimits,
    readonly options: ShardOptions,
    history = new BrokerHistory(),
  ) {
    this.store = new GroupStore(world, options);
    this.#deadlines = new DeadlineHeap(expiryOf(world).sessions, world);
    const watch = (this.watch = new RebalanceRecorder(world.clock, this.#deadlines.clock, this.store, history));
    this.classic = new ClassicGroups(world, this.store, this.#deadlines, limits, watch);
    this.#writer = new GroupRecordWriter(this.store);
    const parts = { ...options, world, store: this.store, writer: this.#writer, deadlines: this.#deadlines, watch };
    this.consumer = new ConsumerGroups(parts, this.classic);
    this.share = new ShareGroups(parts);
    this.streams = new StreamsGroups(parts);
    this.deletedTopics = new DeletedTopicCleanup(this.store, this.share);
    this.#drivers = { consumer: this.consumer, share: this.share, streams: this.streams };
  }

  // ---- Classic protocol requests, for classic and consumer groups

  join(groupId: string, request: Omit<JoinRequest, "waiter">, reply: (response: JoinResponse) => void): void {
    const sender = { memberId: request.memberId || request.newMemberId, reason: request.reason ?? null };
    this.watch.request(groupId, sender, () => this.#join(groupId, request, reply));
  }

  #join(groupId: string, request: Omit<JoinRequest, "waiter">, reply: (response: JoinResponse) => void): void {
    const entry = this.store.flushed(groupId);
    if (entry === null || entry.group.kind === "classic") return this.classic.join(groupId, request, reply);
    if (isConsumer(entry) && !isEmpty(entry.group)) return this.consumer.join(entry, request, reply);
    if (!isEmpty(entry.group) || !MODERN_KINDS[entry.group.kind].yieldsToClassic)
      return reply(joinError("INCONSISTENT_GROUP_PROTOCOL", request.memberId));
    if (this.#becomeClassic(entry)) return this.classic.join(groupId, request, reply);
    reply(joinError("COORDINATOR_NOT_AVAILABLE", request.memberId));
  }

  /** Converts an empty group to a classic group. @returns false if the log rejects the tombstones */
  #becomeClassic(entry: GroupEntry): boolean {
    const { group } = entry;
    if (this.#writer.append(entry, isVacant(group) ? [] : tombstonesOf(group)).rejection !== null) return false;
    entry.group = group.kind === "consumer" ? emptyClassic(group) : newGroup(group.id);
    return true;
  }

  sync(groupId: string, request: Omit<SyncRequest, "waiter">, reply: (response: SyncResponse) => void): void {
    const entry = this.store.flushed(groupId);
    this.watch.request(groupId, request, () => {
      if (entry !== null && isConsumer(entry)) this.consumer.sync(entry, request, reply);
      else if (entry === null || isClassic(entry)) this.classic.sync(groupId, request, reply);
      else reply(syncError("UNKNOWN_MEMBER_ID"));
    });
  }

  heartbeat(groupId: string, caller: Caller): ErrorName {
    const entry = this.store.flushed(groupId);
    return this.watch.request(groupId, caller, () =>
      entry !== null && isConsumer(entry)
        ? this.consumer.heartbeatClassic(entry, caller)
        : this.classic.heartbeat(groupId, caller),
    );
  }

  leave(groupId: string, member: MemberName & Sender): ErrorName {
    const entry = this.store.flushed(groupId);
    const found =
      entry !== null && "instances" in entry.group ? findLeaving<{ readonly id: string }>(entry.group, member) : null;
    return this.watch.request(groupId, found?.ok ? { ...member, memberId: found.member.id } : member, () =>
      entry !== null && isConsumer(entry)
        ? this.consumer.leaveClassic(entry, member)
        : this.classic.leave(groupId, member),
    );
  }

  // ---- offsets

  /** One reply for all items: they are committed together, or not at all. */
  commitOffsets(
    groupId: string,
    caller: Caller,
    { items, notFound }: { readonly items: readonly CommitItem[]; readonly notFound: ErrorName },
    reply: (error: ErrorName) => void,
  ): void {
    this.#commit(groupId, items, null, {
      caller,
      notFound: caller.generation >= 0 ? notFound : null, // No generation means a standalone consumer.
      check: ({ group }) =>
        group.kind === "classic"
          ? this.classic.checkCommit(groupId, caller)
          : checkCommit(group, caller, items, this.options.image()),
      reply,
    });
  }

  /** Commits offsets in a transaction. They take effect when the transaction commits. */
  commitInTransaction(
    groupId: string,
    caller: Caller,
    {
      items,
      transaction,
      notFound,
    }: {
      readonly items: readonly CommitItem[];
      readonly transaction: WritingTransaction;
      readonly notFound: ErrorName;
    },
    reply: (error: ErrorName) => void,
  ): void {
    this.#commit(groupId, items, transaction, {
      caller,
      notFound: caller.generation >= 0 ? notFound : null,
      check: (entry) => checkTransactionalCommit(entry.group, caller, items, this.options.image()),
      reply,
    });
  }

  #commit(
    groupId: string,
    items: readonly CommitItem[],
    transaction: WritingTransaction | null,
    on: {
      readonly caller: Caller;
      readonly notFound: ErrorName | null;
      readonly check: (entry: GroupEntry) => ErrorName;
      readonly reply: (error: ErrorName) => void;
    },
  ): void {
    this.deletedTopics.catchUp(groupId);
    const waiting = this.store.find(groupId);
    // Queued offsets may stay queued: no decision depends on them.
    if (waiting !== null && waiting.queuedGroup > 0) this.store.log.flush();
    let entry = this.store.find(groupId);
    if (entry === null) {
      if (on.notFound !== null) return on.reply(on.notFound);
      if (items.length === 0) return on.reply("NONE");
      entry = this.store.create(groupId);
    }
    const error = on.check(entry);
    if (error !== "NONE" || items.length === 0) {
      this.store.dropIfVacant(entry);
      return on.reply(error);
    }
    const { bytes, adds } = growthOf(entry.book, items, transaction !== null);
    if (!this.store.memory.admit(entry, bytes, on.caller.sender, !adds || !isEmpty(entry.group))) {
      this.store.dropIfVacant(entry);
      return on.reply(NO_MEMORY.error);
    }
    this.watch.commit(entry, on.caller.memberId, items);
    this.store.putOffsets(entry, items, transaction, (writeError) =>
      on.reply(writeError === null ? "NONE" : commitError(writeError)),
    );
  }

  /** Replies with one error code per item. The items without errors are deleted together. */
  deleteOffsets(
    groupId: string,
    items: readonly TopicPartition[],
    reply: (error: ErrorName, each: readonly ErrorName[]) => void,
  ): void {
    const entry = this.store.flushed(groupId);
    if (entry === null) return reply("GROUP_ID_NOT_FOUND", []);
    const { group, book } = entry;
    const error = checkOffsetsDelete(group);
    if (error !== "NONE") return reply(error, []);
    const each = items.map((item) => checkOffsetDelete(group, item.topic));
    const gone = items.filter((item, i) => each[i] === "NONE" && isKnown(book, item.topic, item.partition));
    this.store.writeTombstones(entry, gone, false, (writeError) =>
      writeError === null ? reply("NONE", each) : reply(groupError(writeError), []),
    );
  }

  // ---- groups

  /** A large group is deleted one batch at a time, each after the previous one is committed. */
  delete(groupId: string, reply: (error: ErrorName) => void): void {
    const entry = this.store.flushed(groupId);
    if (entry === null) return reply("GROUP_ID_NOT_FOUND");
    if (!isEmpty(entry.group)) return reply("NON_EMPTY_GROUP");
    const max = tombstonesMax(groupId);
    const gone: TopicPartition[] = [];
    for (const known of eachKnown(entry.book)) if (gone.push(known) === max) break;
    const isLast = gone.length < max;
    const { deleting } = this.store.memory;
    if (!isLast) deleting.add(entry);
    this.store.writeTombstones(entry, gone, isLast, (writeError) => {
      deleting.delete(entry);
      if (writeError !== null) reply(groupError(writeError));
      else if (isLast || this.store.flushed(groupId) !== entry) reply("NONE");
      else this.delete(groupId, reply);
    });
  }

  /** Deletes the expired offsets of a group, then the group if nothing is left. Yields the number of steps taken. */
  *expire(groupId: string, options: ExpiryOptions): Generator<number, void, void> {
    const entry = this.store.find(groupId);
    if (entry === null) return;
    const { book } = entry;
    this.store.movements.release(entry, options.wallMs);
    const offsets = eachOffset(book);
    while (this.store.flushed(groupId) === entry) {
      const { expired, checked, isDone } = expiredOffsets(entry, offsets, { ...options, max: tombstonesMax(groupId) });
      const isAll = isDone && book.pending === null && expired.length === committedCount(book);
      this.store.writeTombstones(entry, expired, isAll && isAbandoned(entry.group), () => undefined);
      yield 1 + checked + expired.length * TOMBSTONE_STEPS;
      if (isDone) return;
    }
  }

  forgetTopics(deleted: ReadonlyMap<Uuid, string>): void {
    this.deletedTopics.add(deleted);
  }

  postpone(postponement: Postponement): void {
    for (const entry of [...this.store.groups.values()]) {
      if (isClassic(entry)) this.classic.postpone(entry, postponement);
      else if (entry.group.kind !== "classic") this.#drivers[entry.group.kind].postpone(entry, postponement);
    }
  }

  inspect() {
    return {
      groups: this.store.groups.size,
      waiters: this.classic.waiters + this.#writer.waiters,
      deadlines: this.#deadlines.count,
      skipped: this.store.skipped,
    };
  }

  // ---- Loading and replaying the log

  replay(record: StoredRecord, producerId: bigint | null): void {
    this.store.replay(record, producerId);
  }

  replayMarker(producerId: bigint, result: "commit" | "abort"): void {
    this.store.replayMarker(producerId, result);
  }

  *prepare(log: CoordinatorLog): Iterable<number> {
    this.store.open(log);
    for (const entry of this.store.groups.values()) {
      if (isClassic(entry)) this.classic.onLoaded(entry);
      else if (entry.group.kind !== "classic") this.#drivers[entry.group.kind].onLoaded(entry);
      entry.grantedBytes = entry.heldBytes;
      yield 1 + 5 * entry.group.members.size;
    }
  }

  onLoaded(): void {
    this.deletedTopics.sweep();
  }

  onClosed(): void {
    this.#deadlines.close();
    this.classic.onClosed();
    this.#writer.close();
    this.store.close();
  }
}

/** Maps the error from appending offset records to the error for the client. */
function commitError(error: ErrorName): ErrorName {
  const clientError = groupError(error);
  return clientError === "UNKNOWN_SERVER_ERROR" ? "INVALID_COMMIT_OFFSET_SIZE" : clientError;
}
