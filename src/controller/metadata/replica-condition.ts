/**
 * What a replica's disk can do, as its broker has reported it. It is stored in place of the replica's directory id, as one of the ids that Kafka reserves (KIP-858): builds that
 * do not know these ids keep them and ignore them. A registration of the broker clears them.
 */
import { uuid, type NodeId, type Uuid } from "../../platform/base/ids.js";
import type { MetadataImage, PartitionImage } from "./image.js";

/** "full": it can be read, and has no room for records. "offline": its disk has failed. */
export type ReplicaCondition = "online" | "full" | "offline";

const OFFLINE = uuid("AAAAAAAAAAAAAAAAAAAAAQ"); // (0,1), Kafka's UNASSIGNED: never carry its directory ids over
const FULL = uuid("AAAAAAAAAAAAAAAAAAAAYw"); // the last reserved id

/**
 * An id with this prefix continues with a letter for the condition and the last 62 bits of a directory id. It records
 * that the directory disappeared from the broker's registration while this replica was the only eligible one.
 */
const AWAITING = "AAAAAAAAAA";
const LETTERS = { online: "N", full: "F", offline: "O" } as const;
const tailOf = (directory: Uuid): string => directory.slice(AWAITING.length + 1);

type Row = Pick<PartitionImage, "replicas" | "directories">;

const slotOf = ({ replicas, directories }: Row, id: NodeId): Uuid | undefined => directories[replicas.indexOf(id)];
const withSlot = (row: Row, id: NodeId, slot: Uuid): readonly Uuid[] =>
  row.directories.map((old, i) => (row.replicas[i] === id ? slot : old));

/** The condition in an id that awaits a directory; null for any other id. */
function awaitingCondition(slot: Uuid | undefined): ReplicaCondition | null {
  if (slot?.startsWith(AWAITING) !== true) return null;
  const letter = slot[AWAITING.length];
  if (letter === LETTERS.online) return "online";
  return letter === LETTERS.full ? "full" : letter === LETTERS.offline ? "offline" : null;
}

export function conditionOf(row: Row, id: NodeId): ReplicaCondition {
  const slot = slotOf(row, id);
  return slot === OFFLINE ? "offline" : slot === FULL ? "full" : (awaitingCondition(slot) ?? "online");
}

export function isConditionId(directory: Uuid): boolean {
  return directory === OFFLINE || directory === FULL || awaitingCondition(directory) !== null;
}

/** The row's directories with this replica's condition. @param own a directory of its broker, which stands for "online" */
export function withCondition(row: Row, id: NodeId, condition: ReplicaCondition, own: Uuid): readonly Uuid[] {
  if (conditionOf(row, id) === condition) return row.directories;
  const awaited = awaitedDirectory(row, id);
  if (awaited !== null) return withAwaited(row, id, condition, awaited);
  return withSlot(row, id, condition === "offline" ? OFFLINE : condition === "full" ? FULL : own);
}

/** An id that ends like the directory that `withAwaited` has recorded; null if there is none. */
export function awaitedDirectory(row: Row, id: NodeId): Uuid | null {
  const slot = slotOf(row, id);
  return slot !== undefined && awaitingCondition(slot) !== null ? slot : null;
}

export function withAwaited(row: Row, id: NodeId, condition: ReplicaCondition, directory: Uuid): readonly Uuid[] {
  return withSlot(row, id, uuid(`${AWAITING}${LETTERS[condition]}${tailOf(directory)}`));
}

/**
 * Whether this was the last eligible replica, and its broker runs without a directory that it had then. Any log that
 * it has now may be an older copy from another disk.
 */
export function lacksAwaitedDirectory(image: MetadataImage, p: PartitionImage, id: NodeId): boolean {
  const awaited = p.lastKnownElr.includes(id) ? awaitedDirectory(p, id) : null;
  return awaited !== null && image.broker(id)?.directories.some((one) => tailOf(one) === tailOf(awaited)) !== true;
}
