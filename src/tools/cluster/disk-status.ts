/** What `kontiki status` says of disks that are short of room or have failed: what follows from it, what takes the room, and what mends it. */
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/table.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { commandOn } from "../common/advice.js";
import { quoted } from "../../platform/format/shell.js";
import { sizeText } from "../../platform/format/sizes.js";
import { replicaKey } from "./broker-states.js";
import { type DeletedEarly, deletedEarlyIn } from "./deleted-early.js";
import { sizesIn } from "./topic-sizes.js";

type Directory = DescribeLogDirsResponse["results"][number];
type Disks = ReadonlyMap<number, DescribeLogDirsResponse>;

/** As `kontiki status --json` prints it. */
export interface DiskStatus {
  readonly broker: number;
  readonly folder: string;
  /** "unknown": the broker is of an older build, or is not Kontiki. */
  readonly state: "ample" | "near" | "reserve" | "none" | "failed" | "unknown";
  readonly failure: string | null;
  /** -1 where the broker does not say. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly reserveBytes: number;
  readonly logBytes: number;
  /** The largest first. */
  readonly topics: readonly TopicOnDisk[];
  readonly deletedEarly: readonly DeletedEarly[];
}

interface TopicOnDisk {
  readonly name: string;
  readonly bytes: number;
  /** Only of a compacted topic: what keeps most of it from being compacted, if anything does. */
  readonly compaction?: { readonly heldBy: string | null };
}

export type ReplicaTrouble = "no-room" | "failed-disk";

const LARGEST = 3;
const STATE_TEXTS = { near: "near its reserve", reserve: "at its reserve", none: "full", failed: "failed" } as const;

export function diskStatuses(disks: Disks): readonly DiskStatus[] {
  return [...disks].flatMap(([broker, { results }]) =>
    results.map((directory) => {
      const topics = Array.from(sizesIn([directory]), ([name, { diskBytes }]) => ({ name, bytes: diskBytes }));
      return {
        broker,
        folder: directory.logDir,
        state: stateOf(directory),
        failure: directory.failure,
        freeBytes: Number(directory.usableBytes),
        totalBytes: Number(directory.totalBytes),
        reserveBytes: Number(directory.reserveBytes),
        logBytes: topics.reduce((sum, { bytes }) => sum + bytes, 0),
        topics: topics
          .sort((a, b) => b.bytes - a.bytes)
          .slice(0, LARGEST)
          .map((topic) => ({ ...topic, ...compactionIn(directory, topic) })),
        deletedEarly: deletedEarlyIn(broker, directory),
      };
    }),
  );
}

function compactionIn({ topics }: Directory, { name, bytes }: TopicOnDisk): Pick<TopicOnDisk, "compaction"> {
  const logs = topics.flatMap((one) => (one.name === name ? one.partitions.flatMap((log) => log.compaction) : []));
  if (logs.length === 0) return {};
  const heldBytes = (some: typeof logs) => some.reduce((sum, one) => sum + Number(one.heldBytes), 0);
  const [heldBy] = [...groupBy(logs, (one) => one.heldBy)].find(([, some]) => heldBytes(some) > bytes / 2) ?? [];
  return { compaction: { heldBy: heldBy ?? null } };
}

function stateOf({ errorCode, level }: Directory): DiskStatus["state"] {
  if (errorName(errorCode) === "KAFKA_STORAGE_ERROR") return "failed";
  return (["ample", "near", "reserve", "none"] as const).find((one) => one === level) ?? "unknown";
}

export function diskProblems(disks: readonly DiskStatus[]): readonly string[] {
  return disks.flatMap(({ broker, folder, state, failure, reserveBytes }) => {
    const disk = `disk ${folder} of broker ${broker}`;
    if (state === "failed")
      return [`${disk} has failed${failure === null ? "" : ` (${failure.replace(/^failed: /, "")})`}`];
    if (state === "none") return [`${disk} is full and takes no records, nor offsets of groups`];
    if (state !== "reserve") return [];
    return [`${disk} has reached its reserve of ${sizeText(reserveBytes)} and takes no records`];
  });
}

