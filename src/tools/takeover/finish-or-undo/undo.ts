/**
 * `kontiki takeover undo`: deletes Kontiki's directories, so that Kafka can start from its state at shutdown. The order
 * lets the command resume after a crash at any step:
 *
 * 1. Store the state `undoing`.
 * 2. Delete the contents of Kontiki's directories.
 * 3. Delete the fences: empty `kontiki` directories that prevent Kafka from starting.
 * 4. Delete the takeover records, the first directory's last.
 * 5. Delete the emptied directories.
 */
import { META_PROPERTIES } from "../../../broker/log/directory/meta-properties.js";
import { partitionDirName } from "../../../broker/log/files/file-names.js";
import {
  ourDirectoryIn,
  parseTakenOver,
  TAKEOVER_FILE,
  type TakenOver,
} from "../../../node/kafka-migration-marker-file.js";
import { nodeId } from "../../../platform/base/branded-id-types.js";
import { someNames } from "../../../platform/format/lists.js";
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import type { Disk, DiskLock } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readKraft } from "../kraft/read-kraft.js";
import { METADATA_DIRECTORY } from "../logs/kafka-directory.js";
import { scanDirectory } from "../logs/scan-directory.js";
import { allDirectories, hasRunOn, readText, writeRecord } from "../state-file.js";
import { resolveDirectories } from "../settings/resolve-data-directories.js";
import { rejectTakeover } from "../steps/shared-takeover-errors.js";
import { imageOf, RunningNodeDetector } from "../steps/running-node-detector.js";
import type { LogEnd } from "../plan-files.js";
import type { DirectoryInventory } from "../types.js";
import { metadataSince, writtenSince } from "./changes-since-takeover.js";
import { lostStarts, restoreStarts } from "./restore-log-start-offsets.js";
import { type Loss, lossLines } from "./rollback-loss-text.js";
import {
  METADATA_TIMEOUT_MS,
  confirm,
  type EndingOptions,
  type Source,
  type TakenNode,
  withNode,
} from "./lock-takeover-state-file.js";

export interface Undone {
  /** Kafka's directories. Empty if nothing was taken over. */
  readonly folders: readonly string[];
  /** Null if an earlier run already reported the loss, or if there is no takeover record. */
  readonly loss: Loss | null;
  readonly origin: TakenOver["origin"] | null;
  readonly changed: boolean;
}

const UNVERIFIED = "unverified:cluster";

/** @throws TakeoverRejected, SettingsError */
export async function undoTakeover(world: World, source: Source, options: EndingOptions): Promise<Undone> {
  const { disk } = world;
  const undone = await withNode(disk, source, async (node) => {
    if (node === null) return null;
    const { state, origin, folders: directories } = node.record;
    if (state === "finishing" || state === "finished")
      rejectTakeover(
        "finished",
        'rollback is not possible: Kafka\'s files were removed by "kontiki takeover finish", or this node never had any',
      );
    const locks = await lockDirectories(disk, node);
    try {
      if (state !== "undoing") await checkClusterStopped(world, node.record, options);
      const inventories = state === "undoing" ? [] : await scanKafkaDirectories(world, node.record, options);
      const loss = state === "undoing" ? null : await lossOf(world, node, inventories);
      const result = { folders: directories.map(({ from }) => from), loss, origin, changed: options.ask !== null };
      if (options.ask === null) return { result, emptied: [] };
      if (loss !== null) await confirm(options.ask, lossLines(loss));
      for (const inventory of inventories) await restoreStarts(disk, inventory, node.ends);
      await removeOurs(disk, node.record, locks);
      return { result, emptied: directories };
    } finally {
      for (const lock of locks.values()) await lock.release();
    }
  });
  if (undone === null) return withoutRecord(disk, source, options);
  for (const { from } of undone.emptied) await removeFence(disk, from);
  return undone.result;
}

/**
 * A running cluster relies on this node's replicas, and would not let the node rejoin. Another node may also have run
 * `finish`.
 */
