/** Creates a topic with jobs and a group that consumes them, both with unique names. */
import { randomUUID } from "node:crypto";
import { expect, onTestFinished } from "vitest";
import { TopicLeaders } from "../../../src/client/cluster/topic-leaders.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { addSettings } from "../../../src/tools/groups/settings.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { type Job, openQueue, type QueueError, type QueueOptions, type TakeOptions } from "../../../src/queue.js";
import type { CodecName } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { withClient } from "../../broker/server/client.js";

interface Cluster {
  readonly bootstrap: readonly string[];
  readonly bootstrapServers: string;
}

/**
 * Overrides slow defaults: brokers otherwise reject short locks, assign once per second, and create 50 partitions for
 * each internal topic.
 */
export const QUICK = {
  "group.share.min.record.lock.duration.ms": "1000",
  "group.share.assignment.interval.ms": "0",
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
};
export const SHORT_LOCK = { "share.record.lock.duration.ms": "1000" };

export const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

/** Produces the values as one batch. */
export function put(
  cluster: Cluster,
  topic: string,
  values: readonly string[],
  { partition = 0, codec = "none" }: { partition?: number; codec?: CodecName } = {},
) {
  const headers = [{ key: "trace", value: Buffer.from("é") }];
  const all = values.map((one) => ({ key: null, value: Buffer.from(one), timestamp: Date.now(), headers }));
  const topicData = (topicId: TopicLeaders["topicId"]) => [
    { name: topic, topicId, partitionData: [{ index: partition, records: buildBatch(all, { codec }) }] },
  ];
  return withClient(cluster, async (client) => {
    const leaders = new TopicLeaders(client, topic, "Produce");
    const send = async () => {
      await leaders.refresh();
      const leader = await leaders.client(leaders.partitions[partition]?.id ?? -1);
      const request = { acks: -1, timeoutMs: 5_000, topicData: topicData(leaders.topicId) };
      return (await leader.ask(ProduceRequest, ProduceResponse, request)).responses[0]?.partitionResponses[0]
        ?.errorCode;
    };
    await expect.poll(send, { timeout: 20_000 }).toBe(0);
    leaders.close();
  });
}

export function queueOf(cluster: Cluster, group: string, options: Partial<QueueOptions> = {}) {
  const warnings: QueueError[] = [];
  const onWarning = (warning: QueueError) => void warnings.push(warning);
  const queue = openQueue({ brokers: cluster.bootstrap, group, onWarning, ...options });
  onTestFinished(() => queue.close());
  return Object.assign(queue, { warnings });
}

export async function jobs(
  cluster: Cluster,
  values: readonly string[],
  { partitions = 1, replicas = 1, settings = {} } = {},
) {
  const [topic, group] = [`queue-${randomUUID()}`, `workers-${randomUUID()}`];
  await withClient(cluster, async (client) => {
    await createTopic(client, topic, { partitions, replicas, configs: [] });
    expect(await addSettings(client, group, new Map(Object.entries<string>(settings)))).toBeNull();
  });
  if (values.length > 0) await put(cluster, topic, values);
  const worker = (options?: Partial<QueueOptions>) => queueOf(cluster, group, options);
  const take = (options?: TakeOptions) => {
    const loop = worker().take(topic, options);
    return { loop, next: async () => (await loop.next()).value as Job };
  };
  /**
   * Appends a sentinel job and completes all jobs up to it.
   * @returns the jobs before the sentinel, as `value/deliveryCount`
   */
  const rest = async () => {
    await put(cluster, topic, ["end"]);
    const seen: string[] = [];
    for await (const job of worker().take(topic)) {
      expect(await job.done()).toBe(true);
      if (job.text() === "end") break;
      seen.push(`${job.text()}/${job.deliveryCount}`);
    }
    return seen;
  };
  return { topic, group, worker, take, rest };
}

export const aborted = ({ signal }: Job) =>
  new Promise<QueueError>((resolve) => {
    if (signal.aborted) resolve(signal.reason as QueueError);
    signal.addEventListener("abort", () => resolve(signal.reason as QueueError));
  });
