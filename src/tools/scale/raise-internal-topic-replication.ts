/**
 * Raises replication factors after a cluster has grown. Internal topics that were created in the smaller cluster get
 * their configured replication factor. User topics are not changed, but a note lists those with fewer replicas than the
 * default.
 */
import { someNames } from "../../platform/format/lists.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { INTERNAL } from "../cluster/broker-setting-warnings.js";
import { brokerConfigs } from "../cluster/fetch-broker-configs.js";
import { clusterState, possibleMoves } from "../reassign/cluster-state.js";
import { planMoreReplicas } from "../reassign/placement.js";
import { reassign } from "../reassign/reassign.js";

const DEFAULT = "default.replication.factor";

interface RaisedFactors {
  /** Internal topics that got more replicas. */
  readonly widened: readonly string[];
  /** User topics with fewer replicas than the default replication factor. */
  readonly thin: readonly string[];
  /** Messages about the `thin` topics, with the command that adds replicas. */
  readonly notes: readonly string[];
}

export async function raiseInternalFactors(
  cluster: ClusterClient,
  how: { readonly throttle: number | null; readonly note: (text: string) => void },
): Promise<RaisedFactors> {
  const seen = await clusterState(cluster);
  const candidates = seen.brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned);
  const ids = candidates.map(({ id }) => id);
  const wanted = await factors(cluster, ids);
  const planned = planMoreReplicas(seen.partitions, candidates, ({ topic }) => wanted.get(topic) ?? 0, seen.brokers);
  const moves = possibleMoves(planned, seen);
  const widened = [...new Set(moves.map(({ topic }) => topic))];
  if (moves.length > 0) {
    how.note(`${someNames(widened)} ${widened.length === 1 ? "gets" : "get"} more replicas`);
    await reassign(cluster, moves, { ...how, wait: true });
  }
  const factor = wanted.get(DEFAULT) ?? 0;
  const few = seen.partitions.filter(({ topic, replicas }) => !topic.startsWith("__") && replicas.length < factor);
  const thin = [...new Set(few.map(({ topic }) => topic))];
  const [first] = thin;
  if (first === undefined) return { widened, thin, notes: [] };
  const command = `"kontiki topics move ${first} --to ${ids.join(",")} --replicas ${factor}"`;
  const note = `${someNames(thin)} ${thin.length === 1 ? "has" : "have"} fewer replicas than the default of ${factor} for new topics: ${command} adds replicas${thin.length === 1 ? "" : " to the first topic"}`;
  return { widened, thin, notes: [note] };
}

/** The configured replication factors of internal topics and of new topics, capped at the number of brokers. */
async function factors(cluster: ClusterClient, brokers: readonly number[]): Promise<ReadonlyMap<string, number>> {
  const names = new Map<string, string>([
    ...INTERNAL.map(({ topic, setting }) => [setting, topic] as const),
    [DEFAULT, DEFAULT],
  ]);
  for (const id of brokers) {
    const found = await brokerConfigs(cluster, id, [...names.keys()]);
    const factorOf = (value: string | null) => Math.min(Number(value ?? 0), brokers.length);
    if (found.length > 0) return new Map(found.map(({ name, value }) => [names.get(name) ?? name, factorOf(value)]));
  }
  return new Map();
}
