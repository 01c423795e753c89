/** `kontiki topics move`: reassigns a topic's replicas to other brokers, while the topic stays online. */
import { counted } from "../../platform/base/plurals.js";
import { nodeId, type NodeId } from "../../platform/base/branded-id-types.js";
import { named, someNames } from "../../platform/format/lists.js";
import { configValues } from "../../client/admin/configs.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { RackSpread } from "../../platform/base/rack-spread.js";
import { existingTopic } from "../cluster/topics.js";
import type { CommandResult } from "../common/command-result.js";
import { cancelDiskMoves } from "../disks/move.js";
import { clusterState, movingPartitions, type PartitionState } from "./cluster-state.js";
import { moveWarnings } from "./move-warnings.js";
import type { Move } from "./placement.js";
import { beforeOf, cancelReassignment, reassign, type ReassignOptions } from "./reassign.js";
import { clearThrottles } from "./throttle.js";

const MIN_ISR = "min.insync.replicas";

interface MoveOptions extends ReassignOptions {
  /** The target brokers. Null cancels the moves in progress. */
  readonly to: readonly number[] | null;
  /** The target replication factor. Null keeps the current one. */
  readonly replicas: number | null;
  /** The partitions to move. If null or omitted, all partitions. */
  readonly partitions?: readonly number[] | null;
}

export async function moveTopic(client: KafkaClient, name: string, options: MoveOptions): Promise<CommandResult> {
  await existingTopic(client, name, `cannot move topic ${name}`);
  const { to } = options;
  return withClusterClient(client, (cluster) =>
    to === null ? cancelMove(cluster, name) : move(cluster, name, { ...options, to }),
  );
}

async function cancelMove(cluster: ClusterClient, name: string): Promise<CommandResult> {
  const listed = (await movingPartitions(cluster)).filter(({ topic }) => topic === name);
  const moving = listed.length === 0 ? [] : await cancelReassignment(cluster, listed);
  const replicas = await cancelDiskMoves(cluster, name);
  if (moving.length + replicas.length === 0) {
    const unthrottled = await clearThrottles(cluster);
    if (unthrottled.length === 0) throw new UserError(`topic ${name} is not moving`);
    return {
      text: `topic ${name} is not moving; removed the throttle that earlier moves left on ${someNames(unthrottled)}`,
      data: { name, done: true, partitions: [], replicas, unthrottled },
    };
  }
  const back = (count: number, noun: string, where: string) =>
    count === 0 ? [] : `${counted(count, noun)} of ${name} ${count === 1 ? "is" : "are"} back on the former ${where}`;
  const cancelled = [back(moving.length, "partition", "brokers"), back(replicas.length, "replica", "disks")].flat();
  return {
    text: `${cancelled.join(", ")}; completed moves are not reverted`,
    data: { name, done: true, partitions: moving.map(({ partition }) => ({ partition, replicas: null })), replicas },
  };
}

async function move(
  cluster: ClusterClient,
  name: string,
  options: MoveOptions & { readonly to: readonly number[] },
): Promise<CommandResult> {
  const { to, partitions = null, wait = true } = options;
  const moves = await plannedMoves(cluster, name, options);
  const warnings = await moveWarnings(cluster, moves);
  for (const one of warnings) (options.warn ?? options.note)?.(one);
  await reassign(cluster, moves, options);
  const count = moves[0]?.replicas.length ?? 0;
  const which = partitions === null ? "each partition" : named("partition", partitions);
  const warning = await minIsrWarning(cluster, name, count);
  const text = wait
    ? `${name} has ${counted(count, "replica")} of ${which}, on brokers ${[...new Set(to)].sort((a, b) => a - b).join(", ")}`
    : `${name} is moving: "kontiki topics describe ${name}" shows its replicas, "kontiki topics move ${name} --cancel" cancels the remaining moves`;
  return {
    text: warning === null ? text : `${text}\nnote: ${warning}`,
    data: { name, done: wait, partitions: moves.map(({ partition, replicas }) => ({ partition, replicas })), warnings },
  };
}

