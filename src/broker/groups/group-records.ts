/**
 * The records of `__consumer_offsets`: committed offsets, and classic groups. They are written as by Kafka 4.3: offsets
 * as value version 4 (1 where an old client sets an expiry), groups as version 3. Every older version is read. Layouts
 * are declared in protocol/internal/; offsets are parsed by hand, in offset-record-parser.ts.
 */
import { NO_UUID } from "../../platform/base/branded-id-types.js";
import { GroupMetadataKey, GroupMetadataValue } from "../../protocol/wire/internal/classic-group-records.js";
import { OffsetCommitKey, OffsetCommitValue } from "../../protocol/wire/internal/offset-commit-records.js";
import {
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
  GROUP_METADATA_KEY,
  OFFSET_COMMIT_KEY,
  prefixOf,
} from "../../protocol/wire/internal/version-prefix.js";
import type { CoordinatorRecord } from "../shards/coordinator-shard.js";
import { NO_RECORD, type StoredGroup } from "./classic/group.js";
import type { KeyedChange } from "./server-assigned/group-type-interface.js";
import { MODERN_KIND_NAMES, MODERN_KINDS, type ModernKindName } from "./server-assigned/group-type-registry.js";
import { OFFSET_VERSION_WITH_EXPIRY } from "./offset-record-parser.js";
import type { Committed } from "./offsets.js";
import { ownCopy } from "./sized-map.js";

export type OffsetValue = Omit<Committed, "at">;

export type GroupRecord =
  | { readonly kind: "group"; readonly group: string; readonly value: StoredGroup | null }
  | { readonly kind: ModernKindName; readonly group: string; readonly value: KeyedChange }
  /** An unknown record type from a newer Kafka version. */
  | { readonly kind: "other"; readonly type: number };

const OFFSET_VERSION = 4;
const GROUP_VERSION = 3;

/** Keeps no reference to the buffers. @throws ProtocolError if the record is malformed */
export function decodeGroupRecord(key: Uint8Array, value: Uint8Array | null): GroupRecord {
  const type = prefixOf(key);
  if (type === GROUP_METADATA_KEY)
    return { kind: "group", group: decodeKey(GroupMetadataKey, key).group, value: value && decodeGroup(value) };
  for (const kind of MODERN_KIND_NAMES) {
    const read = MODERN_KINDS[kind].changeOf(type, key, value);
    if (read !== null) return { kind, group: read.group, value: read.change };
  }
  return { kind: "other", type };
}

export function offsetRecord(
  group: string,
  topic: string,
  partition: number,
  value: OffsetValue | null,
): CoordinatorRecord {
  return {
    key: encodeKey(OffsetCommitKey, OFFSET_COMMIT_KEY, { group, topic, partition }),
    value: value === null ? null : encodeOffset(value),
  };
}

export function groupRecord(group: string, value: StoredGroup | null): CoordinatorRecord {
  return {
    key: encodeKey(GroupMetadataKey, GROUP_METADATA_KEY, { group }),
    value:
      value &&
      encodeVersioned(GroupMetadataValue, GROUP_VERSION, {
        ...value,
        currentStateTimestamp: BigInt(value.currentStateTimestamp),
        members: [...value.members.values()],
      }),
  };
}

function encodeOffset({ offset, leaderEpoch, metadata, commitMs, expireMs, topicId }: OffsetValue): Uint8Array {
  const value = {
    offset,
    leaderEpoch,
    metadata,
    commitTimestamp: BigInt(commitMs),
    expireTimestamp: BigInt(expireMs),
    topicId: topicId ?? NO_UUID,
  };
  return encodeVersioned(OffsetCommitValue, expireMs >= 0 ? OFFSET_VERSION_WITH_EXPIRY : OFFSET_VERSION, value);
}

function decodeGroup(bytes: Uint8Array): StoredGroup {
  const value = decodeVersioned(GroupMetadataValue, bytes, "read-last");
  const members = value.members.map((one) => ({
    ...one,
    subscription: ownCopy(one.subscription), // copies, since the buffer is reused
    assignment: ownCopy(one.assignment),
  }));
  return {
    ...value,
    currentStateTimestamp: Number(value.currentStateTimestamp),
    members: members.length === 0 ? NO_RECORD.members : new Map(members.map((one) => [one.memberId, one])),
  };
}