async function checkClusterStopped(world: World, record: TakenOver, options: EndingOptions): Promise<void> {
  const { config, acceptLoss = [] } = options;
  if (config === undefined && record.state === "done" && record.isAlone !== true && !acceptLoss.includes(UNVERIFIED))
    rejectTakeover(
      "not-verified",
      `cannot verify that the cluster is stopped, because the settings are invalid, and this node may have the only copy of some records. Correct the settings, or stop all nodes and add --accept-loss ${UNVERIFIED}. Nothing was changed`,
    );
  const voters = config?.voters.filter(({ id }) => id !== record.nodeId) ?? [];
  const lookout = new RunningNodeDetector(world, voters);
  await lookout.check();
  if (lookout.found?.clusterId !== record.clusterId) return;
  // A broker that was excluded from the running cluster must undo its earlier takeover before it can join.
  const image = config?.roles.broker === true ? await imageOf(world, voters, METADATA_TIMEOUT_MS) : null;
  if (image?.broker(nodeId(record.nodeId))?.directories.length === 0) return;
  rejectTakeover(
    "cluster-running",
    `Kontiki is still running on node ${lookout.found.nodeId}, and this node may have the only copy of some records. To roll back to Kafka, stop all nodes and check that "kontiki takeover undo --dry-run" passes on each. Nothing was changed`,
  );
}

async function scanKafkaDirectories(
  world: World,
  record: TakenOver,
  options: EndingOptions,
): Promise<readonly DirectoryInventory[]> {
  const inventories = [];
  for (const { from } of record.folders.filter(({ wasEmpty }) => wasEmpty !== true))
    inventories.push((await scanDirectory(world, from, options.onProgress, { depth: "quick" })).inventory);
  return inventories;
}

/** Acquires the locks that a running node or takeover would hold. */
async function lockDirectories(disk: Disk, { record, added }: TakenNode): Promise<Map<string, DiskLock>> {
  const locks = new Map<string, DiskLock>();
  const ours = [...new Set([...record.folders.map(({ into }) => into), ...added])];
  for (const directory of ours.flatMap((path) => [path, `${path}/quorum`])) {
    if (!(await disk.exists(directory))) continue;
    const lock = await disk.lock(`${directory}/.lock`);
    if (lock !== null) locks.set(directory, lock);
    else {
      for (const held of locks.values()) await held.release();
      rejectTakeover("in-use", `a node or a takeover is running on ${directory}: stop it first. Nothing was changed`);
    }
  }
  return locks;
}

async function lossOf(
  world: World,
  { record, ends, added }: TakenNode,
  inventories: readonly DirectoryInventory[],
): Promise<Loss> {
  const { disk } = world;
  const ours = [...new Set(record.folders.map(({ into }) => into))];
  for (const into of ours) {
    const text = await readText(disk, `${into}/${TAKEOVER_FILE}`);
    const own = text === null ? null : parseTakenOver(text, `${into}/${TAKEOVER_FILE}`);
    const isOwn =
      own === null ? await isEmpty(disk, into) : own.clusterId === record.clusterId && own.nodeId === record.nodeId;
    if (!isOwn)
      rejectTakeover(
        "other-folder",
        `${into} does not belong to this takeover: mount the correct disk there, or move the directory elsewhere`,
      );
  }
  const fault = await faultInKafkas(world, record, ends, inventories);
  if (fault !== null)
    rejectTakeover(
      "kafka-incomplete",
      `Kafka's files have changed since the takeover: ${fault}. This node may have the only copy of the data, so nothing was removed: restore Kafka's files first`,
    );
  const hasRun = record.state === "done";
  let metadata = null;
  for (const directory of hasRun ? [...ours, ...added] : [])
    metadata ??= await metadataSince(world, `${directory}/quorum`);
  const used = [];
  for (const directory of added) if (await disk.exists(`${directory}/${META_PROPERTIES}`)) used.push(directory);
  const written = hasRun ? await writtenSince(disk, [...ours, ...used], ends) : { topics: {}, isExact: true };
  const { nodeId, atMs, isAlone = false } = record;
  const restoredStarts = inventories.flatMap((inventory) => [...lostStarts(inventory, ends).keys()]);
  return { nodeId, atMs, hasRun, isAlone, written, metadata, added: used, restoredStarts };
}

