/**
 * The door of `modern/`, Kafka's word for groups whose coordinator computes the assignment. Their state is a set of values, and each record sets or deletes one. A kind
 * plugs in from its own folder:
 *
 *   a `ModernKind`     its records, and its rules for offsets        listed in kinds.ts here
 *   a `ModernDriver`   its timers and requests, for one partition    made in ../group-shard.ts
 *
 * Rules collect what they decide in `Changes` (changes.ts), and the driver has `GroupWriter` (writer.ts) append it.
 */
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { CoordinatorRecord } from "../../shards/shard.js";
import type { Caller } from "../member.js";
import type { Committed, TopicPartition } from "../offsets.js";

/** The content of one record: `of` and `id` name a value of the group, which null deletes. */
export interface KeyedChange {
  readonly of: string;
  readonly id?: string;
  readonly value: unknown;
}

export interface ModernKind<Group, Change extends KeyedChange> {
  /** In ListGroups. */
  readonly protocolType: string;
  /** Does a classic member that joins take over an empty group of this kind, with its offsets? */
  readonly yieldsToClassic: boolean;
  /** Null for a kind that commits no offsets. Its groups never expire. */
  readonly offsets: OffsetRules<Group> | null;

  create(groupId: string): Group;
  /** There are no records of it. */
  isBlank(group: Group): boolean;
  /** Heap bytes of the group, in constant time. */
  bytesOf(group: Group): number;
  /** By Kafka's names. */
  stateOf(group: Group): string;

  /** The only way in which a group changes. @returns the change that undoes it */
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
  /** @param memberId null, with epoch -1, from a client that is no member */
  checkFetch(group: Group, memberId: string | null, epoch: number): ErrorName;
  checkOffsetDelete(group: Group, topic: string): ErrorName;
  /** From when an offset's retention counts; null while it is in use. */
  expiryBase(group: Group): ((topic: string, value: Committed) => number | null) | null;
}
