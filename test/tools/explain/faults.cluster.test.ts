/** Faults of nodes, disks and links in a running cluster: `explain` reports each fault, and no other cause. */
import { expect, test } from "vitest";
import { explainGroup, explainPartition } from "../../../src/tools/explain/explain.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../src/protocol/wire/messages/45-alter-partition-reassignments.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { expectCauses, Stage } from "./stage.js";

/** Broker 3 is the only replica of `alone`, the leader of `led`, and a follower of `orders`. */
const TOPICS = { alone: [[3]], led: [[3, 1, 2]], orders: [[1, 2, 3]] };

const happened = ({ timeline }: Awaited<ReturnType<Stage["group"]>>) => timeline.map(({ event }) => event);
const texts = ({ timeline }: Awaited<ReturnType<Stage["group"]>>) => timeline.map(({ text }) => text);

test("a killed broker explains a leaderless partition, a missing replica, and a blocked group", async () => {
  const stage = await Stage.with(TOPICS);
  await stage.write("alone", 10);
  await stage.commit("alone", 5);
  expectCauses(await stage.partition("alone"), "healthy");
  stage.down(3);
  await stage.sim.sleep(5_000);
  const alone = await stage.partition("alone");
  expectCauses(alone, "broker-killed");
  expect(alone).toMatchObject({
    severity: "error",
    summary: "alone-0 has no leader, because broker 3 was killed or has crashed",
  });
  expect(happened(alone)).toEqual(expect.arrayContaining(["broker-fenced", "leader-lost"]));
  const led = await stage.partition("led");
  expectCauses(led, "broker-killed");
  expect(led.severity).toBe("warning");
  const group = await stage.group();
  expectCauses(group, "broker-killed");
  expect(happened(group)).toContain("leader-lost");

  stage.machine(3).links(["n1", "n2"], { state: "black-hole" });
  stage.cluster.node(3).start();
  await stage.sim.sleep(1_000);
  const starting = await stage.partition("led");
  expectCauses(starting, "broker-starting");
  expect((await stage.follow(starting.remedies[0]?.command)).text).toContain("not healthy");
  stage.machine(3).links(["n1", "n2"], { state: "up" });
  await stage.until("it is in sync", () => stage.image.topic("led")?.partition(0)?.isr.length === 3);
  await stage.sim.sleep(1_000);
  const healed = await stage.partition("led");
  expectCauses(healed, "healthy");
  expect(healed.evidence.at(-1)).toMatch(/^last change, [\d.]+ m?s ago: node 3 /);
});

test.each([1, 3])("a clean shutdown is distinguished from a kill: node %i", async (id) => {
  const stage = await Stage.with({ orders: [[1, 2, 3]] });
  const controller = await stage.ask(async (client) => (await client.reportedState())?.controllerId);
  stage.cluster.node(id).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(id).isUp);
  await stage.sim.sleep(5_000);
  const { cause } = await stage.partition("orders");
  // If the active controller stops, the reason why it fenced its own broker is lost with it.
  expect(id === controller ? ["broker-stopped", "broker-down"] : ["broker-stopped"]).toContain(cause);
});

test.each([1, 2, 3])(
  "frozen, killed and isolated nodes are explained, whichever node leads the quorum: node %i",
  async (id) => {
    const others = [1, 2, 3].filter((one) => one !== id);
    const stage = await Stage.with({ alone: [[id]], led: [[id, ...others]], orders: [[...others, id]] });
    const each = async (cause: "broker-frozen" | "broker-cut-off" | "broker-killed") => {
      // The faulty node is the first of the bootstrap servers.
      for (const topic of ["alone", "led", "orders"])
        expectCauses(await stage.partition(topic, [id, ...others]), cause);
    };
    const heal = async () => {
      await stage.until("it is in sync", () => stage.image.topic("orders")?.partition(0)?.isr.length === 3);
      await stage.sim.sleep(5_000);
      expectCauses(await stage.partition("led"), "healthy");
    };
    stage.machine(id).freeze();
    await stage.sim.sleep(1_000);
    await each("broker-frozen");
    stage.machine(id).resume();
    await heal();

    const links = others.map((one) => `n${one}`);
    stage.machine(id).links(links, { state: "black-hole" });
    await stage.sim.sleep(12_000);
    await each("broker-cut-off");
    stage.machine(id).links(links, { state: "up" });
    await heal();

    stage.down(id);
    await stage.sim.sleep(5_000);
    await each("broker-killed");
  },
);