/** @returns a description of the missing data, or null if Kafka's files still contain all migrated data */
async function faultInKafkas(
  world: World,
  { folders: directories, origin }: TakenOver,
  ends: readonly LogEnd[],
  inventories: readonly DirectoryInventory[],
): Promise<string | null> {
  const { disk } = world;
  const logs = new Map(
    inventories.flatMap((inventory) => inventory.logs).map((log) => [partitionDirName(log.topic, log.partition), log]),
  );
  let hasRunSince = false;
  const kafkas = directories.filter(({ wasEmpty }) => wasEmpty !== true);
  let hasMetadata = origin !== "kraft" || kafkas.length === 0;
  for (const directory of kafkas) {
    const { from } = directory;
    if (!(await disk.exists(`${from}/${META_PROPERTIES}`))) return `${from}/${META_PROPERTIES} is missing`;
    hasRunSince ||= await hasRunOn(disk, directory);
    if (origin === "kraft" && (await disk.exists(`${from}/${METADATA_DIRECTORY}`)))
      hasMetadata = (await readKraft(world, from)).rank[0] >= 0;
  }
  if (!hasMetadata) return `${METADATA_DIRECTORY} is missing or corrupt`;
  const isWhole = ({ topic, partition, end, bytes }: LogEnd) => {
    const log = logs.get(partitionDirName(topic, partition));
    // If Kafka has run since the takeover, it may have deleted records legitimately.
    return hasRunSince || (log !== undefined && log.end >= end && log.bytes >= bytes);
  };
  const broken = ends.filter((log) => !isWhole(log)).map(({ topic, partition }) => partitionDirName(topic, partition));
  return broken.length === 0 ? null : `records are missing in ${someNames(broken)}`;
}

/** The bookkeeping files that an otherwise empty Kontiki directory may contain. */
const isFrame = (name: string) => /^(\.lock(\..*)?|takeover\.json(\.tmp)?|lost\+found)$/.test(name);

const isEmpty = async (disk: Disk, directory: string) =>
  (await disk.list(directory, (name) => !isFrame(name))).length === 0;

async function removeOurs(disk: Disk, record: TakenOver, locks: Map<string, DiskLock>): Promise<void> {
  const directories = [];
  for (const directory of record.folders)
    if (await disk.exists(`${directory.into}/${TAKEOVER_FILE}`)) directories.push(directory);
  await writeRecord(disk, { ...record, state: "undoing" }, directories);
  for (const { into } of directories.toReversed()) {
    // NFS cannot remove a directory with an open lock file. From here on, the record keeps the node from starting.
    await locks.get(`${into}/quorum`)?.release();
    locks.delete(`${into}/quorum`);
    for (const { name, kind } of await disk.list(into, (name) => !isFrame(name)))
      await (kind === "directory" ? disk.removeTree(`${into}/${name}`) : disk.unlink(`${into}/${name}`));
    await disk.syncDirectory(into);
  }
  for (const { from, into } of record.folders) if (into !== ourDirectoryIn(from)) await removeFence(disk, from);
  for (const { into } of record.folders.toReversed())
    if (await disk.exists(into)) await unlinkDurably(disk, `${into}/${TAKEOVER_FILE}`);
}

/** Deletes the `kontiki` directory if it is empty. Always fsyncs the parent, in case a killed process deleted it. */
export async function removeFence(disk: Disk, from: string): Promise<void> {
  if (await isEmpty(disk, ourDirectoryIn(from))) await disk.removeTree(ourDirectoryIn(from));
  await syncIfThere(disk, from);
}

async function syncIfThere(disk: Disk, directory: string): Promise<void> {
  if (await disk.exists(directory)) await disk.syncDirectory(directory);
}

/**
 * Removes empty `kontiki` directories that block Kafka. They remain if a takeover crashed before writing its first
 * record, or an undo after deleting its last.
 */
async function withoutRecord(disk: Disk, source: Source, { ask }: EndingOptions): Promise<Undone> {
  const directories = [];
  const resolved = allDirectories(await resolveDirectories(disk, source.read().values, source.environment, null));
  if (!(await Promise.all(resolved.map(({ from }) => disk.exists(from)))).includes(true))
    rejectTakeover(
      "no-data",
      `directory ${someNames(resolved.map(({ from }) => from))} does not exist: check --config and log.dirs`,
    );
  for (const { from } of resolved) {
    const fence = ourDirectoryIn(from);
    if (!(await disk.exists(fence))) continue;
    if (!(await isEmpty(disk, fence)))
      rejectTakeover(
        "no-record",
        `${fence} has no ${TAKEOVER_FILE}, so its contents cannot be identified: move the directory elsewhere if it is not needed`,
      );
    const lock = await disk.lock(`${fence}/.lock`);
    await (lock ?? rejectTakeover("in-use", `a takeover is running on ${fence}: stop it first`)).release();
    directories.push(from);
  }
  for (const { from, into } of ask === null ? [] : resolved) {
    await syncIfThere(disk, into);
    await removeFence(disk, from);
  }
  return { folders: directories, loss: null, origin: null, changed: ask !== null && directories.length > 0 };
}
