/** The `kontiki status` output for full or failed disks and corrupt logs: the effect, the cause and the remedy. */
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { named, someNames } from "../../platform/format/lists.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { LogDir } from "../../client/admin/log-dirs.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type Adviser, adviserFor, commandOn } from "../common/suggested-commands.js";
import { type DeletedEarly, deletedEarlyIn } from "./disk-pressure-deletions.js";
import { type ClusterDisks, sizesIn } from "./disk-usage.js";

/** A disk in the output of `kontiki status --json`. */
export interface DiskStatus {
  readonly broker: number;
  readonly folder: string;
  /** "unknown": the broker runs an older build, or is not Kontiki. */
  readonly state: "ample" | "near" | "reserve" | "none" | "failed" | "unknown";
  readonly failure: string | null;
  /** -1 if the broker does not report the value. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly reserveBytes: number;
  readonly logBytes: number;
  /** The largest topics on the disk, in descending order of size. */
  readonly topics: readonly TopicOnDisk[];
  readonly deletedEarly: readonly DeletedEarly[];
  /** Set while Kafka's original files are kept, until `kontiki takeover finish`. */
  readonly keepsKafkaFiles?: true;
}

interface TopicOnDisk {
  readonly name: string;
  readonly bytes: number;
  readonly isTiered?: true;
  /** Present only for a compacted topic. `heldBy` is the reason, if any, that blocks compaction of most of its data. */
  readonly compaction?: { readonly heldBy: string | null };
}

export type ReplicaTrouble = "no-room" | "failed-disk";

const LARGEST = 3;
const STATE_TEXTS = { near: "near its reserve", reserve: "at its reserve", none: "full", failed: "failed" } as const;

export function diskStatuses(disks: ClusterDisks): readonly DiskStatus[] {
  return [...disks].flatMap(([broker, dirs]) =>
    dirs.map((directory) => {
      const topics = Array.from(sizesIn([directory]), ([name, { diskBytes, remoteBytes }]): TopicOnDisk => ({
        name,
        bytes: diskBytes,
        ...(remoteBytes !== undefined && { isTiered: true }),
      }));
      return {
        broker,
        folder: directory.path,
        state: stateOf(directory),
        failure: directory.failure,
        freeBytes: directory.freeBytes,
        totalBytes: directory.totalBytes,
        reserveBytes: directory.reserveBytes,
        logBytes: topics.reduce((sum, { bytes }) => sum + bytes, 0),
        topics: topics
          .sort((a, b) => b.bytes - a.bytes)
          .slice(0, LARGEST)
          .map((topic) => ({ ...topic, ...compactionIn(directory, topic) })),
        deletedEarly: deletedEarlyIn(broker, directory),
        ...(directory.keepsKafkaFiles && { keepsKafkaFiles: true }),
      };
    }),
  );
}

function compactionIn({ replicas }: LogDir, { name, bytes }: TopicOnDisk): Pick<TopicOnDisk, "compaction"> {
  const logs = replicas.flatMap(({ topic, compaction }) => (topic === name ? (compaction ?? []) : []));
  if (logs.length === 0) return {};
  const heldBytes = (some: typeof logs) => some.reduce((sum, log) => sum + log.heldBytes, 0);
  const [heldBy] = [...groupBy(logs, (log) => log.heldBy)].find(([, some]) => heldBytes(some) > bytes / 2) ?? [];
  return { compaction: { heldBy: heldBy ?? null } };
}

const stateOf = ({ error, level }: LogDir): DiskStatus["state"] => (error === "KAFKA_STORAGE_ERROR" ? "failed" : level);

export function diskProblems(disks: readonly DiskStatus[]): readonly string[] {
  return disks.flatMap(({ broker, folder: directory, state, failure, reserveBytes }) => {
    const disk = `disk ${directory} of broker ${broker}`;
    if (state === "failed")
      return [`${disk} has failed${failure === null ? "" : ` (${failure.replace(/^failed: /, "")})`}`];
    if (state === "none") return [`${disk} is full and rejects writes, including offset commits`];
    if (state !== "reserve") return [];
    return [`${disk} has less free space than its reserve of ${sizeText(reserveBytes)} and rejects writes`];
  });
}

