/**
 * Real clients over loopback against a broker with quotas. Throughput is compared with the elapsed time and the
 * reported throttle time, so a slow machine cannot fail the test: it can make a client slower than its quota, but never
 * faster.
 */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startCluster, type Cluster } from "../../../../src/node/in-process-cluster.js";
import { NO_UUID } from "../../../../src/platform/base/branded-id-types.js";
import type { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { listTopicOffsets } from "../../../../src/client/admin/list-offsets.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../../src/protocol/wire/messages/01-fetch.js";
import { MetadataRequest, MetadataResponse } from "../../../../src/protocol/wire/messages/03-metadata.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../../src/protocol/wire/messages/19-create-topics.js";
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from "../../../../src/protocol/wire/messages/48-describe-client-quotas.js";
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../../../src/protocol/wire/messages/49-alter-client-quotas.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { createTopics, portOf, withClient } from "../client.js";

const WINDOW_MS = 1_000;
/** The client id of Kontiki's own client. */
const OURS = "kontiki-cli";
const TOPIC = "limited";

let cluster: Cluster;
let port = 0;

beforeAll(async () => {
  cluster = await startCluster({ settings: { "quota.window.num": 2, "controller.quota.window.num": 2 } });
  port = portOf(cluster);
  await createTopics(port, [{ name: TOPIC, configs: [] }]);
  // waits until the broker leads the partition
  await withClient(port, (client) => vi.waitFor(() => listTopicOffsets(client, TOPIC, [0], "latest")));
});
afterAll(() => cluster.close());

/**
 * A null value removes the quota. Resolves once the broker describes the new value, which means that it is in effect.
 */
async function setQuota(clientId: string, key: string, value: number | null): Promise<void> {
  const entity = [{ entityType: "client-id", entityName: clientId }];
  await withClient(port, async (client) => {
    const ops = [{ key, value: value ?? 0, remove: value === null }];
    const set = await client.ask(AlterClientQuotasRequest, AlterClientQuotasResponse, { entries: [{ entity, ops }] });
    expect(set.entries).toEqual([{ errorCode: 0, errorMessage: null, entity }]);
    const components = [{ entityType: "client-id", matchType: 0, match: clientId }];
    await expect
      .poll(async () => {
        const told = await client.ask(DescribeClientQuotasRequest, DescribeClientQuotasResponse, { components });
        return told.entries?.flatMap(({ values }) => values).find((one) => one.key === key)?.value ?? null;
      })
      .toBe(value);
  });
}

async function topicId(client: KafkaClient) {
  const { topics } = await client.ask(MetadataRequest, MetadataResponse, { topics: [{ name: TOPIC }] });
  return topics[0]?.topicId ?? NO_UUID;
}

test("a producer and a consumer are limited to their quotas, and receive throttle times", async () => {
  const [requests, bytes, rate] = [12, 50_000, 200_000];
  // the last request's throttle time is not awaited
  const leastMs = ((requests - 1) * bytes * 1_000) / rate - WINDOW_MS;
  await withClient(port, async (client) => {
    const id = await topicId(client);
    await setQuota(OURS, "producer_byte_rate", rate);
    const records = buildBatch([{ key: null, value: Buffer.alloc(bytes, "v"), timestamp: 1 }], {});
    const began = performance.now();
    const waits: number[] = [];
    for (let i = 0; i < requests; i++) {
      const topicData = [{ topicId: id, partitionData: [{ index: 0, records }] }];
      const told = await client.ask(ProduceRequest, ProduceResponse, { acks: -1, timeoutMs: 10_000, topicData });
      expect(told.responses[0]?.partitionResponses[0]?.errorCode).toBe(0); // the throttled write still succeeds
      waits.push(told.throttleTimeMs);
    }
    const tookMs = performance.now() - began;
    const toldMs = waits.slice(0, -1).reduce((sum, one) => sum + one, 0);
    expect(toldMs).toBeGreaterThan(0);
    expect(tookMs).toBeGreaterThanOrEqual(toldMs - requests); // timers have millisecond resolution
    expect(tookMs).toBeGreaterThanOrEqual(leastMs);
    await setQuota(OURS, "producer_byte_rate", null);

    await setQuota(OURS, "consumer_byte_rate", rate);
    const reading = performance.now();
    let [offset, empty] = [0, 0];
    while (offset < requests) {
      const partition = { partition: 0, fetchOffset: BigInt(offset), partitionMaxBytes: bytes };
      const told = await client.ask(FetchRequest, FetchResponse, {
        ...{ maxWaitMs: 100, minBytes: 1, maxBytes: bytes },
        topics: [{ topicId: id, partitions: [partition] }],
      });
      expect(told.errorCode).toBe(0);
      if (told.throttleTimeMs > 0) {
        expect(told.responses).toEqual([]);
        empty++;
      } else offset += told.responses[0]?.partitions[0]?.records?.length ? 1 : 0;
    }
    expect(empty).toBeGreaterThan(0);
    expect(performance.now() - reading).toBeGreaterThanOrEqual(
      (requests * bytes * 1_000) / rate - WINDOW_MS - bytes / rate,
    );
    await setQuota(OURS, "consumer_byte_rate", null);
  });
});

test("a client that is throttled for hours does not affect other clients", async () => {
  await setQuota(OURS, "producer_byte_rate", 1);
  const kafka = new Kafka({ brokers: [cluster.bootstrapServers], clientId: "quiet", logLevel: logLevel.NOTHING });
  const quiet = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await quiet.connect();
  let answers = 0;
  await withClient(port, async (noisy) => {
    const records = buildBatch([{ key: null, value: Buffer.alloc(10_000), timestamp: 1 }], {});
    const topicData = [{ topicId: await topicId(noisy), partitionData: [{ index: 0, records }] }];
    const flood = async () => {
      for (;;) {
        const told = await noisy.ask(ProduceRequest, ProduceResponse, { acks: 1, timeoutMs: 10_000, topicData });
        expect(told.throttleTimeMs).toBeGreaterThan(3_600_000);
        answers++;
      }
    };
    void flood().catch(() => undefined); // runs until its connection closes
    await expect.poll(() => answers).toBe(1);
    for (let i = 0; i < 100; i++) await quiet.send({ topic: TOPIC, messages: [{ value: "x" }] });
  });
  expect(answers).toBe(1);
  await quiet.disconnect();
  await setQuota(OURS, "producer_byte_rate", null);
});

test("topics beyond a quota are rejected with a retriable error", async () => {
  await setQuota(OURS, "controller_mutation_rate", 0.001);
  await withClient(port, async (client) => {
    const create = async (...names: readonly string[]) => {
      const topics = names.map((name) => ({ name, numPartitions: 2, replicationFactor: 1 }));
      const told = await client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 10_000 });
      return told.topics.map((one) => [one.name, errorName(one.errorCode), one.errorMessage]);
    };
    expect(await create("one", "two")).toEqual([
      ["one", "NONE", null],
      ["two", "THROTTLING_QUOTA_EXCEEDED", "The throttling quota has been exceeded."],
    ]);
  });
  await setQuota(OURS, "controller_mutation_rate", null);
  await createTopics(port, [{ name: "two", configs: [] }]);
});
