/** Measures the disks before each batch, because clients keep writing and brokers delete files with a delay. */
import { alterReplicaLogDirs, describeLogDirs } from "../../client/admin/log-dirs.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type Disk, headroomOf, MAX_DISK_USAGE, type Move } from "./cluster-model.js";
import { diskOf } from "./cluster-state.js";
import { sumOf } from "./even-out.js";

/** The fraction of a disk by which its usage may exceed the plan, for records that were written since. */
export const GROWTH = 0.05;
/** Several times the default of `file.delete.delay.ms`. */
const WAIT_MS = 300_000;
const POLL_MS = 5_000;

type BrokerDisk = Disk & { readonly broker: number };

const isTarget = (disk: BrokerDisk, { targets = [] }: Move) =>
  targets.some(({ broker, path }) => broker === disk.broker && path === disk.path);

/**
 * The leading moves that fit concurrently. Disks with the same size and usage may be one file system, so each is
 * charged for the copies to all of them. If they are not, the batch is only smaller than it could be.
 */
export function fittingMoves(moves: readonly Move[], disks: readonly BrokerDisk[]): readonly Move[] {
  const copies: { readonly disk: Disk; readonly bytes: number }[] = [];
  const isAlike = (a: Disk, b: Disk) =>
    a.totalBytes === b.totalBytes && Math.abs(a.usedBytes - b.usedBytes) <= a.totalBytes / 100;
  const end = moves.findIndex((move, i) => {
    const targets = disks.filter((disk) => isTarget(disk, move));
    copies.push(...targets.map((disk) => ({ disk, bytes: move.bytes })));
    const needed = (disk: Disk) =>
      i === 0 ? move.bytes : sumOf(copies, (one) => (isAlike(one.disk, disk) ? one.bytes : 0));
    return targets.some((disk) => needed(disk) > headroomOf(disk, MAX_DISK_USAGE + GROWTH));
  });
  return end < 0 ? moves : moves.slice(0, end);
}

/** Measures the brokers' disks until `isEnough` accepts them or the time is up, and returns the last measurement. */
export async function awaitDiskSpace(
  cluster: ClusterClient,
  ids: readonly number[],
  isEnough: (disks: readonly BrokerDisk[]) => boolean,
  note?: (text: string) => void,
): Promise<readonly BrokerDisk[]> {
  const measure = async (broker: number) => {
    const dirs = (await cluster.tryBroker(broker, (client) => describeLogDirs(client, [])))?.dirs ?? [];
    return dirs.filter(({ totalBytes }) => totalBytes > 0).map((dir) => ({ ...diskOf(dir), broker }));
  };
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const disks = (await Promise.all(ids.map(measure))).flat();
    if (isEnough(disks) || waitedMs >= WAIT_MS) return disks;
    if (waitedMs === 0) note?.("waiting for disk space: brokers delete moved replicas after file.delete.delay.ms");
    await cluster.clock.sleep(POLL_MS);
  }
}

/**
 * Selects the moves that start now, and tells brokers with several log directories which one to use.
 *
 * @param wait if false, all moves start
 */
export async function prepareBatch(
  cluster: ClusterClient,
  moves: readonly Move[],
  wait: boolean,
  note: (text: string) => void,
): Promise<readonly Move[]> {
  const ids = [...new Set(moves.flatMap(({ targets = [] }) => targets.map(({ broker }) => broker)))];
  const select = (disks: readonly BrokerDisk[]) => (wait ? fittingMoves(moves, disks) : moves);
  const disks = await awaitDiskSpace(cluster, ids, (now) => select(now).length > 0, note);
  const batch = select(disks);
  if (batch.length === 0 && moves[0] !== undefined)
    throw new UserError(
      `${partitionKey(moves[0])} no longer fits on its target disk: run the command again for a new plan; completed moves are kept`,
    );
  for (const disk of disks) {
    const { broker, path = "" } = disk;
    const coming = batch.filter((move) => isTarget(disk, move));
    // As in Kafka, the broker responds that it has no such replica, and remembers the directory.
    if (coming.length > 0 && disks.some((other) => other !== disk && other.broker === broker))
      await cluster.tryBroker(broker, (client) => alterReplicaLogDirs(client, coming, { path }));
  }
  return batch;
}
