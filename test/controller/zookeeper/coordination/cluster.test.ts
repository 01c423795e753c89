/**
 * Clusters coordinated by ZooKeeper elect a controller, fail over and recover, and a deposed controller has no further
 * effect.
 */
import { afterEach, describe, expect, test } from "vitest";
import { SESSION_MS, TestEnsemble } from "./world.js";

const bytes = (text: string) => Buffer.from(text);

let cluster: TestEnsemble;
afterEach(() => cluster.close());

function leaders(by: number, topic: string): (number | null)[] {
  const found = cluster.broker(by).coordination.image.topic(topic);
  return found === null ? [] : Array.from({ length: found.partitionCount }, (_, i) => found.existing(i).leader);
}

test("brokers join, and a change requested by one broker reaches all", async () => {
  cluster = new TestEnsemble();
  await cluster.up(1, 2, 3);
  await cluster.createTopic(2, "orders");
  for (const id of [1, 2, 3])
    await cluster.sim.until(`broker ${id} knows the topic`, () => leaders(id, "orders").length === 3);
  expect(leaders(1, "orders").every((one) => one !== null)).toBe(true);
  const { image } = cluster.broker(1).coordination;
  expect(image.brokers().map((one) => [one.id, one.fenced])).toEqual([1, 2, 3].map((id) => [id, false]));
  expect(await cluster.broker(3).coordination.confirmLease(5_000)).toBe(true);
  const blocks = await Promise.all([1, 2, 3].map((id) => cluster.broker(id).coordination.allocateProducerIds()));
  expect(new Set(blocks.map((one) => (one.ok ? one.first : -1n)))).toEqual(new Set([0n, 1000n, 2000n]));
});

test("a dead controller is replaced, and its partitions get other leaders", async () => {
  cluster = new TestEnsemble(2);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders", 6);
  const dead = await cluster.controller();
  cluster.sim.machine(dead.name).crash();
  const next = await cluster.controller();
  expect(next.id).not.toBe(dead.id);
  await cluster.sim.until("nobody is led by the dead broker", () => !leaders(next.id, "orders").includes(dead.id));
  expect(leaders(next.id, "orders").length).toBe(6);
  expect(next.coordination.image.broker(dead.id)?.fenced).toBe(true);
  cluster.start(dead.id);
  await cluster.leased(dead.id);
});

test("a controller frozen past its session timeout learns it was replaced, and its commands are ignored", async () => {
  cluster = new TestEnsemble(3);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders", 6);
  const frozen = await cluster.controller();
  cluster.sim.machine(frozen.name).freeze();
  await cluster.sim.sleep(4 * SESSION_MS);
  const successor = [...cluster.brokers.values()].find((one) => one !== frozen && one.coordination.inspect().controls);
  expect(successor).toBeDefined();
  cluster.sim.machine(frozen.name).resume();
  await cluster.leased(frozen.id);
  expect((await cluster.controller()).id).toBe(successor?.id);
  await cluster.createTopic(frozen.id, "later");
  const epochs = [...cluster.brokers.values()].map((one) => one.coordination.image.position >> 32n);
  expect(new Set(epochs).size).toBe(1);
});

test("a running broker whose session expires rejoins automatically", async () => {
  cluster = new TestEnsemble(4);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders");
  const controller = await cluster.controller();
  const cut = [...cluster.brokers.values()].find((one) => one !== controller);
  if (cut === undefined) throw new Error("there are three brokers");
  const before = cut.coordination.brokerEpoch;
  cluster.sim.machine(cut.name).links(["z1"], { state: "black-hole" });
  await cluster.sim.until("it has lost its lease", () => !cut.coordination.leased);
  await cluster.sim.until("others lead", () => !leaders(controller.id, "orders").includes(cut.id));
  cluster.sim.machine(cut.name).links(["z1"], { state: "up" });
  await cluster.leased(cut.id);
  expect(cut.coordination.brokerEpoch).not.toBe(before);
});

test("the cluster survives the loss of ensemble members, and reconnects after a full ensemble outage", async () => {
  cluster = new TestEnsemble(5, 3);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders");
  cluster.sim.machine("z1").crash();
  await cluster.createTopic(2, "second");
  cluster.startServer(1);
  for (const id of [1, 2, 3]) cluster.sim.machine(`z${id}`).crash();
  await cluster.sim.sleep(500);
  for (const id of [1, 2, 3]) cluster.startServer(id);
  await cluster.createTopic(3, "third");
  for (const id of [1, 2, 3]) await cluster.leased(id);
  const topics = () => [...cluster.broker(1).coordination.image.topics()].map((one) => one.name).join();
  await cluster.sim.until("broker 1 knows all topics", () => topics() === "orders,second,third");
});

