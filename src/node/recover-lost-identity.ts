/** Rebuilds the identity of a quorum directory that has lost its `meta.properties`, for `kontiki quorum recover`. */
import { decodeBatch } from "../controller/metadata/records.js";
import { SnapshotLoader } from "../controller/metadata/snapshot.js";
import { IdentityError, type Identity } from "../controller/raft/store/meta-properties.js";
import { SnapshotFiles } from "../controller/raft/store/snapshot-files.js";
import type { StoredLog } from "../controller/raft/unsafe-recovery.js";
import type { NodeId } from "../platform/base/branded-id-types.js";
import type { World } from "../platform/world/world.js";

/**
 * The directory id is new, because the log cannot prove which member this disk was.
 * @param given the node's id, if known
 * @returns null if the log names no cluster
 * @throws IdentityError
 */
export async function recoverLostIdentity(
  world: World,
  log: StoredLog,
  given: NodeId | null,
): Promise<Identity | null> {
  const clusterId = await clusterIdIn(world, log);
  if (clusterId === "") return null;
  const [first, ...others] = [...log.members.voters, ...log.members.learners];
  const nodeId = given ?? (others.length === 0 ? first?.id : undefined);
  if (nodeId === undefined)
    throw new IdentityError(
      `${log.directory}/meta.properties is missing, so the id of this node is unknown: use --config, or add --node-id`,
    );
  return { clusterId, nodeId, directoryId: world.random.uuid(), starts: 0, isLost: true };
}

async function clusterIdIn(world: World, { directory, snapshot, firstData }: StoredLog): Promise<string> {
  if (snapshot === null) {
    const records = firstData === null ? [] : decodeBatch(firstData);
    return records.find((record) => record.kind === "cluster")?.clusterId ?? "";
  }
  const loader = new SnapshotLoader();
  for await (const block of new SnapshotFiles(world, `${directory}/log`).blocks(snapshot)) loader.add(block);
  return loader.finish().clusterId;
}
