/**
 * `kontiki topics move --disk`: moves a topic's replicas to another log directory on the same brokers, while the topic
 * stays online.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { named } from "../../platform/format/lists.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { sizeText } from "../../platform/format/sizes.js";
import { alterReplicaLogDirs } from "../../client/admin/log-dirs.js";
import { describeTopic } from "../../client/admin/topics.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { existingTopic } from "../cluster/topics.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { type BrokerDisk, bytesOf, diskNamed, disksOf } from "./describe-log-dirs.js";
import { CopyProgress } from "./copy-progress.js";

const POLL_MS = 250;
const REMOVED = "another command has deleted the topic, or moved some of its replicas to other brokers";

export interface DiskMoveOptions extends Pick<ProgressLine, "everyMs" | "note" | "warn"> {
  readonly directory: string;
  /** Null selects all brokers that host the topic. */
  readonly brokers: readonly number[] | null;
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
  /** Bytes per second on each broker; null: no limit. */
  readonly throttle: number | null;
  readonly wait: boolean;
}

/** The replicas of a topic that one broker should move to one log directory. */
interface BrokerMove {
  readonly broker: number;
  readonly directory: string;
  readonly topic: string;
  readonly partitions: readonly number[];
}

const partitionsOf = ({ topic, partitions }: Pick<BrokerMove, "topic" | "partitions">) =>
  partitions.map((partition) => ({ topic, partition }));

export async function moveToDisk(client: KafkaClient, name: string, options: DiskMoveOptions): Promise<CommandResult> {
  await existingTopic(client, name, `cannot move topic ${name}`);
  return withClusterClient(client, async (cluster) => {
    const { directory, wait, throttle } = options;
    await cluster.lookUp([]); // discovers the brokers' addresses
    const held = chosen(await partitionsByBroker(cluster, name), name, options);
    const moves = await concurrentFlatMap(held, async ([broker, partitions]) => {
      const move = { broker, directory, topic: name, partitions };
      return [
        checked(move, await requireResponse(cluster, broker, (client) => disksOf(client, broker, partitionsOf(move)))),
      ];
    });
    for (const move of moves) await requireResponse(cluster, move.broker, (client) => submit(client, move, throttle));
    if (wait) await waitForMoves(cluster, moves, options);
    const count = moves.reduce((sum, { partitions }) => sum + partitions.length, 0);
    const brokers = named("broker", [...held.keys()]);
    return {
      text: wait
        ? `${counted(count, "replica")} of ${name} ${count === 1 ? "is" : "are"} in ${directory} on ${brokers}`
        : `${name} is moving to ${directory} on ${brokers}: "kontiki disks list" shows the progress, "kontiki topics move ${quoted(name)} --cancel" cancels the remaining moves`,
      data: {
        name,
        done: wait,
        replicas: moves.flatMap((one) =>
          one.partitions.map((partition) => ({ partition, broker: one.broker, folder: one.directory })),
        ),
      },
    };
  });
}

/** Cancels the topic's moves between log directories. @returns the replicas whose moves were cancelled */
export async function cancelDiskMoves(cluster: ClusterClient, topic: string) {
  await cluster.lookUp([]);
  return concurrentFlatMap(await partitionsByBroker(cluster, topic), async ([broker, all]) => {
    const cancel = async (client: KafkaClient) => {
      const disks = await disksOf(client, broker, partitionsOf({ topic, partitions: all }));
      const moving = new Set(disks.flatMap(({ arriving }) => arriving.map(({ partition }) => partition)));
      return concurrentFlatMap(disks, async ({ folder: directory, replicas }) => {
        const partitions = replicas.map(({ partition }) => partition).filter((partition) => moving.has(partition));
        if (partitions.length > 0) await submit(client, { broker, directory, topic, partitions }, null);
        return partitions.map((partition) => ({ partition, broker, folder: directory }));
      });
    };
    return (await cluster.tryBroker(broker, cancel)) ?? [];
  });
}

/** Returns the partitions on each broker, sorted by broker id. Empty if the topic does not exist. */
async function partitionsByBroker(cluster: ClusterClient, topic: string): Promise<ReadonlyMap<number, number[]>> {
  const { partitions } = await cluster.anyBroker((client) => describeTopic(client, topic));
  const replicas = partitions
    .flatMap(({ partition, replicas }) => replicas.map((broker) => ({ broker, partition })))
    .sort((a, b) => a.broker - b.broker || a.partition - b.partition);
  const groups = groupBy(replicas, ({ broker }) => broker);
  return new Map(Array.from(groups, ([broker, some]) => [broker, some.map(({ partition }) => partition)]));
}

/** @throws UserError */
function chosen(
  held: ReadonlyMap<number, readonly number[]>,
  topic: string,
  { brokers, partitions }: DiskMoveOptions,
): ReadonlyMap<number, readonly number[]> {
  const all = new Set([...held.values()].flat());
  const unknown = partitions?.find((partition) => !all.has(partition));
  if (unknown !== undefined)
    throw new UserError(
      `${topic} has no partition ${unknown}; it has ${counted(all.size, "partition")}, numbered from 0`,
    );
  const wanted = new Set(partitions ?? all);
  const some = [...held]
    .map(([broker, its]) => [broker, its.filter((partition) => wanted.has(partition))] as const)
    .filter(([, its]) => its.length > 0);
  const ids = some.map(([broker]) => broker);
  const idle = brokers?.find((broker) => !ids.includes(broker));
  if (idle !== undefined)
    throw new UserError(
      `broker ${idle} has no replica of ${partitions === null ? topic : "these partitions"}: the replicas are on ${named("broker", ids)}`,
    );
  return new Map(some.filter(([broker]) => brokers?.includes(broker) ?? true));
}

