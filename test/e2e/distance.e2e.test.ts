/**
 * Real nodes with a 200 ms round trip over real sockets, which covers HTTP/2 flow control and connection setup. Longer
 * scenarios, including elections, are in test/testing/simulator/scenarios/distance.slow.test.ts, where machine load
 * cannot distort the timing.
 */
import { Kafka, logLevel } from "kafkajs";
import { afterEach, expect, test } from "vitest";
import type { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { createRules, setQuotas } from "../broker/server/bulk-requests.js";
import { withClient } from "../broker/server/client.js";
import { until } from "./cluster.js";
import { startFarCluster, type FarCluster } from "./far-cluster.js";

const ITEMS = 5_000;
const ANSWER_MS = 60_000;
const ELECTION_MS = 20_000;

const SETTINGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

let far: FarCluster;
afterEach(() => far.close());

/** The elected leaders, according to the nodes' logs. */
const elections = () =>
  [...far.cluster.nodes].flatMap(([id, { lines }]) =>
    lines.filter((line) => line.includes('"event":"controller-elected"')).map(() => id),
  );

/**
 * An overloaded machine can cause an election, so the command is retried once. If the latency caused the election, the
 * retry would lose its leader too.
 */
async function change(command: (client: KafkaClient) => Promise<void>, node = 1): Promise<void> {
  const before = elections().length;
  const ask = () => withClient(far.cluster.ports[node - 1] ?? 0, command, ANSWER_MS);
  await ask().catch(async (error: unknown) => {
    // A leader that steps down rejects the request immediately, before its successor is elected.
    await until(ELECTION_MS, `an election explains ${String(error)}`, () => elections().length > before);
    return ask();
  });
}

test("a 512 KiB entry commits over a 1 Mbit/s link, although that takes longer than an election timeout", async () => {
  far = await startFarCluster({ roundTripMs: 50, bytesPerSecond: 125_000 }, SETTINGS);
  const startMs = performance.now();
  // Sent to the active controller's node, so that only quorum replication crosses the slow link.
  await change((client) => createRules(client, ITEMS), elections()[0]);
  expect(performance.now() - startMs).toBeGreaterThan(3_000);
});

test("nodes 200 ms apart accept bulk metadata changes, and records with acks=all", async () => {
  far = await startFarCluster({ roundTripMs: 200 }, SETTINGS);
  await change((client) => setQuotas(client, ITEMS));
  await change((client) => createRules(client, ITEMS));

  const kafka = new Kafka({ brokers: far.cluster.brokers, logLevel: logLevel.NOTHING, retry: { retries: 30 } });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: "far", numPartitions: 3, replicationFactor: 3 }] });
  await admin.disconnect();
  const producer = kafka.producer();
  await producer.connect();
  const sentMs: number[] = [];
  for (let i = 0; i < 10; i++) {
    const startMs = performance.now();
    await producer.send({ topic: "far", acks: -1, messages: [{ value: `${i}`, partition: i % 3 }] });
    sentMs.push(performance.now() - startMs);
  }
  await producer.disconnect();
  // Each send takes at least one round trip to a follower, which proves that replication passes through the relay.
  expect(Math.min(...sentMs)).toBeGreaterThan(195);
});
