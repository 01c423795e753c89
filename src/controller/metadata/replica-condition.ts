/**
 * What a replica's disk can do, as its broker has reported it. It is stored in place of the replica's directory id, as one of the ids that Kafka reserves (KIP-858): builds that
 * do not know these ids keep them and ignore them. A registration of the broker clears them.
 */
import { uuid, type NodeId, type Uuid } from "../../platform/base/ids.js";
import type { PartitionImage } from "./image.js";

/** "full": it can be read, and has no room for records. "offline": its disk has failed. */
export type ReplicaCondition = "online" | "full" | "offline";

const OFFLINE = uuid("AAAAAAAAAAAAAAAAAAAAAQ"); // (0,1), Kafka's UNASSIGNED: never carry its directory ids over
const FULL = uuid("AAAAAAAAAAAAAAAAAAAAYw"); // the last reserved id

type Row = Pick<PartitionImage, "replicas" | "directories">;

export function conditionOf({ replicas, directories }: Row, id: NodeId): ReplicaCondition {
  const directory = directories[replicas.indexOf(id)];
  return directory === OFFLINE ? "offline" : directory === FULL ? "full" : "online";
}

export function isConditionId(directory: Uuid): boolean {
  return directory === OFFLINE || directory === FULL;
}

/** The row's directories with this replica's condition. @param own a directory of its broker, which stands for "online" */
export function withCondition(row: Row, id: NodeId, condition: ReplicaCondition, own: Uuid): readonly Uuid[] {
  if (conditionOf(row, id) === condition) return row.directories;
  const directory = condition === "offline" ? OFFLINE : condition === "full" ? FULL : own;
  return row.directories.map((old, i) => (row.replicas[i] === id ? directory : old));
}
