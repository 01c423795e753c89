/**
 * The quorum's folders of a cluster that is taken over. They are those of an ordinary quorum: the founder looks like a
 * voter that has compacted its log, and the others like voters that have not received anything yet.
 *
 * Only the founder knows the members, so only it can be elected, and the others get the image as one snapshot. Since
 * all have the cluster's id, none can bootstrap another cluster.
 */
import { checkImage } from "../../../controller/metadata/check-image.js";
import { ClusterImage } from "../../../controller/metadata/cluster-image.js";
import { replay } from "../../../controller/metadata/replay.js";
import { snapshotBlocks } from "../../../controller/metadata/snapshot.js";
import { readIdentity, writeIdentity } from "../../../controller/raft/store/identity.js";
import { writeFirstVote } from "../../../controller/raft/store/raft-store.js";
import { SnapshotFiles } from "../../../controller/raft/store/snapshot-files.js";
import type { NodeId } from "../../../platform/base/ids.js";
import { makeDirectoryDurably, parentFolder } from "../../../platform/world/atomic-file.js";
import { DiskFault } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { firstRecords } from "../plan/first-records.js";
import type { NodeBuilt } from "../types.js";
import { directoryIdOf, type Agreement } from "./agreement.js";

/** Only the snapshot of a takeover has it: the first election raises the term. */
export const FIRST_TERM = 1;

/** For a voter that is not the founder. */
export async function joinQuorum(world: World, folder: string, agreement: Agreement, nodeId: NodeId): Promise<void> {
  await beginFolder(world, folder, 0);
  await identify(world, folder, agreement, nodeId);
}

/** The commit point of a takeover is the identity, which is written last. Before that, this may be run again. */
export async function foundQuorum(
  world: World,
  folder: string,
  agreement: Agreement,
  built: readonly NodeBuilt[],
): Promise<void> {
  // A voter that was given up for dead may come back with the log of an earlier takeover. That has the same cluster id
  // and terms, so Raft would continue it. No quorum writes an entry each millisecond: it ends below, and is replaced.
  const point = { index: agreement.attempt, term: FIRST_TERM };
  const records = firstRecords(agreement.plan, built, world.random);
  const image = replay(ClusterImage.empty, records, BigInt(point.index));
  checkImage(image, false);
  // A voter that is left out is a member too. When it comes, it is treated as one whose disk was replaced.
  const voters = agreement.voters.map((voter) => ({
    ...voter,
    directoryId: directoryIdOf(agreement.id, voter.id, "quorum"),
  }));

  await beginFolder(world, folder, FIRST_TERM);
  const snapshots = new SnapshotFiles(world, `${folder}/log`);
  if ((await snapshots.write(point, { voters, learners: [] }, snapshotBlocks(image))) === null)
    throw new DiskFault("full", folder, "not enough disk space for the cluster's metadata");
  await identify(world, folder, agreement, agreement.founder);
}

/** Whether `foundQuorum` has passed its commit point in this folder. If so, that is durable on return. */
export async function isFounded(world: World, folder: string, agreement: Agreement): Promise<boolean> {
  const identity = await readIdentity(world, folder);
  if (identity?.directoryId !== directoryIdOf(agreement.id, agreement.founder, "quorum")) return false;
  await world.disk.syncDirectory(folder); // the process may have been killed between the rename and its sync
  return true;
}

async function beginFolder(world: World, folder: string, term: number): Promise<void> {
  await world.disk.removeTree(folder);
  await world.disk.syncDirectory(parentFolder(folder));
  await makeDirectoryDurably(world.disk, folder);
  await writeFirstVote(world, `${folder}/log`, { term, votedFor: null });
}

function identify(world: World, folder: string, { id, plan }: Agreement, nodeId: NodeId): Promise<void> {
  const directoryId = directoryIdOf(id, nodeId, "quorum");
  return writeIdentity(world, folder, { clusterId: plan.clusterId, nodeId, directoryId, starts: 0 });
}
