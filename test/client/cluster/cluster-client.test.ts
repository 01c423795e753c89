/** Request routing in ClusterClient, in virtual time, against three brokers with scripted responses. */
import { afterAll, afterEach, beforeEach, expect, test } from "vitest";
import { commandWording } from "../../../src/cli/connect/error-messages.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { Retriable, TopicGone, UserError } from "../../../src/client/cluster/errors.js";
import { KafkaClient, type ConnectOptions } from "../../../src/client/cluster/kafka-client.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../../src/protocol/wire/messages/60-describe-cluster.js";
import { answering, fakeBroker, type FakeBroker } from "../../cli/fake-broker.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());

const IDS = [1, 2, 3];
const addressOf = (id: number) => ({ host: "127.0.0.1", port: 9000 + id });
const idOf = (broker: KafkaClient) => broker.address.port - 9000;
const whoAnswers = async (broker: KafkaClient) => (await broker.metadata([])) && idOf(broker);
const orders = (partition: number) => ({ topic: "orders", partition });

let state: { leaders: number[]; epoch: number; coordinator: number; topicError: number };
const brokers = new Map<number, FakeBroker>();
const clusters: ClusterClient[] = [];

const handlers = [
  answering(MetadataRequest, MetadataResponse, ({ topics }) => ({
    brokers: IDS.map((nodeId) => ({ nodeId, ...addressOf(nodeId), rack: null })),
    topics: (topics ?? []).map(({ name }) => ({
      name,
      errorCode: state.topicError,
      partitions: state.leaders.map((leaderId, partitionIndex) => {
        return { partitionIndex, leaderId, leaderEpoch: state.epoch, replicaNodes: IDS, isrNodes: IDS };
      }),
    })),
  })),
  answering(FindCoordinatorRequest, FindCoordinatorResponse, () => ({
    coordinators: [
      { key: "g", nodeId: state.coordinator, ...addressOf(state.coordinator), errorCode: 0, errorMessage: null },
    ],
  })),
  answering(DescribeClusterRequest, DescribeClusterResponse, () => ({
    clusterId: "c",
    controllerId: 1,
    brokers: IDS.map((brokerId) => ({ brokerId, ...addressOf(brokerId), rack: null, isFenced: false })),
  })),
];

async function set(id: number, to: "up" | "frozen" | "dead"): Promise<void> {
  await brokers.get(id)?.close();
  brokers.delete(id);
  if (to !== "dead") brokers.set(id, await fakeBroker(world, to === "up" ? handlers : null, addressOf(id).port));
}

function open(name?: string, more: Partial<ConnectOptions> = {}): ClusterClient {
  const reach = { network: world.network, clock: world.clock, random: world.random, ...more };
  const cluster = new ClusterClient(
    { connectOptions: reach, addresses: [addressOf(1)], timeoutMs: 5_000 },
    name ? { name } : {},
  );
  clusters.push(cluster);
  return cluster;
}

beforeEach(async () => {
  state = { leaders: [2, 3, 2], epoch: 1, coordinator: 2, topicError: 0 };
  for (const id of IDS) await set(id, "up");
});
afterEach(() => clusters.splice(0).forEach((cluster) => cluster.close()));

test("a request for any broker goes to a discovered broker once the bootstrap broker is dead", async () => {
  const cluster = open();
  await cluster.lookUp([]);
  await set(1, "dead");
  expect(await cluster.anyBroker(whoAnswers)).toBe(2);
});

test("an avoided broker is tried last, even if it responds", async () => {
  const cluster = open();
  await cluster.lookUp([]);
  cluster.avoid();
  expect(await cluster.anyBroker(whoAnswers, 0)).toBe(2);
  cluster.avoid();
  expect(await cluster.anyBroker(whoAnswers, 0)).toBe(3);
});

test("an error that is not Retriable ends the retries immediately", async () => {
  let attempts = 0;
  const failing = open().anyBroker(() => Promise.reject(new (++attempts < 3 ? Retriable : UserError)("no")));
  await expect(failing).rejects.toThrow("no");
  expect(attempts).toBe(3);
});

