/**
 * `kontiki brokers drain`: moves all replicas off brokers that are about to be removed, while the partitions stay
 * online.
 *
 *     read state ──▶ plan, or reject ──▶ cordon ──▶ reassign in batches ──▶ repeat while replicas remain
 *
 * All state is stored in the cluster, so running an interrupted command again resumes it. The cordon stands for
 * the decision to drain: the command sets it once, and stops if another command removes it.
 */
import { counted } from "../../platform/base/plurals.js";
import { named, someNames } from "../../platform/format/lists.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { CommandResult } from "../common/command-result.js";
import { PROPAGATION, readBack } from "../common/read-back.js";
import { type ClusterState, clusterState, movingPartitions, type PartitionState } from "./cluster-state.js";
import { Cordon, removeCordon } from "./cordon.js";
import { rackWarning } from "./move-warnings.js";
import { withTraffic } from "./partition-traffic.js";
import { type Move, planDrain, possibleHolders } from "./placement.js";
import { beforeOf, cancelReassignment, reassignCurrent, type ReassignOptions } from "./reassign.js";
import { clearThrottles } from "./throttle.js";
import { movesTable, usageReport, usageSince } from "./usage-report.js";

export interface DrainOptions extends ReassignOptions {
  /** Cancels the moves in progress, and lets these brokers get new replicas again. */
  readonly cancel?: boolean;
  /** Shows the plan, and changes nothing. */
  readonly dryRun?: boolean;
  /** Marks the cordon as one that `kontiki scale` removes if the broker is to stay after all. */
  readonly isScale?: boolean;
}

/** The maximum number of rounds for moving replicas that were assigned to the brokers during the drain. */
const ROUNDS = 10;
const INTERRUPT_HINT =
  "after Ctrl-C, started moves continue. Run the command again to finish and remove its throttle, with another --throttle to change the speed, or with --cancel";

/** @throws UserError before any change if the other brokers lack capacity for the replicas */
export async function drainBrokers(
  client: KafkaClient,
  ids: readonly number[],
  options: DrainOptions = {},
): Promise<CommandResult> {
  const { note = () => undefined, warn = note, cancel = false } = options;
  return withClusterClient(client, async (cluster) => {
    const leaving = new Set(ids);
    if (cancel && options.dryRun) throw new UserError("--cancel has no dry run: omit one of the two options");
    if (cancel) return cancelDrain(cluster, leaving);
    const seen = await withTraffic(cluster, await stateOf(cluster, options));
    rejectUnknown(seen, ids);
    const moves = drainMoves(seen, leaving);
    const warning = rackWarning(seen.brokers, moves, "first add");
    if (options.dryRun) return preview(seen, moves, ids, warning);
    if (warning !== null) warn(warning);
    const cordon = await Cordon.set(
      cluster,
      seen.brokers.filter(({ id }) => leaving.has(id)),
      options.isScale === true,
    );
    try {
      return await moveOff(cluster, { ids, seen, moves, cordon }, options);
    } catch (error) {
      if (!(error instanceof UserError) || error instanceof Retriable) throw error;
      const outcome = await nullOnError(releaseUnused(cluster, seen, cordon, leaving));
      throw outcome === null ? error : new UserError(`${error.message}\n  ${outcome}`, error.fault);
    }
  });
}

const stateOf = (cluster: ClusterClient, { maxDiskUsage }: DrainOptions) =>
  clusterState(cluster, maxDiskUsage && maxDiskUsage / 100);

function preview(seen: ClusterState, moves: readonly Move[], ids: readonly number[], warning: string | null) {
  const { usage, text } = usageReport(seen, moves);
  const lines = [
    ...(moves.length === 0 ? [] : [movesTable(moves), ""]),
    text,
    `${counted(moves.length, "partition")} would move off ${named("broker", ids)}`,
    ...(warning === null ? [] : [`note: ${warning}`]),
  ];
  const listed = moves.map(({ topic, partition, before, replicas: after }) => ({ topic, partition, before, after }));
  const warnings = warning === null ? [] : [warning];
  return {
    text: lines.join("\n"),
    data: { brokers: ids, moved: 0, left: moves.length, usage, moves: listed, warnings },
  };
}