test("with ZooKeeper, a leaderless partition, missing replicas and a ZooKeeper outage are explained", async () => {
  const stage = await Stage.with({ orders: [[1, 2]], alone: [[3]] }, {}, { "kontiki.coordination": "zookeeper" });
  // Makes node 3 the controller, because a successor would not know why a broker is gone.
  for (const id of [1, 2]) stage.down(id);
  await stage.sim.sleep(6_000);
  for (const id of [1, 2]) stage.cluster.node(id).start();
  await stage.sim.sleep(6_000);
  await stage.write("orders", 3);
  for (const id of [2, 1]) {
    stage.down(id);
    await stage.sim.sleep(6_000);
  }
  const leaderless = await stage.partition("orders");
  expect(leaderless.cause).toBe("broker-killed");
  expect(leaderless.evidence).toContain("only brokers 1, 2 are eligible to become the leader");
  stage.cluster.node(2).start();
  await stage.sim.sleep(3_000);
  const comparing = await stage.partition("orders");
  expect(comparing.summary).toBe(
    "orders-0 has no leader, because broker 2 may lack records, and the election waits to compare logs with broker 1",
  );
  expect(comparing.remedies.at(-1)?.text).toContain("kontiki brokers unregister 1");
  await stage.sim.sleep(20_000);
  expect((await stage.partition("orders")).summary).toBe(comparing.summary);
  stage.cluster.node(1).start();
  await stage.until("there is a leader", () => [1, 2].includes(stage.leaderOf("orders", 0) ?? -1));
  await stage.sim.sleep(6_000);
  stage.down(1);
  await stage.sim.sleep(6_000);
  expectCauses(await stage.partition("orders"), "too-few-replicas", "broker-killed");

  for (const member of stage.cluster.ensemble) {
    member.wanted = false;
    member.machine.crash();
  }
  await stage.sim.sleep(10_000);
  const lost = await stage.partition("alone");
  expectCauses(lost, "no-quorum");
  expect(lost.remedies[0]?.text).toContain("ZooKeeper");
});

test("a broker that only this machine cannot reach is not reported as down", async () => {
  const stage = await Stage.with(TOPICS);
  stage.machine(3).links(["client"], { state: "black-hole" });
  const found = await stage.partition("led");
  expectCauses(found, "broker-unreachable");
  expect((await stage.follow(found.remedies[0]?.command)).text).toMatch(/broker 3\b/);
});

test("a follower that is isolated only from its leader is explained, also when elected or moved", async () => {
  const unclean = { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" };
  const stage = await Stage.with({ orders: [[2, 3]] }, unclean, { "replica.lag.time.max.ms": "5000" });
  stage.machine(3).links(["n2"], { state: "black-hole" });
  await stage.write("orders", 1, { acks: 1 });
  await stage.sim.sleep(12_000);
  const found = await stage.partition("orders");
  expectCauses(found, "broker-cut-off");
  expect(found.summary).toContain("broker 3 is disconnected from the leader, broker 2");

  stage.down(2);
  await stage.until("it leads", () => stage.leaderOf("orders", 0) === 3);
  const topics = [{ name: "orders", partitions: [{ partitionIndex: 0, replicas: [1] }] }];
  await stage.ask((client) =>
    client.ask(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, { topics, timeoutMs: 5_000 }),
  );
  await stage.until("it has moved", () => stage.leaderOf("orders", 0) === 1);
  await stage.sim.sleep(500);
  expect(texts(await stage.partition("orders"))).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^node 3 was elected, .*so records may be lost$/),
      "the replicas are now on node 1",
      "node 1 was elected, because the replica of node 3 was moved",
    ]),
  );
});

test("a group without a coordinator is traced to the killed broker with the only copy of its offsets", async () => {
  const stage = await Stage.with(TOPICS, {}, { "offsets.topic.replication.factor": "1" });
  await stage.commit("orders", 0);
  stage.down(stage.leaderOf("__consumer_offsets", 0) ?? -1);
  await stage.sim.sleep(5_000);
  const found = await stage.group();
  expectCauses(found, "broker-killed");
  expect(found.summary).toMatch(/^billing has no reachable coordinator: __consumer_offsets-0 has no leader/);
});

test("a partition's problem is traced to the failure of one of its broker's two disks", async () => {
  const stage = await Stage.with(
    { orders: [[1, 2, 3]] },
    {},
    { "log.dirs": "/data/a,/b", "metadata.log.dir": "/data/a" },
  );
  const { disk } = stage.machine(3);
  const topics = ["one", "two"].map((name) => ({ name, numPartitions: 1, replicationFactor: 3 }));
  await stage.ask((client) => client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 5_000 }));
  const topic = await stage.until(
    "a log is on the second disk",
    () => /^\/b\/(\w+)-0\//m.exec(disk.durablePaths().join("\n"))?.[1],
  );
  await stage.sim.sleep(500); // a failure while a log is being created would make the broker register again
  disk.volume("/b").failed = true;
  await stage.write(topic, 1);
  await stage.sim.sleep(3_000);
  const found = await stage.partition(topic);
  expectCauses(found, "disk-failed");
  expect(texts(found)).toEqual(
    expect.arrayContaining([
      "a disk of node 3 failed: /b is offline",
      "node 3 left the in-sync replicas (2 left), because its disk failed",
    ]),
  );
});

test("a partition that rejects writes is traced to its broker's full disk", async () => {
  const stage = await Stage.with(TOPICS);
  stage
    .machine(3)
    .disk.volume("/data")
    .leaveFree(2 << 20);
  await stage.produce("alone", [1], 3);
  expect(await stage.write("alone", 1)).toBe("KAFKA_STORAGE_ERROR");
  const alone = await stage.partition("alone");
  expectCauses(alone, "disk-full");
  expect(alone.summary).toBe("alone-0 rejects writes, because the disk of broker 3 is full");
  expectCauses(await stage.partition("orders"), "disk-full");
});

