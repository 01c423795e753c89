/**
 * `kontiki brokers drain`: moves all replicas off brokers that are about to be removed, while the partitions stay
 * online.
 *
 *     read state ──▶ plan, or reject ──▶ cordon ──▶ reassign in batches ──▶ repeat while replicas remain
 *
 * All state is stored in the cluster, so running an interrupted command again resumes it.
 */
import { counted } from "../../platform/base/plurals.js";
import { named, someNames } from "../../platform/format/lists.js";
import type { ConfigChange } from "../../client/admin/configs.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { brokerConfigs } from "../cluster/fetch-broker-configs.js";
import type { CommandResult } from "../common/command-result.js";
import { type ClusterState, clusterState } from "./cluster-state.js";
import { withTraffic } from "./partition-traffic.js";
import { type Move, planDrain, possibleHolders } from "./placement.js";
import { beforeOf, cancelReassignment, reassignCurrent, type ReassignOptions } from "./reassign.js";
import { alterSettings, clearThrottles } from "./throttle.js";
import { usageReport } from "./usage-report.js";

export interface DrainOptions extends ReassignOptions {
  /** Cancels the moves in progress, and lets these brokers get new replicas again. */
  readonly cancel?: boolean;
  /** Shows the plan, and changes nothing. */
  readonly dryRun?: boolean;
}

const CORDONED = "cordoned.log.dirs";
const KNOWN_MS = 10_000;
const LOOK_MS = 500; // each poll sends DescribeLogDirs to every broker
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
  const { throttle = null, note = () => undefined, cancel = false, wait = true, maxDiskUsage } = options;
  return withClusterClient(client, async (cluster) => {
    const leaving = new Set(ids);
    if (cancel && options.dryRun) throw new UserError("--cancel has no dry run: omit one of the two options");
    if (cancel) return cancelDrain(cluster, leaving);
    let moved = 0;
    let report: ReturnType<typeof usageReport> | undefined;
    for (let round = 0; ; round++) {
      const state = await clusterState(cluster, maxDiskUsage && maxDiskUsage / 100);
      const seen = round === 0 ? await withTraffic(cluster, state) : state;
      if (round === 0) rejectUnknown(seen, ids);
      const moves = drainMoves(seen, leaving);
      report ??= usageReport(seen, moves);
      const { usage } = report;
      if (options.dryRun)
        return {
          text: `${report.text}\n${counted(moves.length, "partition")} would move off ${named("broker", ids)}`,
          data: { brokers: ids, moved, left: moves.length, usage },
        };
      const open = seen.brokers.filter(({ id, isCordoned }) => leaving.has(id) && !isCordoned);
      const cordons = open.map(({ id }): ConfigChange => ({
        type: "broker",
        name: String(id),
        configs: [[CORDONED, "*"]],
      }));
      await alterSettings(cluster, cordons);
      // Another command may have assigned a replica just before the cordon.
      if (moves.length === 0 && round === 0 && cordons.length > 0) continue;
      if (moves.length === 0) {
        await clearThrottles(cluster);
        const text = `${named("broker", ids)} ${ids.length === 1 ? "is drained and gets" : "are drained and get"} no new replicas`;
        return {
          text: moved === 0 ? text : `${report.text}\n${text}: ${counted(moved, "partition")} moved`,
          data: { brokers: ids, moved, left: 0, ...(moved === 0 ? {} : { usage }) },
        };
      }
      if (round === ROUNDS)
        throw new UserError(
          `new replicas keep appearing on ${named("broker", ids)}: ${someNames(moves.map(partitionKey))}`,
        );
      if (round === 0 && wait) options.warn?.(INTERRUPT_HINT);
      if (round === 0) note(`moving ${counted(moves.length, "partition")} off ${named("broker", ids)}`);
      const started = await reassignCurrent(cluster, moves, options);
      if (!wait && started.length === moves.length)
        return {
          text: `${counted(moves.length, "partition")} ${moves.length === 1 ? "is" : "are"} moving off ${named("broker", ids)}: run the command without --no-wait to wait for ${moves.length === 1 ? "it" : "them"}${throttle === null ? "" : " and remove the throttle"}, or with --cancel to cancel the remaining moves`,
          data: { brokers: ids, moved: 0, left: moves.length, usage },
        };
      moved += started.length;
    }
  });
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
  const { partitions } = await clusterState(cluster);
  const ids = [...leaving];
  const back = partitions.filter(({ removing }) => removing.some((id) => leaving.has(id)));
  await removeCordon(cluster, ids);
  await cancelReassignment(cluster, back);
  const what =
    back.length === 0
      ? "nothing was moving off"
      : `${counted(back.length, "partition")} ${back.length === 1 ? "stays" : "stay"} on`;
  return {
    text: `${what} ${named("broker", ids)}, which ${ids.length === 1 ? "gets" : "get"} new replicas again; completed moves are not reverted`,
    data: { brokers: ids, cancelled: back.length },
  };
}

async function removeCordon(cluster: ClusterClient, ids: readonly number[]): Promise<void> {
  await cluster.describe(); // discovers the brokers' addresses
  const changes = ids.map(async (id): Promise<ConfigChange> => {
    const [own] = await brokerConfigs(cluster, id, [CORDONED]);
    const byFile = own?.synonyms.some(({ source, value }) => source === "file" && value !== "");
    return { type: "broker", name: String(id), configs: [[CORDONED, byFile ? "" : null]] };
  });
  await alterSettings(cluster, await Promise.all(changes));
  const untilMs = cluster.clock.nowMs() + KNOWN_MS;
  const isUncordoned = async () =>
    (await clusterState(cluster)).brokers.every(({ id, isCordoned }) => !ids.includes(id) || !isCordoned);
  // Brokers apply the setting asynchronously.
  while (!(await isUncordoned()) && cluster.clock.nowMs() < untilMs) await cluster.clock.sleep(LOOK_MS);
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