/** Formats a table of the unhealthy disks. Empty if there are none. */
export function disksText(disks: readonly DiskStatus[]): readonly string[] {
  const rows = disks.flatMap(({ broker, folder: directory, state, freeBytes, totalBytes, logBytes, topics }) => {
    if (state === "ample" || state === "unknown") return [];
    const sizes = [totalBytes, logBytes, freeBytes].map((bytes) =>
      state === "failed" ? "-" : { figure: sizeText(bytes) },
    );
    const largest = topics.filter(({ bytes }) => bytes > 0).map(({ name, bytes }) => `${name} ${sizeText(bytes)}`);
    return [[broker, directory, STATE_TEXTS[state], ...sizes, largest.join(", ") || "-"]];
  });
  return rows.length === 0
    ? []
    : [table(["BROKER", "DISK", "STATE", "SIZE", "LOGS", "FREE", "LARGEST TOPICS"], rows), ""];
}

export function diskAdvice(disks: readonly DiskStatus[], adviser = adviserFor(null)): readonly string[] {
  const replace = ({ broker, folder: directory }: DiskStatus) =>
    `mount or repair the disk at ${directory} and restart broker ${broker}; if the disk is lost, mount an empty disk and run ${adviser.offer(`kontiki disks replace ${broker} ${quoted(directory)}`)} to rebuild it from the other replicas`;
  const failed = disks.filter(({ state }) => state === "failed");
  const short = disks.filter(({ state }) => state === "near" || state === "reserve" || state === "none");
  const diskSpaceAdvice = new Set(short.map((disk) => howToFreeDiskSpace(disk, adviser)));
  return [...failed.map(replace), ...takeoverReminder(disks), ...diskSpaceAdvice];
}

function takeoverReminder(disks: readonly DiskStatus[]): readonly string[] {
  const brokers = new Set(disks.filter((disk) => disk.keepsKafkaFiles).map(({ broker }) => broker));
  if (brokers.size === 0) return [];
  return [
    `Kafka's files are still kept on ${named("broker", [...brokers])}, so retention and compaction cannot free the disk space of records from before the takeover. Once you no longer need to roll back to Kafka, run "kontiki takeover finish" on each node, with its --config`,
  ];
}

function howToFreeDiskSpace(
  { broker, folder: directory, freeBytes, totalBytes, logBytes, topics, keepsKafkaFiles }: DiskStatus,
  adviser: Adviser,
): string {
  if (keepsKafkaFiles) return `to free disk space on broker ${broker}, finish the takeover, or enlarge the disk`;
  const otherBytes = totalBytes - freeBytes - logBytes;
  const largest = topics.find(({ name, bytes }) => bytes > 0 && !name.startsWith("__")) ?? topics[0];
  if (otherBytes > logBytes || largest === undefined)
    return `${sizeText(Math.max(0, otherBytes))} of disk ${directory} of broker ${broker} are used by files other than partition logs: delete files that do not belong to Kontiki, delete quarantined files (*.damaged*, *.unreplayed*) that you do not need, or enlarge the disk`;
  if (largest.name.endsWith("-stray"))
    return `to free disk space on broker ${broker}, delete the directory ${largest.name} in ${directory}, or enlarge the disk`;
  return `to free disk space, enlarge the disk, or ${howToShrink(largest, adviser)}; ${adviser.offer("kontiki topics list --size")} shows all topics`;
}