test("slow disk: while its replica is in the ISR, the advice shows the requests that wait for it", async () => {
  const stage = await Stage.with(TOPICS);
  stage.machine(3).disk.fault({ syncMs: 1_500 });
  await stage.produce("orders", [1], 1);
  stage.machine(3).disk.fault({ syncMs: 0, slowness: 30 });
  const slow = await stage.partition("orders");
  expectCauses(slow, "disk-slow");
  const [traced] = await Promise.all([stage.follow(slow.remedies[0]?.command), stage.produce("orders", [1], 8)]);
  expect(traced.text).toMatch(/FSYNC +FOLLOWER.*\n.* produce +orders-0/);
});

test("a disk that takes seconds per operation and a disk that hangs are both reported as slow", async () => {
  const stage = await Stage.with(TOPICS);
  stage.machine(3).disk.fault({ slowness: 1_000 });
  await stage.produce("orders", [1], 5); // the replica leaves the ISR after four seconds of such fsyncs
  const slow = await stage.partition("orders");
  expectCauses(slow, "disk-slow");
  expect((await stage.follow(slow.remedies[0]?.command)).text).toMatch(/not healthy[^]*broker 3/);
  stage.machine(3).disk.fault({ slowness: 1, stalled: true });
  await stage.write("orders", 1, { acks: 1 });
  await stage.sim.sleep(35_000);
  for (const topic of ["orders", "led"]) expectCauses(await stage.partition(topic), "disk-slow");
  stage.machine(3).disk.fault({ stalled: false });
  await stage.sim.sleep(35_000);
  expectCauses(await stage.partition("orders"), "healthy");
});

test("too few replicas are reported, and the suggested command fixes that", async () => {
  const stage = await Stage.with(TOPICS, { "min.insync.replicas": "3" });
  stage.down(3);
  await stage.sim.sleep(5_000);
  expect(await stage.write("orders", 1)).toBe("NOT_ENOUGH_REPLICAS");
  const found = await stage.partition("orders");
  expectCauses(found, "too-few-replicas", "broker-killed");
  expect(found.remedies.at(-1)?.command).toBe("kontiki topics alter orders --config min.insync.replicas=2");
  await stage.follow(found.remedies.at(-1)?.command);
  expect(await stage.write("orders", 1)).toBe("NONE");
});

test("a corrupt record is reported for its partition, and for a group only until the group is past it", async () => {
  const stage = await Stage.with(TOPICS);
  for (let i = 0; i < 3; i++) await stage.write("alone", 10);
  stage.cluster.node(3).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(3).isUp);
  stage.cluster.node(3).start();
  await stage.until("it leads", () => stage.isReady(3) && stage.leaderOf("alone", 0) === 3);
  const { disk } = stage.machine(3);
  const path = "/data/alone-0/00000000000000000000.log";
  expect(disk.flipBit(path, Math.floor((disk.durable(path)?.length ?? 0) / 2), 1)).toBe(true);
  const topics = [{ topic: "alone", partitions: [{ partition: 0, fetchOffset: 10n, partitionMaxBytes: 1_000_000 }] }];
  const fetched = await stage.withClient(3, (at) =>
    at.ask(FetchRequest, FetchResponse, { maxWaitMs: 0, minBytes: 0, topics }, 12),
  );
  expect(errorName(fetched.responses[0]?.partitions[0]?.errorCode ?? 0)).toBe("CORRUPT_MESSAGE");

  const found = await stage.partition("alone");
  expectCauses(found, "damaged-record");
  expect(found.summary).toContain("at offset 10");
  await stage.commit("alone", 10);
  expectCauses(await stage.group(), "damaged-record", "no-members");
  await stage.commit("alone", 30);
  expectCauses(await stage.group(), "healthy");
});

test.each(["killed", "frozen"])(
  "a lost quorum is reported as the cause when two of three nodes are %s",
  async (how) => {
    const stage = await Stage.with(TOPICS);
    await stage.commit("orders", 0);
    for (const id of [2, 3]) how === "killed" ? stage.down(id) : stage.machine(id).freeze();
    await stage.sim.sleep(12_000);
    const found = await stage.partition("orders");
    const other = how === "killed" ? "broker-down" : "broker-frozen";
    expectCauses(found, "no-quorum", other, other);
    expect(found.severity).toBe("error");
    expect((await stage.group()).cause).toBe("no-quorum");
  },
);

test("the error for an unknown name suggests existing names", async () => {
  const stage = await Stage.with(TOPICS);
  await stage.commit("orders", 0);
  const partition = (topic: string, index: number) =>
    stage.ask((client) => explainPartition(client, { topic, partition: index }));
  await expect(partition("order", 0)).rejects.toThrow("topic order does not exist; did you mean orders?");
  await expect(partition("orders", 1)).rejects.toThrow(
    "orders has no partition 1: it has 1 partition, numbered from 0",
  );
  await expect(stage.ask((client) => explainGroup(client, "biling"))).rejects.toThrow("did you mean billing?");
});