/** Returns a move for each selected partition, even if its replicas do not change. @throws UserError */
export async function plannedMoves(
  cluster: ClusterClient,
  name: string,
  {
    to,
    replicas,
    partitions: only = null,
  }: Pick<MoveOptions, "replicas" | "partitions"> & { readonly to: readonly number[] },
): Promise<readonly (Move & PartitionState)[]> {
  const { brokers, partitions } = await clusterState(cluster);
  const up = brokers.filter(({ isUp }) => isUp).map(({ id }) => id);
  const absent = to.filter((id) => !up.includes(id));
  if (absent.length > 0)
    throw new UserError(
      `broker ${absent.join(" and ")} is down or does not exist; the brokers that are up are ${up.join(", ")}`,
    );
  const all = partitions.filter(({ topic }) => topic === name);
  const missing = only?.find((partition) => partition >= all.length);
  if (missing !== undefined)
    throw new UserError(`${name} has no partition ${missing}: it has ${all.length}, numbered from 0`);
  const chosen = new Set(only);
  const now = all.filter(({ partition }) => only === null || chosen.has(partition));
  const targets = targetsOf(now.map(beforeOf), to, replicas, new RackSpread(brokers));
  return now.map((one, i) => ({ ...one, before: beforeOf(one), replicas: targets[i] ?? [] }));
}

/**
 * Computes each partition's target replicas. Existing replicas on the brokers in `to` are kept. The rest are chosen by
 * rack, and then to balance replica and leader counts.
 *
 * @param now the current replicas by partition, preferred leader first
 * @throws UserError
 */
export function targetsOf(
  now: readonly (readonly number[])[],
  to: readonly number[],
  replicas: number | null,
  racks = new RackSpread([]),
): readonly (readonly NodeId[])[] {
  const brokers = [...new Set(to)];
  const held = new Map(brokers.map((id) => [id, 0]));
  const led = new Map(brokers.map((id) => [id, 0]));
  const leastLoaded = (counts: Map<number, number>, among: readonly number[]): number =>
    among.reduce((best, id) => ((counts.get(id) ?? 0) < (counts.get(best) ?? 0) ? id : best));
  const count = (counts: Map<number, number>, id: number) => counts.set(id, (counts.get(id) ?? 0) + 1);
  return now.map((before) => {
    const wanted = replicas ?? before.length;
    if (wanted < 1) throw new UserError("a partition requires at least 1 replica");
    if (wanted > brokers.length)
      throw new UserError(
        `${counted(wanted, "replica")} require ${wanted} brokers, but --to lists only ${brokers.length}: list more brokers, or use --replicas ${brokers.length}`,
      );
    const present = before.filter((id) => brokers.includes(id));
    const chosen = present.length <= wanted ? present : [];
    while (chosen.length < Math.min(wanted, present.length)) chosen.push(...racks.bestFor(chosen, present).slice(0, 1));
    for (const id of chosen) count(held, id);
    while (chosen.length < wanted) {
      const next = leastLoaded(held, racks.bestFor(chosen, brokers));
      chosen.push(next);
      count(held, next);
    }
    const first = leastLoaded(led, chosen);
    count(led, first);
    return [first, ...chosen.filter((id) => id !== first)].map(nodeId);
  });
}

/** Warns if min.insync.replicas requires all replicas, because any broker failure then blocks acks=all producers. */
export async function minIsrWarning(cluster: ClusterClient, name: string, replicas: number): Promise<string | null> {
  const values = await cluster.anyBroker((broker) => configValues(broker, "topic", [name], [MIN_ISR]));
  const minIsr = Number(values.get(name)?.get(MIN_ISR) ?? 1);
  return minIsr < replicas || minIsr <= 1
    ? null
    : `${MIN_ISR} is ${minIsr}: while one of these brokers is down, producers with acks=all cannot write`;
}
