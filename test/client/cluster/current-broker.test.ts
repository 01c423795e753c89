/** A command reads from a broker with current metadata, or fails. */
import { afterAll, expect, onTestFinished, test } from "vitest";
import { CurrentBroker } from "../../../src/client/cluster/current-broker.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { answering, fakeBroker, type FakeBroker } from "../../cli/fake-broker.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());

interface View {
  /** Absent for a Kafka broker. */
  confirmation?: string;
  readonly live?: readonly number[];
  readonly epoch?: number;
  readonly clusterId?: string;
}

/** Brokers are numbered from 0. A null view is a frozen broker. */
async function cluster(views: readonly (View | null)[], named = [0]) {
  const brokers: FakeBroker[] = [];
  const at = (id: number) => ({ host: "127.0.0.1", port: brokers[id]?.port ?? 0 });
  for (const [nodeId, view] of views.entries()) {
    const partition = { partitionIndex: 0, leaderId: 0, leaderEpoch: view?.epoch ?? 0, replicaNodes: [], isrNodes: [] };
    const metadata = answering(MetadataRequest, MetadataResponse, ({ topics }) => ({
      clusterId: view?.clusterId ?? "own",
      brokers: (view?.live ?? [...views.keys()]).map((id) => ({ nodeId: id, ...at(id), rack: null })),
      topics: topics === null ? [{ name: "orders", partitions: [partition] }] : [],
    }));
    const state = () => ({ nodeId, confirmation: view?.confirmation ?? "" });
    brokers.push(await fakeBroker(world, view && [metadata], 0, view?.confirmation === undefined ? undefined : state));
  }
  onTestFinished(async () => void (await Promise.all(brokers.map((one) => one.close()))));
  const current = new CurrentBroker(await KafkaClient.connect(world, named.map(at), 30_000), named.map(at));
  const used = () => brokers.findIndex(({ port }) => port === current.client.address.port);
  return { current, brokers, used };
}

const CONFIRMED = { confirmation: "confirmed" };
const UNCONFIRMED = { confirmation: "unconfirmed" };

test("a confirmed broker costs no request", async () => {
  const { current, brokers } = await cluster([CONFIRMED, null]);
  await current.require();
  expect(brokers.flatMap(({ asked }) => asked)).toEqual([]);
});

test("every connection prefers a confirmed bootstrap broker, and soon falls back to an unconfirmed one", async () => {
  expect((await cluster([UNCONFIRMED, CONFIRMED], [0, 1])).used()).toBe(1);
  const beganMs = sim.nowMs;
  expect((await cluster([UNCONFIRMED, null], [0, 1])).used()).toBe(0);
  expect(sim.nowMs - beganMs).toBeLessThan(1_000);
});

test.each<[string, readonly (View | null)[], number]>([
  ["an isolated broker is replaced by one that it lists", [UNCONFIRMED, null, CONFIRMED], 2],
  ["a fenced Kafka broker is replaced", [{}, { live: [1, 2] }, null], 1],
  ["a frozen Kafka broker does not fail the command", [{}, {}, null], 0],
  ["a broker with a ZooKeeper session replaces one without", [UNCONFIRMED, { confirmation: "" }], 1],
  ["without a controller, brokers that all agree are used", [UNCONFIRMED, UNCONFIRMED], 0],
  ["without a controller, the newest leader epoch wins", [UNCONFIRMED, { ...UNCONFIRMED, epoch: 1 }], 1],
  ["a confirmed broker of another cluster is ignored", [{}, { ...CONFIRMED, clusterId: "other" }], 0],
  ["another cluster's broker list is ignored", [{}, { live: [1], clusterId: "other" }], 0],
])("%s", async (_, views, expected) => {
  const { current, used } = await cluster(views);
  await current.require();
  expect(used()).toBe(expected);
});

test("an isolated broker whose peers are silent fails the command, unless it only diagnoses", async () => {
  const { current } = await cluster([UNCONFIRMED, null, null]);
  expect(await current.find()).toMatch(/no contact with the controller, and brokers 1.* 2 did not respond/);
  await expect(current.require()).rejects.toThrow("cannot verify that the metadata is current");
});

test.each([CONFIRMED, UNCONFIRMED])("an isolated broker is not verified by another cluster: %o", async (view) => {
  const { current, used } = await cluster([UNCONFIRMED, { ...view, clusterId: "other" }]);
  await expect(current.require()).rejects.toThrow("cannot verify that the metadata is current");
  expect(used()).toBe(0);
});

test("a command outlasts the election that follows the loss of the active controller", async () => {
  const view = { ...UNCONFIRMED };
  const { current } = await cluster([view, UNCONFIRMED, null]);
  void sim.sleep(5_000).then(() => (view.confirmation = "confirmed"));
  await expect(current.require()).resolves.toBeUndefined();
});
