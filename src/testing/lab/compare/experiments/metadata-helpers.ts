/** Helpers for experiments on metadata-only nodes. */
import type { MetadataNode } from "../../nodes/metadata-node.js";
import { PROBE } from "../../nodes/apply-times.js";
import { type Found, type Trial, until } from "../experiment-context.js";
import { NODES } from "../lab-cluster.js";
import { MetadataCluster } from "../metadata-cluster.js";
import { failoverPhases } from "../failover-phases.js";

/** Enough for an image of 50,000 partitions on a busy machine. */
export const TIMEOUT_MS = 60_000;
const PARTITIONS_PER_TOPIC = 10;

/** Starts a cluster for one experiment, and closes it. */
export async function withMetadataCluster(
  trial: Trial,
  run: (cluster: MetadataCluster) => Promise<Found>,
): Promise<Found> {
  const cluster = await MetadataCluster.start(trial);
  try {
    return await run(cluster);
  } finally {
    await cluster.close();
  }
}

/** Creates topics until the cluster has the given number of partitions. */
export async function fill(cluster: MetadataCluster, partitions: number): Promise<void> {
  const missing = Math.ceil(partitions / PARTITIONS_PER_TOPIC) - (await topicCount(cluster));
  const wanted = { partitions: PARTITIONS_PER_TOPIC, together: 20, inFlight: 8 };
  await createTopics(cluster, { ...wanted, prefix: `filled-${partitions}-`, count: Math.max(0, missing) });
}

/**
 * Creates topics with a replica on every node, and waits until all nodes have applied them.
 * @returns `seenMs`: the time at which each running node had applied all topics
 */
export async function createTopics(
  cluster: MetadataCluster,
  wanted: Omit<Parameters<MetadataNode["createTopics"]>[0], "replicas">,
) {
  const topics = (await topicCount(cluster)) + wanted.count;
  const span = await cluster.anyNode("createTopics", { ...wanted, replicas: NODES });
  const seenMs = await timesOf(cluster.running, `${topics} topics are known`, (id) =>
    cluster.node(id)("countSeen", { topics, withinMs: TIMEOUT_MS }),
  );
  return { ...span, seenMs };
}

async function topicCount(cluster: MetadataCluster): Promise<number> {
  const standings = await Promise.all(cluster.running.map((id) => cluster.node(id)("standing")));
  return Math.max(...standings.map(({ topics }) => topics));
}

/** Returns the time at which each of the nodes applied the topic's creation. */
export async function applied(
  cluster: MetadataCluster,
  ids: readonly number[],
  name: string,
): Promise<readonly number[]> {
  return timesOf(ids, `${name} is applied`, (id) => cluster.node(id)("topicSeen", { name, withinMs: TIMEOUT_MS }));
}

/** `moved` resolves to the time at which all other nodes knew new leaders for the partitions that `id` leads now. */
export async function watchLeaders(cluster: MetadataCluster, id: number): Promise<{ moved: Promise<number> }> {
  const others = cluster.running.filter((one) => one !== id);
  await Promise.all(others.map((one) => cluster.node(one)("watchLeaders", { of: id })));
  const times = timesOf(others, `leadership has moved off node ${id}`, (one) =>
    cluster.node(one)("leadersMoved", { withinMs: TIMEOUT_MS }),
  );
  return { moved: times.then((all) => Math.max(...all)) };
}

/** Signals the active controller's process, and measures the failover, including that of its partitions. */
export async function failController(cluster: MetadataCluster, signal: "SIGKILL" | "SIGSTOP", name: string) {
  const victim = await cluster.controller();
  const { moved } = await watchLeaders(cluster, victim);
  const wallMs = cluster.trial.lab.world.clock.wallMs();
  const faultMs = cluster.process(victim).signal(signal);
  return { ...(await nextController(cluster, { failed: victim, faultMs, name }, moved)), victim, wallMs };
}

/**
 * After the active controller fails, waits until its successor has made a change and all surviving nodes have applied
 * it.
 * @param moved from `watchLeaders`, if the failover also lasts until leadership has moved
 */
export async function nextController(
  cluster: MetadataCluster,
  { failed, faultMs, name }: { readonly failed: number; readonly faultMs: number; readonly name: string },
  moved: Promise<number> | number = faultMs,
) {
  const others = cluster.running.filter((id) => id !== failed);
  const [client = 0] = others;
  const [decided, movedMs] = await Promise.all([cluster.node(client)("probe", { name, withinMs: TIMEOUT_MS }), moved]);
  if (decided === null) throw new Error(`no controller within ${TIMEOUT_MS / 1000} s`);
  const appliedMs = Math.max(movedMs, ...(await applied(cluster, others, name)));
  const events = cluster.events.filter((one) => one.node !== failed && one.atMs >= faultMs);
  const failover = { faultMs, events, decidedMs: decided.endedMs, appliedMs };
  return { ...failover, ...failoverPhases(failover), client };
}

async function timesOf(
  ids: readonly number[],
  what: string,
  ask: (id: number) => Promise<number | null>,
): Promise<readonly number[]> {
  const times = await Promise.all(ids.map(ask));
  return times.map((one, i) => {
    if (one === null)
      throw new Error(`timed out after ${TIMEOUT_MS / 1000} s on node ${ids[i] ?? 0}, waiting until ${what}`);
    return one;
  });
}

export function probeName(of: string, number: number): string {
  return `${PROBE}${of}-${number}`;
}

/** Restarts killed nodes, and restores ISRs and preferred leaders. */
export async function restore(cluster: MetadataCluster): Promise<void> {
  const missing = cluster.ids.filter((id) => !cluster.running.includes(id));
  if (missing.length === 0) return;
  for (const id of missing) await cluster.restart(id);
  await restoreLeaders(cluster);
}

/** Waits until all nodes have applied the result, so that it does not count toward the next measurement. */
export async function restoreLeaders(cluster: MetadataCluster): Promise<void> {
  await until(cluster.trial.lab.world, { withinMs: TIMEOUT_MS }, "the preferred replicas lead", async () => {
    await Promise.all(cluster.running.map((id) => cluster.node(id)("fillIsrs"))); // changes can be rejected
    await cluster.anyNode("electPreferred");
    const results = await Promise.all(cluster.running.map((id) => cluster.node(id)("isBalanced")));
    return results.every(Boolean);
  });
}
