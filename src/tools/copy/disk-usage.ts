/** Reads the disk usage of the target cluster of a copy or restore, as input for disks/copy-restore-space-check.ts. */
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { nullOnError, Retriable } from "../../client/cluster/errors.js";
import { UNDER_PRESSURE } from "../cluster/fetch-broker-configs.js";
import {
  type Incoming,
  isDeletedEarly,
  nearBytesOf,
  checkDiskSpace,
  type DiskSpaceResult,
  type DiskInventory,
  type TargetDisk,
} from "../disks/copy-restore-space-check.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { errorOf, grantAdvice, permissionFor } from "../../client/cluster/error-responses.js";
import {
  describeLogDirs,
  diskOnlyBytes,
  isStray,
  mayDescribeLogDirs,
  uploadedBytesOf,
} from "../../client/admin/log-dirs.js";
import { configValues } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";

/** Selects a dedicated connection, because responses are ordered and appends wait for replication. */
const CONNECTION_INDEX = -1;
const ABOUT_PRESSURE: readonly string[] = [
  UNDER_PRESSURE,
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "remote.storage.enable",
];

export const isOfCoordinator = (topic: string) =>
  /^__(consumer_offsets|transaction_state|share_group_state)$/.test(topic);

/** Checks the disk space before anything is changed. @param replaced topics that will be deleted first */
export async function checkTargetDiskSpace(
  side: ClusterClient,
  incoming: readonly Incoming[],
  replaced: readonly string[] = [],
  aim = side.aim,
): Promise<DiskSpaceResult> {
  const bytes = incoming.reduce((sum, one) => sum + one.bytes, 0);
  if (bytes === 0) return { is: "enough" };
  await side.lookUp([]);
  const { inventory, silent } = await readDiskUsage(side, bytes);
  const result = checkDiskSpace(inventory, incoming, replaced, aim);
  if (silent.length === 0 || "unknown" in inventory) return result;
  const text = `free disk space was not checked: broker ${silent.join(", ")} is not responding`;
  return { is: "unknown", text: result.is === "short" ? `${text}; on the remaining brokers, ${result.text}` : text };
}

/**
 * @param bytes the maximum that any disk will receive; if that leaves ample space, topic settings are not read
 * @returns `silent` lists the brokers that are in the metadata but do not respond
 */
export async function readDiskUsage(
  side: ClusterClient,
  bytes: number,
): Promise<{ readonly inventory: DiskInventory; readonly silent: readonly number[] }> {
  const { brokers } = side;
  const found = await Promise.all(
    brokers.map((broker) =>
      nullOnError(
        side.atBroker(broker, (client) => disksAt(client, broker, bytes), CONNECTION_INDEX),
        Retriable,
      ),
    ),
  );
  const disks = found.flatMap((one) => (one !== null && "disks" in one ? one.disks : []));
  const inventory = found.find((one) => one !== null && "unknown" in one) ?? { disks };
  return { inventory, silent: brokers.filter((_, i) => found[i] === null) };
}

/** Returns the given topics whose records are currently subject to deletion under disk pressure. */
export async function pressedTopics(side: ClusterClient, names: readonly string[]): Promise<readonly string[]> {
  const { inventory } = await readDiskUsage(side, 0);
  const pressed = new Set("disks" in inventory ? inventory.disks.flatMap(({ atRisk }) => atRisk ?? []) : []);
  return names.filter((name) => pressed.has(name));
}

async function disksAt(client: KafkaClient, broker: number, bytes: number): Promise<DiskInventory> {
  const unreported = { unknown: `broker ${broker} does not report its free disk space` };
  if (!(await client.may("describe")))
    return {
      unknown: `this user is not authorized to describe the cluster${grantAdvice(permissionFor(client, "DescribeLogDirs"))}`,
    };
  if (!(await mayDescribeLogDirs(client))) return unreported;
  const described = await describeLogDirs(client);
  if (hasFailed(described)) return { unknown: errorOf(`the disks of broker ${broker}`, described).message };
  const disks: TargetDisk[] = [];
  for (const { error, path: logDir, freeBytes, reserveBytes, isCordoned, replicas: logs } of described.dirs) {
    if (error !== "NONE") continue; // a failed disk receives no records
    if (freeBytes < 0 || reserveBytes < 0) return unreported;
    const own = logs.filter((log) => !isStray(log));
    const replicas = own.map((log) => [partitionKey(log), { topic: log.topic, bytes: diskOnlyBytes(log) }] as const);
    const names = [...new Set(own.map(({ topic }) => topic))].filter((name) => !isOfCoordinator(name));
    const atRisk = freeBytes - bytes >= nearBytesOf(reserveBytes) ? null : await atRiskOf(client, names);
    const space = { freeBytes, reserveBytes, uploadedBytes: uploadedBytesOf(own) };
    disks.push({ broker, folder: logDir, ...space, isCordoned, replicas: new Map(replicas), atRisk });
  }
  return { disks };
}

/**
 * Returns the topics that disk pressure can delete records from, including topics whose settings are unreadable.
 * Queries the disk's own broker, whose defaults may differ from the cluster's.
 */
async function atRiskOf(client: KafkaClient, names: readonly string[]): Promise<readonly string[]> {
  const settings = await configValues(client, "topic", names, ABOUT_PRESSURE);
  return names.filter((name) => {
    const own = settings.get(name);
    return own === undefined || own.size === 0 || isDeletedEarly(own);
  });
}