/** Suggests how to shrink a topic. Retention has no effect on a compact-only topic. */
function howToShrink({ name, compaction, isTiered }: TopicOnDisk, { offer }: Adviser): string {
  const alter = (setting: string) => offer(commandOn("topics alter", name, "--config", setting));
  if (isTiered)
    return `let the uploads of ${name} catch up, because the disk deletes uploaded segments by itself and keeps all others: ${offer(commandOn("topics describe", name))} shows the upload lag and errors, and remote.log.copy.disable must be false`;
  if (compaction?.heldBy === "open transaction")
    return `end the transaction that keeps ${name} from being compacted: ${offer("kontiki transactions list")} shows it`;
  if (name.startsWith("__")) return `delete groups that are no longer used: ${offer("kontiki groups list")} shows them`;
  if (compaction?.heldBy === "min.compaction.lag.ms")
    return `let newer records of ${name} be compacted: ${alter("min.compaction.lag.ms=0")}`;
  if (compaction !== undefined)
    return `move or delete ${name}: a compacted topic keeps the newest record of each key, and writing tombstones also requires disk space`;
  return `reduce the retention of ${name}: ${alter("retention.ms=MILLISECONDS")} or "retention.bytes=BYTES", which applies per partition`;
}

/** Returns a function that looks up the disk problem, if any, that prevents a replica from accepting writes. */
export function replicaTroubles(
  disks: ClusterDisks,
): (
  broker: number,
  topic: { readonly name: string; readonly isInternal: boolean },
  partition: number,
) => ReplicaTrouble | null {
  const states = new Map<string, DiskStatus["state"]>();
  const withFailed = new Set<number>();
  for (const [broker, dirs] of disks)
    for (const directory of dirs) {
      const state = stateOf(directory);
      if (state === "failed") withFailed.add(broker);
      for (const { topic, partition, isFuture } of directory.replicas)
        if (!isFuture) states.set(replicaKey(broker, topic, partition), state);
    }
  return (broker, { name, isInternal }, partition) => {
    const state = states.get(replicaKey(broker, name, partition)) ?? (withFailed.has(broker) ? "failed" : "unknown");
    if (state === "failed") return "failed-disk";
    return state === "none" || (state === "reserve" && !isInternal) ? "no-room" : null;
  };
}

export const replicaKey = (broker: number, topic: string, partition: number): string =>
  `${broker} ${topic}-${partition}`;

/** The brokers, or the bucket, whose producer state a replica waits for, by `replicaKey`. */
export function awaitedProducers(disks: ClusterDisks): ReadonlyMap<string, readonly (number | "bucket")[]> {
  const awaited = new Map<string, readonly (number | "bucket")[]>();
  for (const [broker, dirs] of disks)
    for (const { topic, partition, awaitsProducersFrom: holders } of dirs.flatMap(({ replicas }) => replicas))
      if (holders !== undefined) awaited.set(replicaKey(broker, topic, partition), holders);
  return awaited;
}

/** The first offset with a corrupt record, by `replicaKey`. */
export function corruptReplicas(disks: ClusterDisks): ReadonlyMap<string, number> {
  const corrupt = new Map<string, number>();
  for (const [broker, dirs] of disks)
    for (const { topic, partition, damagedFrom: corruptFrom } of dirs.flatMap(({ replicas }) => replicas))
      if (corruptFrom !== null) corrupt.set(replicaKey(broker, topic, partition), corruptFrom);
  return corrupt;
}

/** Returns notes that may need an administrator's attention: stray partition directories and failed compactions. */
export function diskNotes(disks: ClusterDisks): readonly string[] {
  return [...disks].flatMap(([id, dirs]) => dirs.flatMap((dir) => [...strays(id, dir), ...uncompacted(id, dir)]));
}

function strays(broker: number, { path, replicas }: LogDir): readonly string[] {
  const names = new Set(replicas.map(({ topic }) => topic).filter((topic) => topic.endsWith("-stray")));
  if (names.size === 0) return [];
  return [
    `broker ${broker} has stray partition directories in ${path} (${someNames([...names], 2)}): they are older or incomplete copies, or their topics were deleted, moved or belong to another cluster. Delete them once every partition has a leader and you miss no records`,
  ];
}

function uncompacted(broker: number, { replicas }: LogDir): readonly string[] {
  const failed = replicas.filter(({ compaction }) => compaction !== null && compaction.failed !== null);
  if (failed.length === 0) return [];
  return [
    `broker ${broker} cannot compact ${someNames(failed.map(partitionKey), 2)}: ${failed[0]?.compaction?.failed}`,
  ];
}
