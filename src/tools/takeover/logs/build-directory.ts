/**
 * Builds a Kontiki log directory from one of Kafka's, in the state that a clean shutdown would leave. Kafka's files are
 * read and hard-linked, but never modified. All files are written before any is fsynced, so that the file system can
 * commit them together. The clean-shutdown file is written last. A repeated build deletes that file first, and then the
 * logs.
 */
import {
  encodeCheckpoint,
  HIGH_WATERMARKS,
  LOG_STARTS,
  RECOVERY_POINTS,
} from "../../../broker/log/directory/checkpoint-file.js";
import { BOOT_ID, writeCleanShutdown } from "../../../broker/log/directory/startup-checks.js";
import { META_PROPERTIES, writeMetaProperties } from "../../../broker/log/directory/meta-properties.js";
import { CLEAN_SHUTDOWN, partitionDirName, parsePartitionDirName } from "../../../broker/log/files/file-names.js";
import { syncFile } from "../../../broker/log/files/small-files.js";
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { someNames } from "../../../platform/format/lists.js";
import { makeDirectoryDurably, unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { FIRST_BROKER_EPOCH, TakeoverRejected, type OnProgress, type Rejection, type TakeoverPlan } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { buildLog, canLink, type Building, type PlannedLog } from "./build-log.js";
import { fingerprintOf } from "./kafka-directory.js";
import { readingOf } from "./read-batches.js";
import { changedDirectory } from "./blocking-log-errors.js";
import { diskNeeds, diskSpaceRejections } from "./disk-space.js";
import { unopenedFile } from "./segment-indexer.js";
import { mapConcurrently } from "./map-concurrently.js";
import type { ScannedDirectory } from "./scan-directory.js";
import type { FoundLog } from "./scan-log.js";

const LOGS_AT_ONCE = 8;
const SYNCS_AT_ONCE = 32;

export interface BuildOptions {
  /** The destination, whose parent must exist. Its other contents, such as the quorum directory, are kept. */
  readonly into: string;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly plan: TakeoverPlan;
  readonly onProgress?: OnProgress;
}

export interface BuiltDirectory {
  readonly directoryId: Uuid;
  readonly notes: readonly string[];
  readonly linkedBytes: number;
  readonly copiedBytes: number;
}

/** The directory is durable on return. @throws TakeoverRejected or DiskFault, after which the call may be retried */
export async function buildDirectory(
  { disk }: Pick<World, "disk">,
  found: ScannedDirectory,
  options: BuildOptions,
): Promise<BuiltDirectory> {
  const { into, nodeId, directoryId, plan, onProgress } = options;
  rejectIfAny(found.inventory.refusals);
  await checkUnchanged(disk, found);
  await clear(disk, found, into);

  const links = await hasLinks(disk, found, into);
  const { logs, notes } = plannedLogs(found, options, links);
  rejectIfAny(await diskSpaceRejections(disk, into, await diskNeeds(disk, logs, into)));

  const counts = { linked: 0, copied: 0 };
  const all = logs.reduce((sum, { log }) => sum + log.inventory.bytes, 0);
  const building: Building = {
    ...readingOf(disk),
    unopened: unopenedFile(disk),
    onSegment(more, how) {
      counts[how] += more;
      onProgress?.({ step: `building ${into}`, done: counts.linked + counts.copied, all });
    },
  };
  await writeMetaProperties(disk, into, { clusterId: plan.clusterId, nodeId, directoryId });
  const files = (await mapConcurrently(logs, LOGS_AT_ONCE, (log) => buildLog(building, log))).flat();
  const syncs = [
    ...files.map((path) => () => syncFile(disk, path)),
    ...logs.map(
      ({ directory }) =>
        () =>
          disk.syncDirectory(directory),
    ),
  ];
  let done = 0;
  await mapConcurrently(syncs, SYNCS_AT_ONCE, async (sync) => {
    await sync();
    onProgress?.({ step: `syncing ${into}`, done: ++done, all: syncs.length });
  });
  await writeCheckpoints(disk, into, logs);
  await checkUnchanged(disk, found);
  await writeCleanShutdown(disk, into, FIRST_BROKER_EPOCH);
  return { directoryId, notes, linkedBytes: counts.linked, copiedBytes: counts.copied };
}

/** Tests hard links with one segment, skipping segments that are on another file system or have another owner. */
async function hasLinks(disk: Disk, { logs }: ScannedDirectory, into: string): Promise<boolean> {
  for (const { file } of logs.flatMap(({ segments }) => segments))
    if ((await disk.mayLink?.(file.path, into)) !== false) return canLink(disk, file.path, into);
  return false;
}

function rejectIfAny(rejections: readonly Rejection[]): void {
  if (rejections.length > 0) throw new TakeoverRejected(rejections);
}

async function checkUnchanged(disk: Disk, { inventory, fingerprint }: ScannedDirectory): Promise<void> {
  if ((await fingerprintOf(disk, inventory.path)) !== fingerprint) rejectIfAny([changedDirectory(inventory.path)]);
}

/** Deletes the logs of an earlier build. Fails if the directory has a partition that Kafka's directory lacks. */
async function clear(disk: Disk, found: ScannedDirectory, into: string): Promise<void> {
  const names = (await disk.list(into)).map(({ name }) => name);
  const directories = names.filter((name) => parsePartitionDirName(name) !== null);
  const kafkas = new Set(found.logs.map(keyOf));
  const isSource = names.includes(META_PROPERTIES) && (await fingerprintOf(disk, into)) === found.fingerprint;
  if (names.includes(BOOT_ID) || isSource || directories.some((name) => !kafkas.has(name))) {
    const message = `${into} contains data that was not written by a takeover of ${found.inventory.path}: move the data elsewhere, or choose another directory`;
    rejectIfAny([{ code: "folder-in-use", message }]);
  }
  await makeDirectoryDurably(disk, into);
  await unlinkDurably(disk, `${into}/${CLEAN_SHUTDOWN}`);
  await mapConcurrently(directories, LOGS_AT_ONCE, (name) => disk.removeTree(`${into}/${name}`));
}

function plannedLogs(
  found: ScannedDirectory,
  { plan, nodeId, into }: BuildOptions,
  links: boolean,
): { readonly logs: readonly PlannedLog[]; readonly notes: readonly string[] } {
  const topics = new Map(plan.topics.map((topic) => [topic.name, topic]));
  const logs: PlannedLog[] = [];
  const ofOthers: string[] = [];
  const unassigned: string[] = [];
  for (const log of found.logs) {
    const { topic: name, partition, topicId, end } = log.inventory;
    const topic = topics.get(name);
    const { replicas = [], isr = [], markers = [] } = topic?.partitions[partition] ?? {};
    if (topic === undefined || !replicas.includes(nodeId)) unassigned.push(keyOf(log));
    else if (topicId !== null && topicId !== topic.id) ofOthers.push(keyOf(log));
    else if (topic.partitions[partition]?.refetched?.includes(nodeId) !== true) {
      const committed = replicas.length === 1 ? end : log.linkedTo;
      logs.push({
        log,
        topic,
        directory: `${into}/${keyOf(log)}`,
        committed: links ? committed : -1,
        markers: isr.includes(nodeId) ? markers : [],
      });
    }
  }
  const note = (keys: readonly string[], why: string) =>
    keys.length === 0 ? [] : [`${WARNING.notCarriedOver}: ${someNames(keys)} in ${found.inventory.path} (${why})`];
  const holed = logs.filter(({ log, topic }) => log.hasGaps && !topic.isCompacted).map(({ log }) => keyOf(log));
  const holes = `${someNames(holed)} in ${found.inventory.path}: ${WARNING.offsetsMissing}, as they were in Kafka, although the topic is not compacted now`;
  return {
    logs,
    notes: [
      ...note(ofOthers, "from an earlier topic with the same name"),
      ...note(unassigned, "not assigned to this broker"),
      ...(holed.length > 0 ? [holes] : []),
    ],
  };
}

async function writeCheckpoints(disk: Disk, into: string, logs: readonly PlannedLog[]): Promise<void> {
  const write = (name: string, offsetOf: (planned: PlannedLog) => number) => {
    const offsets = new Map(logs.map((planned) => [keyOf(planned.log), offsetOf(planned)]));
    return writeFileAtomically(disk, `${into}/${name}`, encodeCheckpoint(offsets, { isSealed: name === LOG_STARTS }));
  };
  await write(LOG_STARTS, ({ log }) => log.inventory.start);
  await write(RECOVERY_POINTS, ({ log, markers }) => log.inventory.end + markers.length);
  await write(HIGH_WATERMARKS, ({ log }) => log.highWatermark);
}

function keyOf({ inventory }: FoundLog): string {
  return partitionDirName(inventory.topic, inventory.partition);
}