test("a connection loss while the controller lists live brokers fences no broker", async () => {
  cluster = new TestEnsemble(7);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders");
  const controller = await cluster.controller();
  const epochs = () => [1, 2, 3].map((id) => cluster.broker(id).coordination.brokerEpoch);
  const before = epochs();
  let fenced = 0;
  controller.coordination.onImage((image) => (fenced += image.brokers().filter((one) => one.fenced).length));
  for (let i = 0; i < 300; i++) {
    cluster.sim.network.breakConnections([controller.name, "z1"], "reset");
    await cluster.sim.sleep(15 + (i % 30));
  }
  await cluster.createTopic(2, "later");
  expect([epochs(), fenced]).toEqual([before, 0]);
});

test("a broker whose server is isolated from the ensemble serves no reads on the basis of its lease", async () => {
  cluster = new TestEnsemble(9, 3);
  await cluster.up(1, 2, 3);
  await cluster.createTopic(1, "orders");
  const controller = await cluster.controller();
  const [other, cut] = [...cluster.brokers.values()].filter((one) => one !== controller);
  if (cut === undefined || other === undefined) throw new Error("there are three brokers");
  cluster.sim.machine(cut.name).links(["z1", "z2"], { state: "black-hole" });
  await cluster.sim.sleep(2 * SESSION_MS);
  await cluster.leased(cut.id);
  cluster.sim.machine("z3").links(["z1", "z2"], { state: "black-hole" });
  await cluster.sim.until("others lead", () => !leaders(other.id, "orders").includes(cut.id));
  expect(cut.coordination.undisputed).toBe(false);
  expect(await cut.coordination.confirmLease(1_000)).toBe(false);
});

test("a broker whose znode was deleted by hand registers again", async () => {
  cluster = new TestEnsemble(12);
  await cluster.up(1, 2);
  const before = cluster.broker(2).coordination.brokerEpoch;
  expect(await cluster.client().delete("/brokers/ids/2")).toMatchObject({ ok: true });
  await cluster.sim.until("it has another epoch", () => cluster.broker(2).coordination.brokerEpoch !== before);
  await cluster.leased(2);
  await cluster.createTopic(1, "orders", 1, 2);
});

test("foreign znodes block brokers only while they exist", async () => {
  cluster = new TestEnsemble(10);
  const client = cluster.client();
  await cluster.up(1, 2);
  await client.create("/brokers/ids/x", bytes("?"));
  await client.create("/brokers/ids/77", bytes("?"));
  const first = await cluster.controller();
  await client.multi([
    { kind: "delete", path: "/controller", version: -1 },
    { kind: "create", path: "/controller", data: bytes(""), ephemeral: false, sequential: false },
  ]);
  await cluster.sim.sleep(20_000);
  expect([1, 2].map((id) => cluster.broker(id).world.halted)).toEqual([false, false]);
  await client.delete("/controller");
  await cluster.controller();
  await cluster.createTopic(first.id, "orders", 1, 2);
});

describe("other clusters", () => {
  test("a broker with another cluster's disk waits, and reports what to check", async () => {
    cluster = new TestEnsemble(6);
    await cluster.up(1);
    const stranger = cluster.start(2, { clusterId: "elsewhere" });
    await cluster.sim.until(
      "it says so",
      () => stranger.coordination.awaits?.includes("check zookeeper.connect") === true,
    );
    expect(stranger.coordination.awaits).toContain("elsewhere");
    cluster.sim.machine("b1").crash();
    await cluster.sim.sleep(10 * SESSION_MS);
    expect(cluster.controllers()).toEqual([]); // Above all, the foreign broker must not become the controller.
    cluster.start(1);
    await cluster.leased(1);
  });

  test("an Apache Kafka cluster is left unchanged", async () => {
    cluster = new TestEnsemble(11);
    const client = cluster.client();
    for (const path of ["/cluster", "/brokers", "/brokers/ids", "/brokers/topics"])
      await client.create(path, bytes(""));
    await client.create("/cluster/id", bytes('{"version":"1","id":"kafka"}'));
    const { coordination } = cluster.start(1);
    await cluster.sim.until("it says so", () => coordination.awaits?.includes("Apache Kafka") === true);
    await cluster.sim.sleep(10 * SESSION_MS);
    const there = await client.children("/");
    expect(there.ok && [...there.value.names].sort()).toEqual(["brokers", "cluster", "zookeeper"]);
  });

  test("a missing chroot is created, and two clusters can share an ensemble", async () => {
    cluster = new TestEnsemble(8);
    cluster.start(1, { chroot: "/team/one" });
    await cluster.leased(1);
    const { clusterId } = cluster.broker(1).coordination.image;
    cluster.start(2, { chroot: "/team/two" });
    await cluster.leased(2);
    expect(cluster.broker(2).coordination.image.clusterId).not.toBe(clusterId);
    expect(cluster.broker(2).coordination.image.brokers().length).toBe(1);
  });
});