interface Drain {
  readonly ids: readonly number[];
  /** The state before the cordon, and the moves that were planned from it. */
  readonly seen: ClusterState;
  readonly moves: readonly Move[];
  readonly cordon: Cordon;
}

async function moveOff(cluster: ClusterClient, drain: Drain, options: DrainOptions): Promise<CommandResult> {
  const { throttle = null, note = () => undefined, wait = true } = options;
  const { ids, seen, cordon } = drain;
  const purpose = {
    // A concurrent drain of another broker replaces the moves of partitions that are on both.
    accepts: (replicas: readonly number[]) => !replicas.some((id) => ids.includes(id)),
    check: () => cordon.check(),
  };
  let { moves } = drain;
  if (moves.length > 0 && wait) options.warn?.(INTERRUPT_HINT);
  if (moves.length > 0) note(`moving ${counted(moves.length, "partition")} off ${named("broker", ids)}`);
  for (let round = 0, moved = 0; round < ROUNDS; round++) {
    const made = moves.length === 0 ? [] : await reassignCurrent(cluster, moves, options, purpose);
    if (!wait && moves.length > 0 && made.length === moves.length)
      return {
        text: `${counted(moves.length, "partition")} ${moves.length === 1 ? "is" : "are"} moving off ${named("broker", ids)}: run the command without --no-wait to wait for ${moves.length === 1 ? "it" : "them"}${throttle === null ? "" : " and remove the throttle"}, or with --cancel to cancel the remaining moves`,
        data: { brokers: ids, moved: 0, left: moves.length, usage: usageReport(seen, moves).usage },
      };
    moved += made.length;
    // Another command may have assigned a replica just before the cordon.
    const now = await stateOf(cluster, options);
    await cordon.check();
    moves = drainMoves(now, new Set(ids));
    if (moves.length > 0) continue;
    await clearThrottles(cluster);
    const { usage, text: usageTable } = usageSince(seen, now);
    const text = `${named("broker", ids)} ${ids.length === 1 ? "is drained and gets" : "are drained and get"} no new replicas`;
    return {
      text: moved === 0 ? text : `${usageTable}\n${text}: ${counted(moved, "partition")} moved`,
      data: { brokers: ids, moved, left: 0, ...(moved === 0 ? {} : { usage }) },
    };
  }
  throw new UserError(`new replicas keep appearing on ${named("broker", ids)}: ${someNames(moves.map(partitionKey))}`);
}

const holdsAny = ({ replicas }: PartitionState, ids: ReadonlySet<number>) => replicas.some((id) => ids.has(id));

/**
 * After a failure, takes the cordon back unless a replica has left or is leaving.
 * @returns a message about the brokers that stay cordoned, or null
 */
async function releaseUnused(cluster: ClusterClient, seen: ClusterState, cordon: Cordon, leaving: ReadonlySet<number>) {
  const held = new Set(seen.partitions.filter((one) => holdsAny(one, leaving)).map(partitionKey));
  const { partitions } = await clusterState(cluster);
  if (partitions.every((one) => !held.has(partitionKey(one)) || holdsAny(one, leaving))) await cordon.revert();
  const ids = await cordon.remaining();
  if (ids.length === 0) return null;
  const cancel = cluster.aim(`kontiki brokers drain ${ids.join(",")} --cancel`);
  return `${named("broker", ids)} ${ids.length === 1 ? "stays" : "stay"} cordoned: run the command again to continue, or "${cancel}"`;
}

/**
 * Lets brokers receive new replicas again. An empty dynamic value overrides a cordon in a broker's configuration file.
 */
export async function uncordon(client: KafkaClient, ids: readonly number[]): Promise<void> {
  await withClusterClient(client, (cluster) => removeCordon(cluster, ids));
}

