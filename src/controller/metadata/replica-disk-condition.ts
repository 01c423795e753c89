/**
 * The disk condition that a broker has reported for a replica. It is stored in place of the replica's directory id,
 * using ids that Kafka reserves (KIP-858), which older builds preserve and ignore. A registration clears the condition,
 * with the exceptions in decide/directory-change.ts.
 */
import { uuid, uuidFromBytes, uuidToBytes, type NodeId, type Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataImage, PartitionImage } from "./image-interfaces.js";

/**
 * "slow": its fsyncs take much longer than those of the other replicas. "full": it can be read, but has no disk
 * space for records. "offline": its disk has failed.
 */
export type ReplicaCondition = "online" | "slow" | "full" | "offline";

// (0,1) is UNASSIGNED in Kafka, so Kafka's directory ids must never be imported.
const OFFLINE = uuid("AAAAAAAAAAAAAAAAAAAAAQ");
const FULL = uuid("AAAAAAAAAAAAAAAAAAAAYw"); // the last reserved id
const SLOW = uuid("AAAAAAAAAAAAAAAAAAAAYg");
const WITHHELD = uuid("AAAAAAAAAAAAAAAAAAAAYQ");
const CONDITION_IDS = { offline: OFFLINE, full: FULL, slow: SLOW } as const;

/**
 * An id with this prefix continues with a letter for the condition and the last 62 bits of a `digestOf`. It records
 * which directories the broker had before one disappeared while this replica was eligible. The mark remains until the
 * broker confirms that it has the log, or the replica rejoins the ISR.
 */
const AWAITING = "AAAAAAAAAA";
// Older builds would overlook a mark with another letter, so a replica that awaits a directory is never "slow".
const LETTERS = { online: "N", slow: "N", full: "F", offline: "O" } as const;
const tailOf = (directory: Uuid): string => directory.slice(AWAITING.length + 1);

type Row = Pick<PartitionImage, "replicas" | "directories">;

const slotOf = ({ replicas, directories }: Row, id: NodeId): Uuid | undefined => directories[replicas.indexOf(id)];
const withSlot = (row: Row, id: NodeId, slot: Uuid): readonly Uuid[] =>
  row.directories.map((old, i) => (row.replicas[i] === id ? slot : old));

/** Returns the condition encoded in an id with the `AWAITING` prefix, or null for any other id. */
function awaitingCondition(slot: Uuid | undefined): ReplicaCondition | null {
  if (slot?.startsWith(AWAITING) !== true) return null;
  const letter = slot[AWAITING.length];
  if (letter === LETTERS.online) return "online";
  return letter === LETTERS.full ? "full" : letter === LETTERS.offline ? "offline" : null;
}

export function conditionOf(row: Row, id: NodeId): ReplicaCondition {
  const slot = slotOf(row, id);
  if (slot === SLOW) return "slow";
  if (slot === WITHHELD) return "offline";
  return slot === OFFLINE ? "offline" : slot === FULL ? "full" : (awaitingCondition(slot) ?? "online");
}

/** Whether the replica is offline only until the operator restores a copy, so that a log comparison waits for it. */
export function isWithheld(row: Row, id: NodeId): boolean {
  return slotOf(row, id) === WITHHELD;
}

/** Replaces the mark of an awaited directory, as a registration would: a withheld replica is never eligible. */
export function withWithheld(row: Row, id: NodeId): readonly Uuid[] {
  return isWithheld(row, id) ? row.directories : withSlot(row, id, WITHHELD);
}

export function slowReplicas(row: Row): readonly NodeId[] {
  return row.replicas.filter((_, i) => row.directories[i] === SLOW);
}

export function isConditionId(directory: Uuid): boolean {
  return [OFFLINE, FULL, SLOW, WITHHELD].includes(directory) || awaitingCondition(directory) !== null;
}

/**
 * Returns the directory ids with this replica's condition set.
 * @param own one of the broker's real directory ids, which represents "online"
 */
export function withCondition(row: Row, id: NodeId, condition: ReplicaCondition, own: Uuid): readonly Uuid[] {
  if (conditionOf(row, id) === condition && !isWithheld(row, id)) return row.directories;
  const awaited = awaitedDigest(row, id);
  if (awaited !== null) return withAwaited(row, id, condition, awaited);
  return withSlot(row, id, condition === "online" ? own : CONDITION_IDS[condition]);
}

/** Returns the id in which `withAwaited` stored the digest of the replica's former directories, or null. */
export function awaitedDigest(row: Row, id: NodeId): Uuid | null {
  const slot = slotOf(row, id);
  return slot !== undefined && awaitingCondition(slot) !== null ? slot : null;
}

export function withAwaited(row: Row, id: NodeId, condition: ReplicaCondition, digest: Uuid): readonly Uuid[] {
  return withSlot(row, id, uuid(`${AWAITING}${LETTERS[condition]}${tailOf(digest)}`));
}

/** @param own as in `withCondition` */
export function withoutAwaited(row: Row, id: NodeId, own: Uuid): readonly Uuid[] {
  if (awaitedDigest(row, id) === null) return row.directories;
  return withCondition({ replicas: row.replicas, directories: withSlot(row, id, own) }, id, conditionOf(row, id), own);
}

/** Identifies a set of directories. Their ids are random, so their XOR is unique enough. */
export function digestOf(directories: readonly Uuid[]): Uuid {
  const digest = new Uint8Array(16);
  for (const id of directories) uuidToBytes(id).forEach((byte, i) => (digest[i] = (digest[i] ?? 0) ^ byte));
  return uuidFromBytes(digest);
}

/**
 * Whether the replica's complete log may be in a directory that its broker no longer has.
 *
 * @param found the directory in which the broker has found a log for it, if any
 */
export function mayLackLog(image: MetadataImage, p: PartitionImage, id: NodeId, found: Uuid | null = null): boolean {
  const digest = awaitedDigest(p, id);
  if (digest === null) return false;
  const { directories = [], formerDirectories = [] } = image.broker(id) ?? {};
  const awaited = [directories, ...formerDirectories].find((set) => tailOf(digestOf(set)) === tailOf(digest));
  if (awaited === undefined) return true;
  return !(found !== null && awaited.includes(found)) && !awaited.every((one) => directories.includes(one));
}

/** Whether this was the last eligible replica, and any log that it has now may be an older copy from another disk. */
export function lacksAwaitedDirectory(
  image: MetadataImage,
  p: PartitionImage,
  id: NodeId,
  found: Uuid | null = null,
): boolean {
  return p.lastKnownElr.includes(id) && mayLackLog(image, p, id, found);
}