/** Nothing while all disks are well. */
export function disksText(disks: readonly DiskStatus[]): readonly string[] {
  const rows = disks.flatMap(({ broker, folder, state, freeBytes, totalBytes, logBytes, topics }) => {
    if (state === "ample" || state === "unknown") return [];
    const sizes = [totalBytes, logBytes, freeBytes].map((bytes) =>
      state === "failed" ? "-" : { figure: sizeText(bytes) },
    );
    const largest = topics.filter(({ bytes }) => bytes > 0).map(({ name, bytes }) => `${name} ${sizeText(bytes)}`);
    return [[broker, folder, STATE_TEXTS[state], ...sizes, largest.join(", ") || "-"]];
  });
  return rows.length === 0
    ? []
    : [table(["BROKER", "DISK", "STATE", "SIZE", "LOGS", "FREE", "LARGEST TOPICS"], rows), ""];
}

export function diskAdvice(disks: readonly DiskStatus[]): readonly string[] {
  const replace = ({ broker, folder }: DiskStatus) =>
    `mount or repair the disk at ${folder} and restart broker ${broker}; if it is lost, mount an empty one, and "kontiki disks replace ${broker} ${quoted(folder)}" fills it from the other replicas`;
  const failed = disks.filter(({ state }) => state === "failed");
  const short = disks.filter(({ state }) => state === "near" || state === "reserve" || state === "none");
  return [...failed.map(replace), ...new Set(short.map(howToMakeRoom))];
}

function howToMakeRoom({ broker, folder, freeBytes, totalBytes, logBytes, topics }: DiskStatus): string {
  const otherBytes = totalBytes - freeBytes - logBytes;
  const largest = topics.find(({ name, bytes }) => bytes > 0 && !name.startsWith("__")) ?? topics[0];
  if (otherBytes > logBytes || largest === undefined)
    return `${sizeText(Math.max(0, otherBytes))} of disk ${folder} of broker ${broker} are not its logs: remove other files there, or enlarge the disk`;
  if (largest.name.endsWith("-stray"))
    return `to make room on broker ${broker}, delete the folder ${largest.name} in ${folder}, or enlarge the disk`;
  return `to make room, enlarge the disk, or ${howToShrink(largest)}; "kontiki topics list --size" shows all topics`;
}

/** Retention does nothing to a topic that is only compacted. */
function howToShrink({ name, compaction }: TopicOnDisk): string {
  const alter = (setting: string) => `"${commandOn("topics alter", name, "--config", setting)}"`;
  if (compaction?.heldBy === "open transaction")
    return `end the transaction that keeps ${name} from being compacted: "kontiki transactions list" shows it`;
  if (name.startsWith("__")) return `delete groups that are no longer used: "kontiki groups list" shows them`;
  if (compaction?.heldBy === "min.compaction.lag.ms")
    return `let newer records of ${name} be compacted: ${alter("min.compaction.lag.ms=0")}`;
  if (compaction !== undefined)
    return `move or delete ${name}: it is compacted, so it keeps the newest record of each key, and a tombstone needs room too`;
  return `keep less of ${name}: ${alter("retention.ms=MILLISECONDS")} or "retention.bytes=BYTES", which counts for each partition`;
}

/** Why a replica cannot take records, as far as its disk is the reason. */
export function replicaTroubles(
  disks: Disks,
): (
  broker: number,
  topic: { readonly name: string; readonly isInternal: boolean },
  partition: number,
) => ReplicaTrouble | null {
  const states = new Map<string, DiskStatus["state"]>();
  const withFailed = new Set<number>();
  for (const [broker, { results }] of disks)
    for (const directory of results) {
      const state = stateOf(directory);
      if (state === "failed") withFailed.add(broker);
      for (const { name, partitions } of directory.topics)
        for (const { partitionIndex, isFutureKey } of partitions)
          if (!isFutureKey) states.set(replicaKey(broker, name, partitionIndex), state);
    }
  return (broker, { name, isInternal }, partition) => {
    const state = states.get(replicaKey(broker, name, partition)) ?? (withFailed.has(broker) ? "failed" : "unknown");
    if (state === "failed") return "failed-disk";
    return state === "none" || (state === "reserve" && !isInternal) ? "no-room" : null;
  };
}
