/** Helpers for experiments on metadata-only nodes. */
import type { MetadataNode } from "../../nodes/metadata-only-broker.js";
import { PROBE } from "../../nodes/metadata-apply-times.js";
import type { Found, Trial } from "../experiment-context.js";
import { NODES } from "../child-process-cluster.js";
import { MetadataCluster } from "../metadata-only-cluster.js";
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

/**
 * After the active controller fails, waits until its successor has made a change and all surviving nodes have applied
 * it.
 */
export async function nextController(
  cluster: MetadataCluster,
  { failed, faultMs, name }: { readonly failed: number; readonly faultMs: number; readonly name: string },
) {
  const others = cluster.running.filter((id) => id !== failed);
  const [client = 0] = others;
  const decided = await cluster.node(client)("probe", { name, withinMs: TIMEOUT_MS });
  if (decided === null) throw new Error(`no controller within ${TIMEOUT_MS / 1000} s`);
  const appliedMs = Math.max(...(await applied(cluster, others, name)));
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
  await Promise.all(cluster.running.map((id) => cluster.node(id)("fillIsrs")));
  await cluster.anyNode("electPreferred");
}
