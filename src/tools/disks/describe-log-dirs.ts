/** Reads a broker's log directories with DescribeLogDirs, and finds one by the path that a user typed. */
import { describeLogDirs, isStray, type ReplicaLog } from "../../client/admin/log-dirs.js";
import { hasFailed } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { type DeletedEarly, deletedEarlyIn } from "../cluster/disk-pressure-deletions.js";

export interface BrokerDisk {
  readonly broker: number;
  readonly folder: string;
  readonly state: "ok" | "nearly full" | "full" | "failed";
  readonly cordoned: boolean;
  /** The reason why the disk failed, or null. */
  readonly failure: string | null;
  /** Null if unknown. */
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
  readonly replicas: readonly ReplicaLog[];
  /** Future replicas, which are being copied here from the broker's other disks. */
  readonly arriving: readonly ReplicaLog[];
  readonly deletedEarly: readonly DeletedEarly[];
}

const STATES: { readonly [level: string]: BrokerDisk["state"] } = {
  near: "nearly full",
  reserve: "full",
  none: "full",
};

/** @param partitions the partitions whose replicas are listed, or null for all @throws UserError */
export async function disksOf(
  client: KafkaClient,
  broker: number,
  partitions: readonly TopicPartition[] | null = null,
): Promise<readonly BrokerDisk[]> {
  const described = await describeLogDirs(client, partitions);
  if (hasFailed(described))
    throw rejectionOf(`cannot list the disks of broker ${broker}`, described, permissionFor(client, "DescribeLogDirs"));
  return described.dirs.map((dir): BrokerDisk => {
    const logs = dir.replicas.filter((log) => !isStray(log));
    return {
      broker,
      folder: dir.path,
      state: dir.error === "NONE" ? (STATES[dir.level] ?? "ok") : "failed",
      cordoned: dir.isCordoned,
      failure: dir.error === "NONE" ? null : (dir.failure ?? dir.error),
      freeBytes: dir.freeBytes < 0 ? null : dir.freeBytes,
      totalBytes: dir.totalBytes < 0 ? null : dir.totalBytes,
      replicas: logs.filter(({ isFuture }) => !isFuture),
      arriving: logs.filter(({ isFuture }) => isFuture),
      deletedEarly: deletedEarlyIn(broker, dir),
    };
  });
}

/**
 * @param folder a path from the broker's `log.dirs`, possibly with a trailing slash from shell completion
 * @throws UserError
 */
export function diskNamed(disks: readonly BrokerDisk[], broker: number, directory: string): BrokerDisk {
  const plain = (path: string) =>
    path
      .trim()
      .replace(/[\\/]+/g, "/")
      .replace(/(.)\/$/, "$1");
  const disk = disks.find((disk) => plain(disk.folder) === plain(directory));
  if (disk !== undefined) return disk;
  throw new UserError(
    `broker ${broker} has no directory ${directory} in log.dirs; it has ${disks.map((disk) => disk.folder).join(", ")}`,
  );
}

export const bytesOf = (replicas: readonly ReplicaLog[]): number => replicas.reduce((sum, { bytes }) => sum + bytes, 0);
