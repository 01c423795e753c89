/**
 * Checks before a log directory opens its logs: which node owns it, whether it was closed cleanly, whether its disk
 * failed.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { override } from "../../../platform/base/method-override-proxy.js";
import { makeDirectoryDurably, unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import { DiskFault, type Disk, type DiskLock } from "../../../platform/world/disk.js";
import { unlessExhausted, retryWhileExhausted } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { decodeCheckpoint } from "./checkpoint-file.js";
import { readCheckpoints, type FoundCheckpoints } from "./checkpoints.js";
import { UnusableLogDirectory } from "./directory-owner.js";
import { readMetaProperties, writeMetaProperties, type MetaProperties } from "./meta-properties.js";
import {
  CLEAN_SHUTDOWN,
  DISCARDED,
  SYNC_FAILED,
  UNSYNCED,
  parsePartitionDirName,
  parseSegmentName,
} from "../files/file-names.js";
import { writeMarkerFile } from "../files/small-files.js";
import { redoJournal } from "../journal/redo.js";
import { DEFAULT_RESERVE, type Reserve } from "./free-space-levels.js";
import { DiskSpaceMonitor } from "./disk-space-monitor.js";
import { listPartitionDirectories, UnrecoveredLogs } from "./unrecovered-logs.js";
import { UnreportedCrash } from "./unreported-crash.js";
import { readAroundErrors } from "../files/unreadable-sectors.js";

const LOCK = ".lock";
export const BOOT_ID = "boot-id";
/** An optional field of the clean-shutdown file: see unreported-crash.ts. */
const UNREPORTED_CRASH = '"unreportedCrash":true';

export interface DirectoryOwner {
  readonly path: string;
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  readonly reserve?: () => Reserve;
}

export interface DirectoryState {
  readonly space: DiskSpaceMonitor;
  readonly lock: DiskLock;
  readonly meta: MetaProperties;
  readonly clean: boolean;
  readonly previousBrokerEpoch: bigint;
  readonly crash: UnreportedCrash;
  readonly sameBoot: boolean;
  readonly unrecovered: UnrecoveredLogs;
  readonly checkpoints: FoundCheckpoints;
}

export async function startDirectory(world: World, options: DirectoryOwner): Promise<DirectoryState> {
  const { disk } = world;
  const { path } = options;
  if (!(await disk.exists(path))) await retryWhileFull(world, () => makeDirectoryDurably(disk, path));
  const lock = await retryWhileFull(world, () => disk.lock(`${path}/${LOCK}`));
  if (lock === null) throw new UnusableLogDirectory(`${path} is in use by another process`);
  try {
    const space = new DiskSpaceMonitor(world, path, options.reserve ?? (() => DEFAULT_RESERVE));
    return { lock, space, ...(await readDirectory(override(world, { disk: space.disk }), options, space)) };
  } catch (error) {
    // On a disk fault the process ends, which releases the lock.
    if (!(error instanceof DiskFault)) await lock.release();
    throw error;
  }
}

async function readDirectory(world: World, options: DirectoryOwner, space: DiskSpaceMonitor) {
  const { disk } = world;
  const { path } = options;
  const meta = await retryWhileFull(world, () => settleMeta(world, options));
  await space.measure();
  const { bytes, wantedBytes } = space.ballast;
  if (space.isFull && bytes + (await disk.freeBytes(path)) < wantedBytes / 4)
    await removeSpareIndexes(world, path, wantedBytes);
  const clean = await takeCleanShutdown(world, path);
  const bootId = await disk.bootId();
  const before = await readAroundErrors(disk, `${path}/${BOOT_ID}`);
  const sameBoot = before !== null && bootId !== "unknown" && Buffer.from(before).toString("utf8") === bootId;
  await retryWhileFull(world, () => redoJournal(world, path));
  await retryWhileFull(world, () => spreadSyncFailure(world, path));
  const saveBootId = async () => {
    // If this write fails, the next startup treats a crash of this process as a power failure.
    if (!sameBoot) await unlessExhausted(() => writeFileAtomically(disk, `${path}/${BOOT_ID}`, Buffer.from(bootId)));
  };
  const unrecovered = new UnrecoveredLogs(clean === null ? await listPartitionDirectories(disk, path) : [], saveBootId);
  if (unrecovered.count === 0) await saveBootId();
  const checkpoints = await readCheckpoints(world, path);
  const isClean = clean !== null && checkpoints.recoveryPoints !== null;
  // Without its log start offsets, a replica would serve deleted records, so it is compared as after a crash.
  const lacksStarts = checkpoints.logStarts === null && (await listPartitionDirectories(disk, path)).length > 0;
  const exists = clean === null ? unrecovered.count > 0 : clean.hasUnreportedCrash || !isClean || lacksStarts;
  const isMarked = exists && (await disk.exists(`${path}/${DISCARDED}`));
  const crash = new UnreportedCrash(disk, path, { exists, isMarked });
  return {
    meta,
    clean: isClean,
    previousBrokerEpoch: clean?.brokerEpoch ?? -1n,
    crash,
    sameBoot,
    unrecovered,
    checkpoints,
  };
}

