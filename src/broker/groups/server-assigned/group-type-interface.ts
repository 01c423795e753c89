/**
 * The entry point of `modern/`, Kafka's term for groups whose coordinator computes the assignment. Their state is a set
 * of values, and each record sets or deletes one. A group type has its own directory, and implements two interfaces:
 *
 * - `ModernKind`: its records and offset rules. Register it in server-assigned/group-type-registry.ts.
 * - `ModernDriver`: its timers and requests for one partition. Construct it in ../group-coordinator-shard.ts.
 *
 * The state machine collects its changes in `Changes` (undoable-changes.ts), and the driver appends them with
 * `GroupRecordWriter` (group-record-writer.ts).
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import type { Caller } from "../member.js";
import type { Committed, TopicPartition } from "../offsets.js";

/** The content of one record. `of` and `id` form the key, and a null `value` is a tombstone. */
export interface KeyedChange {
  readonly of: string;
  readonly id?: string;
  readonly value: unknown;
}

export interface ModernKind<Group, Change extends KeyedChange> {
  /** The protocol type that ListGroups reports. */
  readonly protocolType: string;
  /** Whether an empty group becomes a classic group, keeping its offsets, when a classic member joins. */
  readonly yieldsToClassic: boolean;
  /** Null for a kind that commits no offsets. Its groups never expire. */
  readonly offsets: OffsetRules<Group> | null;

  create(groupId: string): Group;
  /** Whether the group has no records. */
  isBlank(group: Group): boolean;
  /** Heap bytes of the group, in constant time. */
  bytesOf(group: Group): number;
  /** Returns the group's state, as Kafka names it. */
  stateOf(group: Group): string;

  /** Applies a change. Nothing else may modify persistent state. @returns the inverse change */
  replay(group: Group, change: Change): Change;
  recordOf(groupId: string, change: Change): CoordinatorRecord;
  /** Null for a key of another kind. Keeps no reference to the buffers. @throws ProtocolError */
  changeOf(
    type: number,
    key: Uint8Array,
    value: Uint8Array | null,
  ): { readonly group: string; readonly change: Change } | null;
  /** The changes that delete the group. */
  removalOf(group: Group): readonly Change[];
}

type Topics = Pick<MetadataImage, "topic">;

export interface OffsetRules<Group> {
  checkCommit(group: Group, caller: Caller, items: readonly TopicPartition[], topics: Topics): ErrorName;
  checkTransactionalCommit(group: Group, caller: Caller, items: readonly TopicPartition[], topics: Topics): ErrorName;
  /** @param memberId null, with epoch -1, if the client is not a member */
  checkFetch(group: Group, memberId: string | null, epoch: number): ErrorName;
  checkOffsetDelete(group: Group, topic: string): ErrorName;
  /**
   * Returns a function that gives the start of an offset's retention period. Null means that the offsets are in use.
   */
  expiryBase(group: Group): ((topic: string, value: Committed) => number | null) | null;
}
