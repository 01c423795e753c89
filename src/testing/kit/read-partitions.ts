/** Reads partitions from their leaders, as a fetch does. */
import type { BrokerRole } from "../../node/broker-role.js";
import type { PartitionImage, TopicImage } from "../../controller/metadata/image-interfaces.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { lastOffsetAt, splitBatches } from "../../protocol/records/batch.js";
import type { Replica } from "../../broker/replication/replica.js";
import type { Isolation } from "../../broker/replication/request-types.js";
import type { PartitionContent } from "./recorded-traffic-types.js";
import { partitionsOf } from "./wait-until-stable.js";
import { isBrokersTopic } from "./node-settings.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import { remoteBlocks } from "./tiered-topics.js";
import { alternatives } from "./validate-cluster-options.js";

const FETCH_BYTES = 16 * 1024 * 1024;
/** Simulated time allowed for followers to replicate records that only the leader has acknowledged. */
const CATCH_UP_MS = 100;

interface Leader {
  readonly broker: BrokerRole;
  readonly replica: Replica;
}

export class UnknownTopic extends Error {}

/** @throws if the topic does not exist */
export function topicNamed(nodes: SimulatedNodes, what: string, name: string): TopicImage {
  const { image } = nodes;
  const topic = image.topic(name);
  if (topic !== null) return topic;
  if (nodes.running.length === 0) throw new Error(`${what}: ${nodes.trouble()}`);
  const known = [...image.topics()].map((one) => one.name).filter((one) => !isInternalTopic(one));
  throw new UnknownTopic(`${what}: unknown topic ${name}${alternatives(name, known)}`);
}

/** Returns the running broker that leads the partition in its latest epoch, or null. */
export function leaderOf(
  nodes: SimulatedNodes,
  { topicId, index }: Pick<PartitionImage, "topicId" | "index">,
): Leader | null {
  const partition = nodes.image.topicById(topicId)?.partition(index);
  const broker = nodes.running.find(({ id }) => id === partition?.leader)?.broker ?? null;
  const replica = broker?.services.replicas.replica(topicId, index);
  const leads = replica?.role.name === "leader" && replica.epoch === partition?.leaderEpoch;
  return broker !== null && leads ? { broker, replica } : null;
}

/**
 * Reads the partitions after waiting for any failover in progress.
 * @throws if a partition has no leader
 */
export async function readPartitions(
  nodes: SimulatedNodes,
  what: string,
  partitions: readonly PartitionImage[],
): Promise<readonly PartitionContent[]> {
  const leaderless = () => partitions.find((one) => leaderOf(nodes, one) === null);
  if (!(await nodes.until(() => leaderless() === undefined)))
    throw new Error(`${what}: partition ${leaderless()?.index} has no leader: ${nodes.trouble()}`);
  return readLed(nodes, what, partitions);
}

/** Reads all partitions that currently have a leader, except internal topics that the brokers write. */
export function readAll(nodes: SimulatedNodes): Promise<readonly PartitionContent[]> {
  const all = [...partitionsOf(nodes.image)].flatMap(({ name, partition }) =>
    nodes.all.some(({ config }) => isBrokersTopic(name, config)) ? [] : [partition],
  );
  return readLed(nodes, "the logs could not be read", all);
}

async function readLed(nodes: SimulatedNodes, what: string, partitions: readonly PartitionImage[]) {
  const leaders = () => partitions.flatMap((one) => leaderOf(nodes, one) ?? []);
  await nodes.until(() => leaders().every(({ replica }) => replica.highWatermark === replica.log.end), CATCH_UP_MS);
  return nodes.await(what, Promise.all(leaders().map((leader) => read(nodes, what, leader))));
}

async function read(nodes: SimulatedNodes, what: string, leader: Leader): Promise<PartitionContent> {
  const { topic, topicId, partition, epoch: leaderEpoch, highWatermark: end, lastStable, log } = leader.replica;
  const start = log.visibleStart;
  const batches: Uint8Array[] = [];
  const aborted = new Map<number, PartitionContent["aborted"][number]>();
  for (let next: number = start; next < end;) {
    if (leader.replica.tier !== null && next < log.start) {
      const [from, to] = [next, Math.min(log.start, end)];
      for (const block of remoteBlocks(nodes, leader.replica, from, to)) {
        for (const one of block.aborted) if (one.lastOffset >= from) aborted.set(one.firstOffset, one);
        for (const batch of batchesIn(block.batches))
          if (lastOffsetAt(batch) >= from && lastOffsetAt(batch) < to) batches.push(batch);
      }
      next = to;
      continue;
    }
    const found = await fetch(what, leader, next, next < lastStable ? "read-committed" : "read-uncommitted");
    for (const one of found.aborted) aborted.set(one.firstOffset, one);
    const last = found.batches.at(-1);
    if (last === undefined) break; // compaction has removed all remaining records
    for (const batch of found.batches) if (lastOffsetAt(batch) < end) batches.push(batch);
    next = lastOffsetAt(last) + 1;
  }
  return { topic, topicId, partition, leaderEpoch, start, end, lastStable, batches, aborted: [...aborted.values()] };
}

async function fetch(what: string, { broker, replica }: Leader, offset: number, isolation: Isolation) {
  const item = {
    ref: { topicId: replica.topicId, partition: replica.partition },
    fetchOffset: BigInt(offset),
    currentEpoch: -1,
    lastFetchedEpoch: -1,
    logStart: -1n,
    maxBytes: FETCH_BYTES,
    knownHighWatermark: null,
  };
  const options = { maxWaitMs: 0, minBytes: 0, maxBytes: FETCH_BYTES, isolation, replica: null, onCancel() {} };
  const { partitions, release } = await broker.services.replicas.fetch([item], options);
  const [found] = partitions;
  const bytes = Buffer.concat(found?.records?.parts ?? []);
  release();
  if (found?.error !== "NONE") throw new Error(`${what}: partition ${replica.partition}: ${found?.error}`);
  return { batches: batchesIn(bytes), aborted: found.aborted ?? [] };
}

const batchesIn = (bytes: Uint8Array) =>
  splitBatches(bytes).spans.map(({ position, bytes: size }) => bytes.subarray(position, position + size));
