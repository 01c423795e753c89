/**
 * Brokers under an alternative coordinator, with no quorum and no configured voters. An ordinary client sees no
 * difference.
 */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startBroker, type BrokerRole } from "../../../src/node/broker-role.js";
import { brokerConfig, type BrokerConfig } from "../../../src/node/config.js";
import { readSettings } from "../../../src/node/settings.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { DescribeQuorumRequest } from "../../../src/protocol/wire/messages/55-describe-quorum.js";
import { AddRaftVoterRequest } from "../../../src/protocol/wire/messages/80-add-raft-voter.js";
import { RemoveRaftVoterRequest } from "../../../src/protocol/wire/messages/81-remove-raft-voter.js";
import { withClient } from "../../broker/server/client.js";
import { until } from "../../e2e/cluster.js";
import { hostWorldFactory, type HostWorldFactory } from "../../platform/host/world-factory.js";
import { MemoryController } from "./memory-controller.js";
import { NO_AUDIT } from "../../broker/server/request-context.js";

let worlds: HostWorldFactory;
const brokers: BrokerRole[] = [];
const addresses = () => brokers.flatMap((one) => one.addresses.map(({ host, port }) => `${host}:${port}`));

function configOf(id: number): BrokerConfig {
  const given = new Map([
    ["broker.id", String(id)],
    ["listeners", "PLAINTEXT://127.0.0.1:0"],
    ["log.dirs", `${worlds.root}/${id}`],
    ["min.insync.replicas", "2"],
    ["offsets.topic.replication.factor", "3"],
    ["group.initial.rebalance.delay.ms", "0"],
  ]);
  return brokerConfig(readSettings(given).settings);
}

beforeAll(async () => {
  worlds = await hostWorldFactory();
  const controller = new MemoryController(await worlds.world(), configOf(0).settings);
  for (const id of [1, 2, 3]) {
    const world = await worlds.world();
    const config = configOf(id);
    brokers.push(await startBroker(world, config, controller.coordination(world, config.nodeId)));
  }
  await Promise.all(brokers.map((one) => new Promise<void>((resolve) => one.onReady(resolve))));
});
afterAll(async () => {
  for (const one of brokers) await one.close();
  await worlds.end();
});

test("a client creates a replicated topic, produces and consumes, even while a broker stops", async () => {
  const kafka = new Kafka({ brokers: addresses(), logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50 } });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({
    topics: [{ topic: "orders", numPartitions: 3, replicationFactor: 3 }],
    waitForLeaders: true,
  });
  const { topics } = await admin.fetchTopicMetadata({ topics: ["orders"] });
  expect(topics[0]?.partitions.map((one) => one.isr.length)).toEqual([3, 3, 3]);

  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, idempotent: true });
  await producer.connect();
  const send = (from: number) =>
    producer.send({
      topic: "orders",
      messages: Array.from({ length: 30 }, (_, i) => ({ key: String(from + i), value: `order ${from + i}` })),
    });
  const consumer = kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 200 });
  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  const got = new Set<string>();
  await consumer.run({ eachMessage: async ({ message }) => void got.add(String(message.value)) });

  await send(0);
  await until(20_000, "all of the first records are read", () => got.size === 30);
  await brokers.shift()?.close(); // its partitions get new leaders
  await send(30);
  await until(20_000, "all records are read", () => got.size === 60);
  await Promise.all([consumer.disconnect(), producer.disconnect(), admin.disconnect()]);
  expect(worlds.halts).toEqual([]);
}, 60_000);

test("requests about a quorum are not advertised, and are rejected", async () => {
  const port = brokers[0]?.addresses[0]?.port ?? 0;
  const keys = [DescribeQuorumRequest, AddRaftVoterRequest, RemoveRaftVoterRequest].map(({ key }) => key);
  expect(await withClient(port, (client) => Promise.resolve(keys.filter((key) => client.has(key))))).toEqual([]);

  const services = { coordination: { quorum: null }, audit: NO_AUDIT } as unknown as BrokerServices;
  const voter = { clusterId: null, voterId: 4, voterDirectoryId: "AAAAAAAAAAAAAAAAAAAAAQ" as never };
  const asked = [
    DescribeQuorumRequest.encode({ topics: [] }, 0),
    AddRaftVoterRequest.encode({ ...voter, timeoutMs: 0, listeners: [] }, 0),
    RemoveRaftVoterRequest.encode(voter, 0),
  ];
  for (const [i, key] of keys.entries()) {
    const body = Buffer.concat(asked[i]?.parts ?? []);
    const answer = await HANDLERS.get(key)?.handle(services, body, {
      version: 0,
      may: () => true,
    } as unknown as RequestContext);
    expect(answer?.body).toMatchObject({ errorCode: errorCode("UNSUPPORTED_VERSION") });
  }
});
