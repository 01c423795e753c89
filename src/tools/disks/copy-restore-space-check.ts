/**
 * Checks whether a cluster has enough disk space for a copy or a restore. Performs no I/O: copy/disk-usage.ts reads
 * the disks.
 *
 * A disk may be filled up to its reserve. If it hosts a topic with `kontiki.retention.under.pressure=delete`, it may
 * only be filled to the threshold at which early deletion begins.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { type Settings, UNDER_PRESSURE } from "../cluster/fetch-broker-configs.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type CommandFormatter, unchangedCommand } from "../../client/cluster/connection-error-messages.js";

/** Brokers treat a retention of ten years or more as unlimited. */
const FOR_EVER_MS = 3_650 * 86_400_000;
/**
 * A safety margin, as a fraction of the reserve. Brokers need this much extra free space to leave a low-space state,
 * and indexes also use disk space.
 */
const MARGIN = 1 / 8;

/** The free space below which a broker may delete records early. A test checks that this matches the broker's rule. */
export const nearBytesOf = (reserveBytes: number): number => Math.ceil(reserveBytes * (2 + MARGIN));

export interface TargetDisk {
  readonly broker: number;
  readonly folder: string;
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** Local copies of tiered segments. Near the reserve, the broker deletes them before any other records. */
  readonly uploadedBytes?: number;
  /** A cordoned disk accepts no new partitions. */
  readonly isCordoned: boolean;
  /** Keyed by `partitionKey`. */
  readonly replicas: ReadonlyMap<string, { readonly topic: string; readonly bytes: number }>;
  /**
   * The disk's topics that are subject to early deletion, or whose configs this user may not describe. Null if not
   * looked up, because there is enough space either way.
   */
  readonly atRisk: readonly string[] | null;
}

/** The target cluster's disks, or in `unknown` the reason why they could not be read. */
export type DiskInventory = { readonly disks: readonly TargetDisk[] } | { readonly unknown: string };

export interface Incoming extends TopicPartition {
  /** The bytes that remain to be written to each replica. */
  readonly bytes: number;
  /** The replication factor. Used only if the partition does not exist yet or is being replaced. */
  readonly replicas: number;
  /** Whether the topic will be subject to early deletion under disk pressure. See `isDeletedEarly`. */
  readonly isAtRisk: boolean;
  /** Whether the records move on to a bucket, so that they need not fit on the disks. See `isUploaded`. */
  readonly isUploaded?: boolean;
}

export type DiskSpaceResult =
  | { readonly is: "enough" }
  /** The command continues, and prints `text` as a note. */
  | { readonly is: "unknown"; readonly text: string }
  | { readonly is: "short"; readonly text: string };

/** @param settings the topic's effective settings */
export function isDeletedEarly(settings: Settings): boolean {
  const retentionMs = Number(settings.get("retention.ms") ?? -1);
  return (
    settings.get(UNDER_PRESSURE) === "delete" &&
    settings.get("remote.storage.enable") !== "true" &&
    settings.get("cleanup.policy") === "delete" &&
    retentionMs >= 0 &&
    retentionMs < FOR_EVER_MS &&
    Number(settings.get("retention.bytes") ?? -1) < 0
  );
}

export const isUploaded = (settings: Settings): boolean =>
  settings.get("remote.storage.enable") === "true" && settings.get("remote.log.copy.disable") !== "true";

/** Returns the bytes that may still be written to the disk. Negative if the disk is over its limit. */
export function usableBytesOf({ freeBytes, reserveBytes, uploadedBytes = 0, atRisk }: TargetDisk): number {
  const leastBytes = Math.ceil(reserveBytes * (1 + MARGIN));
  return (
    freeBytes - (atRisk?.length === 0 ? leastBytes : Math.max(leastBytes, nearBytesOf(reserveBytes) - uploadedBytes))
  );
}

/**
 * Existing partitions are checked against their current disks. New partitions have no assignment yet, so they are
 * rejected only if no assignment could fit them.
 *
 * @param replaced topics that are deleted first, which frees their disk space
 */
export function checkDiskSpace(
  inventory: DiskInventory,
  incoming: readonly Incoming[],
  replaced: readonly string[] = [],
  aim = unchangedCommand,
): DiskSpaceResult {
  const wanted = incoming.filter((one) => one.bytes > 0 && one.isUploaded !== true);
  if (wanted.length === 0) return { is: "enough" };
  if ("unknown" in inventory) return { is: "unknown", text: `free disk space was not checked: ${inventory.unknown}` };
  const disks = inventory.disks.map((disk) => without(withoutUploaded(disk), new Set(replaced)));
  const existing = new Set(disks.flatMap(({ replicas }) => [...replicas.keys()]));
  const byKey = new Map(wanted.map((one) => [partitionKey(one), one]));
  const left: TargetDisk[] = [];
  for (const found of disks) {
    const own = [...found.replicas.keys()].flatMap((key) => byKey.get(key) ?? []);
    const [disk, bytes] = [withRisksOf(own, found), sum(own, (one) => one.bytes)];
    if (bytes > 0 && bytes > usableBytesOf(disk)) return { is: "short", text: shortText(disk, bytes, aim) };
    if (!disk.isCordoned) left.push({ ...disk, freeBytes: disk.freeBytes - bytes });
  }
  const unplaced = wanted.filter((one) => !existing.has(partitionKey(one)));
  return unplaced.length === 0 ? { is: "enough" } : checkSpaceForUnplaced(left, unplaced, aim);
}