/** @throws UserError if a partition cannot move */
export function drainMoves({ brokers, partitions }: ClusterState, leaving: ReadonlySet<number>): readonly Move[] {
  const touched = partitions.filter(({ replicas, removing }) =>
    [...replicas, ...removing].some((id) => leaving.has(id)),
  );
  const leaderless = touched.filter(({ leader }) => leader < 0);
  if (leaderless.length > 0)
    throw new UserError(
      `${someNames(leaderless.map(partitionKey))} cannot move without a leader: start the brokers that hold ${leaderless.length === 1 ? "it" : "them"} ("kontiki status" shows which), or see "kontiki topics give-up --help"`,
    );
  // A broker that does not respond may have a full disk.
  const responding = brokers.filter(({ isUp, isDegraded, disk }) => isUp && !(isDegraded && disk === null));
  const candidates = responding.filter(({ id, isCordoned }) => !isCordoned && !leaving.has(id));
  const down = brokers.filter((one) => !responding.includes(one) && !leaving.has(one.id)).map(({ id }) => id);
  const stuck = touched.filter((one) => possibleHolders(one, candidates, leaving).length < one.replicas.length);
  if (down.length > 0 && stuck.length > 0) {
    const state =
      down.length === 1 ? "is down or does not respond: start it" : "are down or do not respond: start them";
    throw new UserError(
      `too few brokers are available for ${someNames(stuck.map(partitionKey), 3)}, and ${named("broker", down)} ${state} or add a broker, and run the command again`,
    );
  }
  const planned = planDrain(partitions, candidates, leaving, brokers);
  const replanned = new Set(planned.map(partitionKey));
  const seen = new Map(touched.map((one) => [partitionKey(one), one]));
  // An earlier run started these moves, and their targets are still valid. This run applies its throttle and waits.
  const underWay = touched.filter((one) => !replanned.has(partitionKey(one)));
  return [
    ...underWay.map((one): Move => ({ ...one, before: beforeOf(one) })),
    ...planned.map((one) => ({
      ...one,
      before: beforeOf(seen.get(partitionKey(one)) ?? { ...one, adding: [], removing: [] }),
    })),
  ];
}

async function cancelDrain(cluster: ClusterClient, leaving: ReadonlySet<number>): Promise<CommandResult> {
  const ids = [...leaving];
  const movingOff = async () =>
    (await movingPartitions(cluster)).filter(({ removing }) => removing.some((id) => leaving.has(id)));
  const first = await movingOff();
  await removeCordon(cluster, ids);
  // A running drain may have started another batch, and cancels its own moves when it notices the missing cordon.
  const listed = new Map([...first, ...(await movingOff())].map((one) => [partitionKey(one), one]));
  await cancelReassignment(cluster, [...listed.values()]);
  const isMovingOff = ({ removing }: PartitionState) => removing.some((id) => leaving.has(id));
  const read = async () => (await clusterState(cluster)).partitions;
  const { state, isConfirmed } = await readBack(cluster.clock, PROPAGATION, read, (all) => !all.some(isMovingOff));
  if (!isConfirmed)
    throw new UserError(
      `another command is still moving ${someNames(state.filter(isMovingOff).map(partitionKey), 3)} off ${named("broker", ids)}: stop it, and run this again`,
    );
  const back = state.filter((one) => listed.has(partitionKey(one)) && holdsAny(one, leaving));
  const what =
    back.length === 0
      ? "nothing was moving off"
      : `${counted(back.length, "partition")} ${back.length === 1 ? "stays" : "stay"} on`;
  // A cancelled reassignment lists the replica that it was removing last.
  const advice = `\nnote: the preferred leaders may have changed: "${cluster.aim("kontiki brokers balance")}" evens them out`;
  return {
    text: `${what} ${named("broker", ids)}, which ${ids.length === 1 ? "gets" : "get"} new replicas again; completed moves are not reverted${back.length === 0 ? "" : advice}`,
    data: { brokers: ids, cancelled: back.length },
  };
}

function rejectUnknown({ brokers, partitions }: ClusterState, ids: readonly number[]): void {
  const known = new Set([
    ...brokers.map(({ id }) => id),
    ...partitions.flatMap(({ replicas, removing }) => [...replicas, ...removing]),
  ]);
  const unknown = ids.filter((id) => !known.has(id));
  if (unknown.length > 0)
    throw new UserError(
      `broker ${unknown.join(" and ")} does not exist; the brokers are ${brokers.map(({ id }) => id).join(", ")}`,
    );
}