/**
 * Validates a move before any broker starts.
 * @returns the move, with the path as the broker reports it
 * @throws UserError
 */
function checked(move: BrokerMove, disks: readonly BrokerDisk[]): BrokerMove {
  const { broker, topic } = move;
  const target = diskNamed(disks, broker, move.directory);
  const { folder: directory, failure, cordoned, freeBytes } = target;
  const elsewhere = disks.flatMap((disk) => (disk === target ? [] : disk.replicas));
  const bytes = bytesOf(elsewhere) - bytesOf(target.arriving);
  const moveError = (why: string) => new UserError(`cannot move ${topic} to ${directory} on broker ${broker}: ${why}`);
  if (failure !== null) throw moveError(`that disk has failed (${failure})`);
  if (cordoned && elsewhere.length > 0) throw moveError("the directory is in cordoned.log.dirs");
  if (bytes > (freeBytes ?? Infinity))
    throw moveError(
      `${sizeText(bytes)} do not fit into ${sizeText(freeBytes ?? 0)} of free disk space; move fewer partitions with --partition`,
    );
  return { ...move, directory };
}

async function requireResponse<T>(
  cluster: ClusterClient,
  id: number,
  ask: (client: KafkaClient) => Promise<T>,
): Promise<T> {
  const response = await cluster.tryBroker(id, ask);
  if (response === null)
    throw new UserError(`broker ${id} is down or does not respond: select the other brokers with --broker`);
  return response;
}

/** REPLICA_NOT_AVAILABLE is harmless: the broker will create the replica in the requested directory. */
const IGNORED: readonly string[] = ["NONE", "REPLICA_NOT_AVAILABLE"];

async function submit(client: KafkaClient, move: BrokerMove, bytesPerSecond: number | null): Promise<void> {
  const results = await alterReplicaLogDirs(client, partitionsOf(move), { path: move.directory, bytesPerSecond });
  const failure = results.find(({ error }) => !IGNORED.includes(error));
  if (failure === undefined) return;
  const what = `cannot move ${partitionKey(failure)} on broker ${move.broker}`;
  throw rejectionOf(what, failure, permissionFor(client, "AlterReplicaLogDirs"));
}

/**
 * Waits for the moves. A restarted broker resumes its moves without the throttle, so they are resubmitted.
 * @throws UserError after all moves have ended, if any failed
 */
async function waitForMoves(cluster: ClusterClient, moves: readonly BrokerMove[], options: DiskMoveOptions) {
  const progress = new CopyProgress(cluster.clock, options);
  const silent = new Set<number>();
  const total = moves.reduce((sum, { partitions }) => sum + partitions.length, 0);
  for (let failedBefore = false; ; await cluster.clock.sleep(POLL_MS)) {
    if (silent.size > 0) await cluster.lookUp([]);
    const held = await partitionsByBroker(cluster, moves[0]?.topic ?? "");
    const states = await concurrentFlatMap(moves, async (move) => {
      const { broker } = move;
      const assigned = new Set(held.get(broker));
      // Skip partitions that were deleted or reassigned to another broker.
      const partitions = move.partitions.filter((partition) => assigned.has(partition));
      const disks = await cluster.tryBroker(broker, (client) => disksOf(client, broker, partitionsOf(move)));
      const found = statesOf({ ...move, partitions }, disks ?? []);
      const moving = found.filter(({ state }) => state === "moving").map(({ partition }) => partition);
      if (disks === null) progress.blocked(`waiting for broker ${broker}, which does not respond`);
      if (disks === null) silent.add(broker);
      else if (moving.length > 0 && silent.delete(broker))
        await cluster.tryBroker(broker, (client) => submit(client, { ...move, partitions: moving }, options.throttle));
      return found;
    });
    const failure = states.find(({ failure }) => failure !== null)?.failure ?? null;
    const moved = states.filter(({ state }) => state === "moved").length;
    const count = `${moved} of ${counted(total, "replica")} moved`;
    const isOver = states.every(({ state }) => state === "moved" || state === "failed");
    if (isOver && failure === null && states.length === total) return;
    if (isOver && failedBefore) throw new UserError(`${failure ?? REMOVED}; ${count}`);
    failedBefore = isOver; // Confirm a failure with a second poll, because DescribeLogDirs is not atomic across disks.
    const copiedBytes = states.reduce((sum, one) => sum + one.copiedBytes, 0);
    if (progress.isDue) progress.show(count, { copiedBytes, bytes: states.reduce((sum, one) => sum + one.bytes, 0) });
  }
}

function statesOf({ broker, directory, topic, partitions }: BrokerMove, disks: readonly BrokerDisk[]) {
  const originals = new Map(disks.flatMap((disk) => disk.replicas.map((one) => [one.partition, { ...one, disk }])));
  const copies = new Map(disks.find((disk) => disk.folder === directory)?.arriving.map((one) => [one.partition, one]));
  const broken = disks.find(({ failure }) => failure !== null);
  return partitions.map((partition) => {
    const [original, copy] = [originals.get(partition), copies.get(partition)];
    const bytes = original?.bytes ?? 0;
    const known = { partition, bytes, copiedBytes: copy?.bytes ?? 0, failure: null };
    if (original?.disk.folder === directory) return { ...known, state: "moved", copiedBytes: bytes } as const;
    if (copy !== undefined) return { ...known, state: "moving" } as const;
    if (original === undefined && broken === undefined) return { ...known, state: "not open" } as const;
    const why =
      original === undefined
        ? `the disk of ${broken?.folder} has failed`
        : (original.moveFailure ?? "another command has cancelled the move or changed it");
    const failure = `broker ${broker} has not moved ${partitionKey({ topic, partition })}: ${why}`;
    return { ...known, state: "failed", failure } as const;
  });
}
