/** Estimates each partition's client traffic from the history that brokers keep for each topic. */
import { describeActivity } from "../../client/admin/describe-broker-activity.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { ClusterState } from "./cluster-state.js";
import { sumOf } from "./even-out.js";

/** Each topic takes one request per broker, so only the busiest, and then the largest, are measured. */
const TOPICS_MAX = 200;
const HOUR_MS = 3_600_000;

/**
 * Divides a topic's traffic of the last hour among its partitions by size. Unlike a broker's current rate, this changes
 * neither with a short burst nor with the elections of the previous run.
 */
export async function withTraffic(cluster: ClusterClient, seen: ClusterState): Promise<ClusterState> {
  const holders = new Set(seen.partitions.flatMap(({ replicas }) => replicas));
  const up = seen.brokers.filter(({ isUp }) => isUp);
  let isComplete = seen.brokers.every(({ id, isDegraded }) => !isDegraded || !holders.has(id));
  // A replica that is catching up cannot be elected, and its broker has probably lost its history in a restart.
  isComplete &&= !seen.partitions.some((one) => one.isUnderReplicated);
  const ask = async (query: Parameters<typeof describeActivity>[1]) => {
    if (!isComplete) return [];
    const all = await Promise.all(
      up.map(({ id }) => cluster.tryBroker(id, async (client) => [await describeActivity(client, query)])),
    );
    if (all.includes(null)) isComplete = false;
    return all.flatMap((one) => one?.[0] ?? []);
  };
  const logs = groupBy(
    (await ask({ wantsLogs: true })).flatMap((one) => one.logs),
    ({ name }) => name,
  );
  const byTopic = groupBy(seen.partitions, ({ topic }) => topic);
  const topics = Array.from(logs, ([name, led]) => ({
    name,
    rate: sumOf(led, (one) => one.bytesIn + one.bytesOut),
    bytes:
      sumOf(byTopic.get(name) ?? [], (one) => one.tieredBytes ?? 0) || sumOf(led, (one) => sumOf(one.bytes, Number)),
  })).filter(({ bytes }) => bytes > 0);
  const perByte = new Map<string, number>();
  for (const { name, bytes } of topics.sort((a, b) => b.rate - a.rate || b.bytes - a.bytes).slice(0, TOPICS_MAX)) {
    const all = await ask({ topics: [name], span: "1h", wantsTraffic: true });
    const amounts = all.flatMap(({ traffic }) => (traffic === null ? [] : [...traffic.bytesIn, ...traffic.bytesOut]));
    const countedMs = Math.max(1_000, ...all.map(({ nowMs, traffic }) => nowMs - (traffic?.sinceMs ?? nowMs)));
    perByte.set(name, (sumOf(amounts, Number) * 1_000) / Math.min(HOUR_MS, countedMs) / bytes);
  }
  const partitions = seen.partitions.map((one) => ({
    ...one,
    traffic: isComplete ? Math.round((one.tieredBytes ?? one.bytes) * (perByte.get(one.topic) ?? 0)) : null,
  }));
  return { ...seen, partitions };
}
