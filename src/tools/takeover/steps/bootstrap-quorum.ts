/**
 * Writes the quorum directories of a migrated cluster, in the ordinary format. The coordinator looks like a voter that
 * has compacted its log, and the others like voters that have not received anything yet.
 *
 * Only the coordinator knows the membership, so only it can be elected, and the others receive the metadata as one
 * snapshot. All voters have the cluster id, so none can bootstrap another cluster.
 */
import { checkImage } from "../../../controller/metadata/image-invariants.js";
import { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import { replay } from "../../../controller/metadata/replay.js";
import { snapshotBlocks } from "../../../controller/metadata/snapshot.js";
import { readIdentity, writeIdentity } from "../../../controller/raft/store/meta-properties.js";
import { writeFirstVote } from "../../../controller/raft/store/raft-store.js";
import { SnapshotFiles } from "../../../controller/raft/store/snapshot-files.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { makeDirectoryDurably, parentDirectory } from "../../../platform/world/atomic-file.js";
import { DiskFault } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { firstRecords } from "../plan/initial-metadata.js";
import type { NodeBuilt } from "../types.js";
import { directoryIdOf, type Agreement } from "./agreed-plan.js";

/** The term of the takeover's snapshot. The first election raises the term, so no later snapshot has it. */
export const FIRST_TERM = 1;

/** Initializes the quorum directory of a voter other than the coordinator. */
export async function joinQuorum(world: World, directory: string, agreement: Agreement, nodeId: NodeId): Promise<void> {
  await initDirectory(world, directory, 0);
  await identify(world, directory, agreement, nodeId);
}

/** Writing the identity file, the last step, is the takeover's commit point. Until then, this call can be repeated. */
export async function bootstrapQuorum(
  world: World,
  directory: string,
  agreement: Agreement,
  built: readonly NodeBuilt[],
): Promise<void> {
  // An excluded voter may return with the log of an earlier takeover, which Raft would continue because it has the same
  // cluster id and terms. The snapshot's index is therefore a millisecond timestamp. No quorum writes one entry per
  // millisecond, so the old log ends below that index and is replaced.
  const point = { index: agreement.attempt, term: FIRST_TERM };
  const records = firstRecords(agreement.plan, built, world.random);
  const image = replay(ClusterImage.empty, records, BigInt(point.index));
  checkImage(image, false);
  // An excluded voter is a member too. When it returns, it is treated like a voter with a replaced disk.
  const voters = agreement.voters.map((voter) => ({
    ...voter,
    directoryId: directoryIdOf(agreement.id, voter.id, "quorum"),
  }));

  await initDirectory(world, directory, FIRST_TERM);
  const snapshots = new SnapshotFiles(world, `${directory}/log`);
  if ((await snapshots.write(point, { voters, learners: [] }, snapshotBlocks(image))) === null)
    throw new DiskFault("full", directory, "not enough disk space for the cluster's metadata");
  await identify(world, directory, agreement, agreement.founder);
}

/** Whether `bootstrapQuorum` has passed its commit point in this directory. If so, the commit is durable on return. */
export async function isBootstrapped(world: World, directory: string, agreement: Agreement): Promise<boolean> {
  const identity = await readIdentity(world, directory);
  if (identity?.directoryId !== directoryIdOf(agreement.id, agreement.founder, "quorum")) return false;
  await world.disk.syncDirectory(directory); // the process may have been killed between the rename and its sync
  return true;
}

async function initDirectory(world: World, directory: string, term: number): Promise<void> {
  await world.disk.removeTree(directory);
  await world.disk.syncDirectory(parentDirectory(directory));
  await makeDirectoryDurably(world.disk, directory);
  await writeFirstVote(world, `${directory}/log`, { term, votedFor: null });
}

function identify(world: World, directory: string, { id, plan }: Agreement, nodeId: NodeId): Promise<void> {
  const directoryId = directoryIdOf(id, nodeId, "quorum");
  return writeIdentity(world, directory, { clusterId: plan.clusterId, nodeId, directoryId, starts: 0 });
}
