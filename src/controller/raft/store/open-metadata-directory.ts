/** Opens a controller's metadata directory, or assigns an empty one to a cluster. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { makeDirectoryDurably } from "../../../platform/world/atomic-file.js";
import type { DiskLock } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { Restored } from "../core/raft-state.js";
import { IdentityError, openIdentity, writeIdentity, type Identity } from "./meta-properties.js";
import { encodeMembership } from "../membership-codec-and-majority.js";
import { NO_RETRY, type FullDiskRetry } from "./quorum-disk-space.js";
import { RaftStore, setDirectoryAside, VoteLost, writeFirstVote } from "./raft-store.js";
import type { Membership } from "../types.js";

export interface OpenedDisk {
  readonly identity: Identity;
  readonly store: RaftStore;
  readonly restored: Restored;
}

export interface DiskOptions {
  readonly directory: string;
  readonly nodeId: NodeId;
  readonly segmentBytes: number;
  /** Retries writes on a full disk. If omitted, a full disk is an error. */
  readonly diskSpace?: FullDiskRetry;
}

/** How long to wait for the lock, since the previous process may still be exiting. */
const LOCK_MS = 2_000;
const LOCK_RETRY_MS = 50;

/** Held while a node runs: two processes on one disk would vote as one member. @throws IdentityError */
export async function lockDisk(world: World, directory: string): Promise<DiskLock> {
  await makeDirectoryDurably(world.disk, directory);
  for (const untilMs = world.clock.nowMs() + LOCK_MS; ; await world.clock.sleep(LOCK_RETRY_MS)) {
    const lock = await world.disk.lock(`${directory}/.lock`);
    if (lock !== null) return lock;
    if (world.clock.nowMs() >= untilMs)
      throw new IdentityError(`${directory} is in use by another process: use a separate directory for each node`);
  }
}

/** @returns only the identity if the disk does not belong to a cluster yet. @throws IdentityError */
export async function openDisk(
  world: World,
  diskOptions: DiskOptions,
): Promise<OpenedDisk | { readonly identity: Identity; readonly store: null }> {
  return (diskOptions.diskSpace ?? NO_RETRY).afresh(() => openAsFound(world, diskOptions));
}

async function openAsFound(world: World, diskOptions: DiskOptions): ReturnType<typeof openDisk> {
  const identity = await openIdentity(world, diskOptions.directory, diskOptions.nodeId);
  const logDirectory = `${diskOptions.directory}/log`;
  if (identity.clusterId !== "") return openLog(world, diskOptions, identity);
  // An earlier start was interrupted while it bootstrapped or joined, and has acknowledged nothing.
  if (identity.starts > 1 && (await world.disk.exists(logDirectory))) await ignoreLog(world, logDirectory);
  return { identity, store: null };
}

async function ignoreLog(world: World, logDirectory: string): Promise<void> {
  const aside = await setDirectoryAside(world, logDirectory);
  world.logger.warn({ folder: aside }, "metadata log has no cluster id: renamed and ignored");
}

async function openLog(world: World, diskOptions: DiskOptions, identity: Identity): Promise<OpenedDisk> {
  const options = { ...diskOptions, logDirectory: `${diskOptions.directory}/log` };
  try {
    return { identity, ...(await RaftStore.open(world, options)) };
  } catch (error) {
    if (!(error instanceof VoteLost)) throw error;
    // Without its vote record, the node could vote twice in a term, so it rejoins under a new directory id.
    const renamed = { ...identity, directoryId: world.random.uuid() };
    await writeIdentity(world, diskOptions.directory, renamed);
    const aside = (await world.disk.exists(options.logDirectory))
      ? await setDirectoryAside(world, options.logDirectory)
      : null;
    world.logger.error(
      { problem: error.message, aside, directory: identity.directoryId, now: renamed.directoryId },
      "vote record lost: this node rejoins as a new member",
    );
    await writeFirstVote(world, options.logDirectory, { term: 0, votedFor: null });
    return { identity: renamed, ...(await RaftStore.open(world, options)) };
  }
}

/**
 * Assigns the disk to this cluster. The log of the node that bootstraps it begins with the first members, in term 1.
 * The cluster id is written last: before that, a restart starts over.
 */
export async function adoptCluster(
  world: World,
  diskOptions: DiskOptions,
  { isLost, ...identity }: Identity,
  clusterId: string,
  founders: Membership | null,
): Promise<OpenedDisk> {
  const logDirectory = `${diskOptions.directory}/log`;
  const { diskSpace = NO_RETRY } = diskOptions;
  // Until now, this log may have been the cluster's last one, which `kontiki quorum recover` needs in its place.
  if (isLost === true) await diskSpace.retryWhileFull(() => ignoreLog(world, logDirectory));
  await diskSpace.retryWhileFull(() =>
    writeFirstVote(world, logDirectory, { term: founders === null ? 0 : 1, votedFor: null }),
  );
  if (founders !== null) {
    const { store } = await diskSpace.afresh(() => RaftStore.open(world, { ...diskOptions, logDirectory }));
    await store.write([
      { do: "append", entries: [{ index: 1, term: 1, kind: "members", payload: encodeMembership(founders) }] },
    ]);
    store.close();
  }
  const adopted = { ...identity, clusterId };
  await diskSpace.retryWhileFull(() => writeIdentity(world, diskOptions.directory, adopted));
  return diskSpace.afresh(() => openLog(world, diskOptions, adopted));
}