test("each leader gets one request for all of its partitions", async () => {
  const cluster = open();
  await cluster.refresh(["orders"]);
  const asked = await cluster.atLeaders([0, 1, 2].map(orders), (leader, led) =>
    Promise.resolve([idOf(leader), led.map(({ partition }) => partition)]),
  );
  expect(asked).toEqual([
    [2, [0, 2]],
    [3, [1]],
  ]);
});

test("callers share a broker connection unless they request different connection numbers", async () => {
  const cluster = open();
  await cluster.lookUp([]);
  const [a, b, c] = await Promise.all([cluster.connection(2), cluster.connection(2), cluster.connection(2, 1)]);
  expect([a === b, a === c]).toEqual([true, false]);
  cluster.close();
  await expect.poll(() => [a.ended, c.ended]).toEqual([true, true]);
  await expect(cluster.connection(2)).rejects.toThrow("the command has ended");
});

test("a request with retries follows the leader through a failover", async () => {
  const cluster = open();
  await cluster.refresh(["orders"]);
  await set(2, "dead");
  world.clock.after(3_000, () => (state = { ...state, leaders: [3, 3, 3], epoch: 2 }));
  const topic = { topic: "orders", topicId: cluster.topicId("orders") };
  expect(await cluster.withRetries(topic, () => cluster.atLeader(orders(0), whoAnswers))).toBe(3);
});

test("retries end when the topic has been deleted", async () => {
  const cluster = open();
  await cluster.refresh(["orders"]);
  state.topicError = errorCode("UNKNOWN_TOPIC_OR_PARTITION");
  const topic = { topic: "orders", topicId: cluster.topicId("orders") };
  await expect(cluster.withRetries(topic, () => Promise.reject(new Retriable("moved")))).rejects.toThrow(TopicGone);
});

test("the coordinator is looked up again for each attempt", async () => {
  await set(2, "dead");
  world.clock.after(1_000, () => (state.coordinator = 3));
  expect(await open().atCoordinator("g", whoAnswers)).toBe(3);
});

test("a request to every broker returns those that respond, and a frozen one costs only the grace period", async () => {
  await set(2, "frozen");
  const cluster = open();
  const description = await cluster.describe();
  const beganMs = world.clock.nowMs();
  const { clients } = await cluster.everyBroker(description, 700);
  expect([...clients.keys()]).toEqual([1, 3]);
  expect(world.clock.nowMs() - beganMs).toBeLessThan(2_000); // in virtual time; the request's deadline is 5 s
});

test("a rejection carries its code, the missing permission and the cluster, which the message names once", async () => {
  state.topicError = errorCode("TOPIC_AUTHORIZATION_FAILED");
  const cluster = open("source", { user: "a b", aim: (command) => `${command} --bootstrap old:9092` });
  const command = "kontiki acls add --allow 'a b' --topic orders --operation describe --bootstrap old:9092";
  await expect(cluster.anyBroker(() => cluster.refresh(["orders"]))).rejects.toMatchObject({
    cluster: "source",
    fault: {
      code: "refused",
      error: "TOPIC_AUTHORIZATION_FAILED",
      right: { resource: "topic", name: "orders", command },
    },
    message: `source: topic orders: TOPIC_AUTHORIZATION_FAILED; an administrator can allow it with "${command}"`,
  });
});

test("a connection failure has the same fault code for all callers, but each caller words its message", async () => {
  await set(1, "dead");
  const errorOf = (more: Partial<ConnectOptions>) =>
    open(undefined, more)
      .lookUp([], 0)
      .catch((error: UserError) => error);
  const fault = { code: "no-broker", attempts: [{ code: "unreachable", where: "127.0.0.1:9001" }] };
  const wording = commandWording(undefined, { bootstrap: "--from", config: "--from-config" });
  expect(await errorOf({})).toMatchObject({
    fault,
    message: expect.stringMatching(/^no broker is responding: [^\n]*refused/),
  });
  expect(await errorOf({ wording })).toMatchObject({
    fault,
    message: expect.stringContaining("that --from is correct\n"),
  });
});
