/**
 * Real nodes 200 ms apart, by real sockets: HTTP/2's windows and all that comes before a message. What takes longer there, and elections under it, is in
 * test/testing/simulator/scenarios/distance.slow.test.ts, where no busy machine can spoil the time.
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

/** Who was elected, by the nodes' own words. */
const elections = () =>
  [...far.cluster.nodes].flatMap(([id, { lines }]) =>
    lines.filter((line) => line.includes('"event":"controller-elected"')).map(() => id),
  );

/** A machine that is too busy may hold an election by itself: then it is asked once more. Distance would cost the second try its leader too. */
async function change(command: (client: KafkaClient) => Promise<void>, node = 1): Promise<void> {
  const before = elections().length;
  const ask = () => withClient(far.cluster.ports[node - 1] ?? 0, command, ANSWER_MS);
  await ask().catch(async (error: unknown) => {
    // A leader that steps down refuses at once, before its successor is elected.
    await until(ELECTION_MS, `an election explains ${String(error)}`, () => elections().length > before);
    return ask();
  });
}

test("behind a line of a megabit a second an entry of half a MiB is committed, though it takes longer than an election", async () => {
  far = await startFarCluster({ roundTripMs: 50, bytesPerSecond: 125_000 }, SETTINGS);
  const startMs = performance.now();
  await change((client) => createRules(client, ITEMS), elections()[0]); // at the active controller's node: it is the quorum that has to carry it
  expect(performance.now() - startMs).toBeGreaterThan(3_000);
});

test("nodes 200 ms apart take metadata in bulk, and records with acks=all", async () => {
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
  expect(Math.min(...sentMs)).toBeGreaterThan(195); // a follower is a round trip away: the relay is on the way
});
