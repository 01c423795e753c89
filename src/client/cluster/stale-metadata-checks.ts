/**
 * Detects outdated metadata, for commands whose safety depends on end offsets. A broker that is isolated from the
 * cluster, but not from clients, keeps naming itself as leader and returning its old end offsets.
 */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { named } from "../../platform/format/lists.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import type { ClusterMetadata } from "../connection/cluster-metadata.js";
import type { ClusterClient, LedPartition } from "./cluster-client.js";
import { nullOnError, Retriable, UserError } from "./errors.js";
import { retryFor, SHORT } from "./retry.js";
import { partitionKey } from "./topic-partition.js";

/**
 * Compares the cached brokers, and the leaders of these topics, with the metadata of every cached broker. Current
 * metadata does not list a fenced broker, so an isolated one cannot keep the comparison failing.
 * @param tolerated the errors that count as no response
 * @returns the brokers that did not respond
 * @throws Retriable if a broker contradicts the cache. That broker then serves the next lookup.
 */
export async function compareMetadata(
  cluster: ClusterClient,
  topics: readonly string[],
  tolerated = UserError,
): Promise<readonly number[]> {
  const { brokers, metadata } = cluster;
  if (brokers.length === 1) return [];
  const responses = await Promise.all(
    brokers.map((id) =>
      nullOnError(
        cluster.atBroker(id, async (broker) => ({
          id,
          address: broker.address,
          difference: differenceOf(metadata, await broker.metadata(topics)),
        })),
        tolerated,
      ),
    ),
  );
  for (const response of responses) {
    if (response?.difference == null) continue;
    await cluster.prefer(response.address);
    throw unverified(cluster, `broker ${response.id} ${response.difference}`);
  }
  return brokers.filter((_, i) => responses[i] === null);
}

/** @throws Retriable unless every broker confirms the cache, because an unreachable one may be the new leader */
export async function requireCurrentMetadata(cluster: ClusterClient, topics: readonly string[]): Promise<void> {
  const silent = await compareMetadata(cluster, topics, Retriable);
  if (silent.length > 0) throw unverified(cluster, `${named("broker", silent)} did not respond`);
}

/**
 * Verifies that the broker that serves lookups knows every partition that another broker knows. It is asked last, so
 * topics that are created meanwhile do not fail the check.
 * @param names the topics to compare, or null for all topics
 * @returns the verified topics; none if there is only one broker
 * @throws Retriable until the outdated broker has caught up or is fenced
 */
export async function requireCurrentTopics(cluster: ClusterClient, names: readonly string[] | null) {
  const { brokers } = cluster;
  if (brokers.length === 1) return [];
  const responses = await Promise.all(brokers.map((id) => cluster.atBroker(id, (broker) => broker.metadata(names))));
  const { topics: own } = await cluster.anyBroker((broker) => broker.metadata(names), 0);
  const byName = new Map(own.filter(({ errorCode }) => errorCode === 0).map((topic) => [topic.name, topic]));
  for (const { name, topicId, errorCode, partitions } of responses.flatMap(({ topics }) => topics)) {
    if (errorCode !== 0) continue;
    const known = byName.get(name);
    if (known === undefined || isRecreated(known.topicId, topicId) || known.partitions.length < partitions.length)
      throw unverified(cluster, `the brokers disagree about topic ${name}`);
  }
  return [...byName.values()];
}

/**
 * Looks up partitions for a check before a destructive change, and tolerates unreachable brokers. A leader counts as
 * unknown unless all in-sync replicas respond, because any of them may have replaced it.
 */
export function currentLeaders(cluster: ClusterClient, names: readonly string[]): Promise<readonly LedPartition[]> {
  return retryFor(cluster.clock, { ...SHORT, isTransfer: true }, async () => {
    const topics = await cluster.lookUp(names);
    const silent = new Set(await compareMetadata(cluster, names));
    return topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex: partition, leaderId, isrNodes }) => {
        const topic = name ?? "";
        // The cache keeps a later leader epoch than this response if an earlier attempt has seen one.
        const isCurrent = leaderId === cluster.leaderOf({ topic, partition });
        const isConfirmed = ![leaderId, ...isrNodes].some((id) => silent.has(id));
        return { topic, partition, leader: isCurrent && isConfirmed ? leaderId : -1 };
      }),
    );
  });
}

function unverified(cluster: ClusterClient, cause: string): Retriable {
  return new Retriable(
    `cannot verify that the partition leaders are current: ${cause}. Check that all brokers are running and reachable`,
  ).inCluster(cluster.name);
}

/** Old Kafka brokers, and responses for unknown topics, have no topic id. */
function isRecreated(known: Uuid | undefined, reported: Uuid): boolean {
  return known !== undefined && known !== NO_UUID && reported !== NO_UUID && known !== reported;
}

/** Returns what a response knows that is newer than the cache, or null. */
export function differenceOf(cached: ClusterMetadata, { brokers, topics }: MetadataResponse): string | null {
  const fenced = [...cached.brokers.keys()].find((id) => !brokers.some(({ nodeId }) => nodeId === id));
  if (fenced !== undefined) return `reports that broker ${fenced} is offline`;
  // Leadership can move before a broker is fenced.
  for (const { name, topicId, partitions } of topics) {
    const topic = name ?? "";
    const known = cached.topic(topic);
    if (isRecreated(known?.id, topicId)) return `reports another id for topic ${topic}`;
    if (known?.id !== topicId) continue;
    const epochs = new Map(known.partitions.map(({ index, epoch }) => [index, epoch]));
    const newer = partitions.find(
      ({ partitionIndex, leaderEpoch }) => leaderEpoch > (epochs.get(partitionIndex) ?? -1),
    );
    if (newer !== undefined)
      return `reports a newer leader of ${partitionKey({ topic, partition: newer.partitionIndex })}`;
  }
  return null;
}