function checkSpaceForUnplaced(
  found: readonly TargetDisk[],
  unplaced: readonly Incoming[],
  aim: CommandFormatter,
): DiskSpaceResult {
  // The disks that will host early-deletion topics are known only if all new topics are of that kind, or there is a
  // single disk.
  const disks =
    unplaced.every((one) => one.isAtRisk) || found.length === 1
      ? found.map((one) => withRisksOf(unplaced, one))
      : found;
  const brokers = [...groupBy(disks, ({ broker }) => broker).values()].map((own) =>
    own.map((one) => Math.max(0, usableBytesOf(one))),
  );
  const replicasOf = (one: Incoming) => Math.min(one.replicas, Math.max(1, brokers.length));
  const [once, all] = [sum(unplaced, (one) => one.bytes), sum(unplaced, (one) => one.bytes * replicasOf(one))];
  // A broker hosts at most one replica of each partition.
  const usable = sum(brokers, (capacities) => Math.min(once, sum(capacities, Number)));
  const [only] = disks;
  if (all > usable && only !== undefined && disks.length === 1) return { is: "short", text: shortText(only, all, aim) };
  const names = someNames(disks.map((one) => `${one.folder} of broker ${one.broker} has ${usableSpaceText(one)}`));
  const short = (what: string) =>
    ({
      is: "short",
      text: `not enough disk space for ${what}: ${names || "no disk accepts new partitions"}${remedy(disks, aim)}`,
    }) as const;
  if (all > usable) return short(`${sizeText(once)}, which is ${sizeText(all)} with all replicas`);
  const fits = (one: Incoming) =>
    brokers.filter((capacities) => capacities.some((capacity) => capacity >= one.bytes)).length >= replicasOf(one);
  const large = unplaced.find((one) => !fits(one));
  if (large === undefined) return { is: "enough" };
  return short(`${counted(replicasOf(large), "replica")} of ${partitionKey(large)} with ${sizeText(large.bytes)}`);
}

/** Builds the out-of-space message: the disk, the limit that applies, and how to free space. */
export function shortText(disk: TargetDisk, bytes: number, aim = unchangedCommand): string {
  return `not enough disk space for ${sizeText(bytes)}: disk ${disk.folder} of broker ${disk.broker} has ${usableSpaceText(disk)}${remedy([disk], aim)}`;
}

function usableSpaceText(disk: TargetDisk): string {
  const limit = disk.atRisk?.length === 0 ? "it reaches its reserve" : "records are deleted early to free space";
  return `${sizeText(Math.max(0, usableBytesOf(disk)))} left before ${limit}`;
}

function remedy(disks: readonly TargetDisk[], aim: CommandFormatter): string {
  const atRisk = [...new Set(disks.flatMap((disk) => disk.atRisk ?? []))].sort();
  const risk =
    atRisk.length === 0 ? "" : ` (${someNames(atRisk)} may lose records, because of ${UNDER_PRESSURE}=delete)`;
  return `${risk}; enlarge the disk, or free disk space: "${aim("kontiki topics list --size")}" shows the size of each topic`;
}

const withoutUploaded = ({ uploadedBytes = 0, ...disk }: TargetDisk): TargetDisk => ({
  ...disk,
  freeBytes: disk.freeBytes + uploadedBytes,
});

function without(disk: TargetDisk, topics: ReadonlySet<string>): TargetDisk {
  if (topics.size === 0) return disk;
  const freed = sum([...disk.replicas.values()], ({ topic, bytes }) => (topics.has(topic) ? bytes : 0));
  return {
    ...disk,
    freeBytes: disk.freeBytes + freed,
    replicas: new Map([...disk.replicas].filter(([, { topic }]) => !topics.has(topic))),
    atRisk: disk.atRisk?.filter((topic) => !topics.has(topic)) ?? null,
  };
}

function withRisksOf(incoming: readonly Incoming[], disk: TargetDisk): TargetDisk {
  const added = incoming.flatMap(({ topic, isAtRisk }) => (isAtRisk ? topic : []));
  return added.length === 0 ? disk : { ...disk, atRisk: [...new Set([...(disk.atRisk ?? []), ...added])] };
}

function sum<T>(ones: readonly T[], of: (one: T) => number): number {
  return ones.reduce((total, one) => total + of(one), 0);
}
