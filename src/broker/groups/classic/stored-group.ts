/** Converts a classic group to and from its persistent form. */
import { heapBytes, MAP_BYTES } from "../sized-map.js";
import {
  NO_BYTES,
  NO_RECORD,
  newMember,
  type Generation,
  type Member,
  type StoredGroup,
  type StoredMember,
} from "./group.js";
import { metadataOf } from "./protocol-selection.js";

/**
 * Applies a group metadata record, both after appending it and while loading the partition. Nothing else may change
 * `stored`.
 * @param value null for a tombstone
 */
export function replay(
  group: { stored: StoredGroup; storedBytes: number; current: Generation },
  value: StoredGroup | null,
): void {
  group.stored = value ?? NO_RECORD;
  group.storedBytes = value === null ? 0 : storedBytes(value);
  group.current = group.stored;
}

/** Groups without members share one empty map. */
export function storedBytes(value: StoredGroup): number {
  return heapBytes(value) - (value.members.size === 0 ? MAP_BYTES : 0);
}

/** Builds the record value for a generation. Members without an assignment get an empty one. */
export function toStored(
  generation: Generation,
  members: ReadonlyMap<string, Member>,
  assignmentOf: (memberId: string) => Uint8Array | undefined,
): StoredGroup {
  const stored = new Map<string, StoredMember>();
  for (const { id, instanceId, profile } of members.values())
    stored.set(id, {
      memberId: id,
      groupInstanceId: instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      rebalanceTimeout: profile.rebalanceTimeoutMs,
      sessionTimeout: profile.sessionTimeoutMs,
      subscription: metadataOf(profile, generation.protocol),
      assignment: assignmentOf(id) ?? NO_BYTES,
    });
  return { ...generation, members: stored };
}

/** Restores the members from a record, which contains only the elected protocol of each member. */
export function membersFrom({ protocol, members }: StoredGroup): readonly Member[] {
  return Array.from(members.values(), (one) =>
    newMember(one.memberId, {
      instanceId: one.groupInstanceId,
      clientId: one.clientId,
      clientHost: one.clientHost,
      sessionTimeoutMs: one.sessionTimeout,
      rebalanceTimeoutMs: one.rebalanceTimeout < 0 ? one.sessionTimeout : one.rebalanceTimeout,
      protocols: [{ name: protocol ?? "", metadata: one.subscription }],
    }),
  );
}