function retryWhileFull<T>({ clock, logger }: World, step: () => Promise<T>): Promise<T> {
  return retryWhileExhausted(clock, step, ({ message }, first) => {
    if (first) logger.error({ detail: message }, "disk is full: startup resumes when disk space is available");
    return true;
  });
}

async function settleMeta(world: World, options: DirectoryOwner): Promise<MetaProperties> {
  const { path, nodeId, clusterId } = options;
  const found = await readMetaProperties(world.disk, path);
  if (found === null) {
    const meta = { clusterId, nodeId, directoryId: world.random.uuid() };
    await writeMetaProperties(world.disk, path, meta);
    return meta;
  }
  if (found.nodeId !== nodeId)
    throw new UnusableLogDirectory(
      `${path} belongs to node ${found.nodeId}, but this is node ${nodeId}: use a different directory, or correct node.id`,
    );
  if (clusterId !== null && found.clusterId !== null && found.clusterId !== clusterId) {
    throw new UnusableLogDirectory(
      `${path} belongs to cluster ${found.clusterId}, but this node is in cluster ${clusterId}: use a different directory`,
    );
  }
  if (found.clusterId !== null || clusterId === null) return found;
  const meta = { ...found, clusterId };
  await writeMetaProperties(world.disk, path, meta);
  return meta;
}

export function writeCleanShutdown(
  disk: Disk,
  path: string,
  brokerEpoch: bigint,
  hasUnreportedCrash = false,
): Promise<void> {
  const text = `{"version":0,"brokerEpoch":${brokerEpoch}${hasUnreportedCrash ? `,${UNREPORTED_CRASH}` : ""}}`;
  return writeFileAtomically(disk, `${path}/${CLEAN_SHUTDOWN}`, Buffer.from(text));
}

/**
 * Returns what the last clean shutdown recorded, or null. Durably removes the clean-shutdown file, which must
 * happen before any log is opened.
 */
async function takeCleanShutdown(world: World, path: string) {
  const bytes = await readAroundErrors(world.disk, `${path}/${CLEAN_SHUTDOWN}`);
  if (bytes === null) return null;
  await unlinkDurably(world.disk, `${path}/${CLEAN_SHUTDOWN}`);
  const text = Buffer.from(bytes).toString("utf8");
  const brokerEpoch = BigInt(/"brokerEpoch"\s*:\s*(-?\d+)/.exec(text)?.[1] ?? -1);
  return { brokerEpoch, hasUnreportedCrash: text.includes(UNREPORTED_CRASH) };
}

/** Copies the sync failure markers into every partition directory, where they stay until that log is recovered. */
async function spreadSyncFailure(world: World, path: string): Promise<void> {
  const { disk } = world;
  for (const name of [SYNC_FAILED, UNSYNCED]) {
    const bytes = await disk.readFile(`${path}/${name}`);
    if (bytes === null) continue;
    const synced = decodeCheckpoint(bytes.length === 0 ? null : bytes);
    for (const entry of await disk.list(path)) {
      if (entry.kind !== "directory" || parsePartitionDirName(entry.name) === null) continue;
      await writeMarkerFile(disk, `${path}/${entry.name}`, name, synced?.get(entry.name)?.toString());
    }
    await unlinkDurably(disk, `${path}/${name}`);
  }
}

const BLOCK_BYTES = 4096;

/**
 * The last resort for starting on a completely full disk without a ballast file, as an older release may leave it.
 * Removes indexes of closed segments, which are rebuilt in memory on demand. This frees enough space for the few writes
 * that precede retention, including those of a controller on the same disk.
 */
async function removeSpareIndexes({ disk, logger }: World, path: string, wantedBytes: number): Promise<void> {
  let bytes = 0;
  for (const name of await listPartitionDirectories(disk, path)) {
    if (bytes >= wantedBytes) break;
    const entries = await disk.list(`${path}/${name}`);
    const files = entries.map((entry) => ({ ...entry, ...parseSegmentName(entry.name) }));
    const newest = files.findLast(({ suffix }) => suffix === "log")?.base ?? 0;
    for (const file of files) {
      const isIndex = file.suffix === "index" || file.suffix === "timeindex";
      if (!isIndex || (file.base ?? newest) >= newest || bytes >= wantedBytes) continue;
      await disk.unlink(`${path}/${name}/${file.name}`);
      bytes += Math.ceil(file.bytes / BLOCK_BYTES) * BLOCK_BYTES;
    }
  }
  if (bytes > 0)
    logger.warn({ path, bytes }, "disk is full: removed indexes of old segments, which are rebuilt when read");
}
