/** The controller on slow disks and links, and on suspended machines: default settings, in virtual time. */
import { expect, onTestFinished, test } from "vitest";
import type { NewTopic } from "../../src/controller/coordination/admin-command-types.js";
import { nodeId } from "../../src/platform/base/branded-id-types.js";
import { SimNode } from "../../src/testing/simulator/cluster/node.js";
import {
  activeController,
  controllerAmong,
  controllerViews,
} from "../../src/testing/simulator/find-active-controller.js";
import { unhealthyReason } from "../../src/testing/simulator/cluster-health-checks.js";
import { LiveCluster } from "../node/live-cluster.js";

const VOTERS = ["n1", "n2", "n3"];

class Cluster extends LiveCluster {
  static async of(settings: Record<string, string> = {}): Promise<Cluster> {
    const live = new Cluster(3, settings);
    onTestFinished(() => live.end());
    await live.start();
    return live;
  }

  get active() {
    const active = activeController(controllerViews(this.cluster));
    if (active === null) throw new Error("no controller is active");
    return active;
  }

  /** Adds node 4, which is not a voter, without starting it. */
  addBroker(): SimNode {
    const settings = {
      "node.id": "4",
      "process.roles": "broker",
      "controller.quorum.voters": VOTERS.map((name, i) => `${i + 1}@${name}:9093`).join(),
      "controller.listener.names": "CONTROLLER",
      listeners: "PLAINTEXT://n4:9092",
      "log.dirs": "/data",
    };
    return new SimNode(4, this.sim.machine("n4"), new Map(Object.entries(settings)));
  }

  async create(topics: readonly NewTopic[], via = this.cluster.node(1)): Promise<void> {
    const reply = await sessionOf(via).admin({ kind: "create-topics", topics, validateOnly: false }, 60_000);
    expect(reply.results.map(({ error }) => error)).toEqual(topics.map(() => "NONE"));
  }

  async healthy(): Promise<void> {
    await this.sim.until("the cluster is healthy", () => unhealthyReason(this.cluster) === null, 120_000);
  }

  /** How many partitions of the topic "t" each broker leads. */
  get leaders(): readonly number[] {
    const all = Array.from({ length: 6 }, (_, i) => this.leaderOf("t", i));
    return [1, 2, 3].map((id) => all.filter((leader) => leader === id).length);
  }

  /** @returns the time until leadership is balanced */
  async balanced(): Promise<number> {
    const sinceMs = this.sim.nowMs;
    await this.until("leadership is balanced", () => this.leaders.every((count) => count === 2));
    return this.sim.nowMs - sinceMs;
  }

  count(text: RegExp): number {
    return this.lines.filter((line) => text.test(line)).length;
  }
}

function sessionOf({ current }: SimNode) {
  if (!current?.broker) throw new Error("the broker has not started");
  return current.broker.coordination;
}

function topic(name: string, partitions = 1, configs: NewTopic["configs"] = []): NewTopic {
  return { name, partitions, replicationFactor: 3, assignments: [], configs };
}

/** Each topic has 27 kB of configuration. */
function largeTopics(count: number): readonly NewTopic[] {
  const value = Array.from({ length: 1_500 }, (_, i) => `${10_000_000 + i}:10000000`).join();
  const configs = [{ name: "leader.replication.throttled.replicas", value }];
  return Array.from({ length: count }, (_, i) => ({ ...topic(`large-${i}`, 1, configs), replicationFactor: 1 }));
}

test.each([
  [300, 300, 300],
  [2_000, 2_000, 2_000],
  [0, 2_000, 2_000],
  [2_000, 700, 0],
])("with fsyncs of %i, %i and %i ms, a controller is elected, keeps its term and serves", async (...delaysMs) => {
  const live = await Cluster.of();
  await live.healthy();
  const before = live.active;
  for (const { id, machine } of live.cluster.nodes) machine.disk.syncDelayMs = delaysMs[id - 1] ?? 0;
  live.kill(before.id);
  await live.sim.until("another leads", () => activeController(controllerViews(live.cluster)), 20_000);
  const { term } = live.active.quorum;
  await live.healthy();
  for (const name of ["a", "b", "c"]) await live.create([topic(name)]);
  await live.sim.sleep(20_000);
  expect(unhealthyReason(live.cluster)).toBeNull();
  expect(live.active.quorum.term).toBe(term);
  expect(live.count(/broker registered/)).toBe(4);
  // The killed broker sends no heartbeats until it has registered again. A single 700 ms fsync can make that gap long
  // enough to be logged.
  const returned = live.lines.findLastIndex((line) => line.includes("broker registered"));
  const running = live.lines.filter((line, i) => i > returned || !line.includes(`"broker":${before.id}`));
  expect(running.filter((line) => /broker fenced.*silence|missed heartbeats/.test(line))).toEqual([]);
});

test.each([1, 3, 5])("%i nodes bootstrap a cluster with 2 s per fsync", async (nodes) => {
  const live = new Cluster(nodes);
  onTestFinished(() => live.end());
  for (const { machine } of live.cluster.nodes) machine.disk.syncDelayMs = 2_000;
  live.cluster.start();
  await live.healthy();
  await live.create([{ ...topic("t"), replicationFactor: 1 }]);
  expect(live.count(/became active controller/)).toBe(1);
  expect(live.count(/broker registered/)).toBe(nodes);
});

test.each([0, 125, 250, 375])("a broker stays active if responses are held for 2.1 s (phase %i ms)", async (ms) => {
  const live = await Cluster.of();
  const broker = live.addBroker();
  broker.start();
  await live.until("it is ready", () => broker.isReady);
  await live.sim.sleep(5_000 + ms);
  const { position } = live.image;
  const untilMs = live.sim.nowMs + 2_100;
  live.sim.network.watch = ({ to }) => (to === "n4" ? Math.max(0, untilMs - live.sim.nowMs) : 0);
  await live.until("it is over", () => !broker.isReady || live.sim.nowMs > untilMs + 5_000);
  expect(broker.isReady).toBe(true);
  expect(live.image.position).toBe(position); // The broker was neither fenced nor drained.
});

test("a broker whose stream hangs returns to the controller that the voters name, and is not fenced", async () => {
  const live = await Cluster.of();
  const name = `n${(live.active.id % 3) + 1}`;
  let isHeld = false;
  live.sim.network.watch = ({ to, hello }) => {
    if (isHeld || to !== name || !hello.endsWith("/Session")) return 0;
    isHeld = true;
    return 2_400;
  };
  await live.sim.sleep(10_000);
  expect(isHeld).toBe(true);
  expect(live.count(/broker fenced/)).toBe(0);
});

test.each([250_000, 50_000])("a new broker joins after one transfer of 2.7 MB at %i B/s", async (bytesPerSecond) => {
  const live = await Cluster.of();
  // After more than 8 MiB of changes, the metadata feed starts with a snapshot.
  const topics = largeTopics(100);
  const names = topics.map(({ name }) => ({ name, id: null }));
  for (let i = 0; i < 4; i++) {
    await sessionOf(live.cluster.node(1)).admin({ kind: "delete-topics", topics: names }, 60_000);
    await live.create(topics);
  }
  const broker = live.addBroker();
  live.sim.network.shape(["n4"], VOTERS, { roundTripMs: 20, bytesPerSecond });
  live.sim.network.windowBytes = 256 << 10;
  let sentBytes = 0;
  live.sim.network.watch = ({ to, bytes }) => {
    if (to === "n4") sentBytes += bytes?.length ?? 0;
    return 0;
  };
  broker.start();
  const sinceMs = live.sim.nowMs;
  await live.sim.until("it is ready", () => broker.isReady, 100_000);
  expect(live.sim.nowMs - sinceMs).toBeLessThan((1_200 * 2.7e6) / bytesPerSecond);
  expect(sentBytes).toBeGreaterThan(2.7e6);
  expect(sentBytes).toBeLessThan(2.9e6);
  expect(live.count(/broker registered.*broker\W+4/)).toBe(1);
});

test.each([
  ["Raft's entries", {}],
  ["a Raft snapshot", { "kontiki.quorum.snapshot.entries": "10" }],
  ["ZooKeeper's controller", { "kontiki.coordination": "zookeeper" }],
])("a restarted node catches up from %s on a link of 50 kB/s", async (_, settings) => {
  const live = await Cluster.of(settings);
  const controller = controllerAmong(live.cluster)?.id ?? 0;
  const node = live.cluster.node((controller % 3) + 1);
  live.down(node.id);
  await live.sim.sleep(5_000);
  for (const one of largeTopics(40)) await live.create([one], live.cluster.node(controller));
  const others = VOTERS.filter((name) => name !== node.machine.name);
  live.sim.network.shape([node.machine.name], others, { roundTripMs: 20, bytesPerSecond: 50_000 });
  const sinceMs = live.sim.nowMs;
  node.start();
  await live.healthy();
  // One transfer takes 22 s. The broker does not wait for the voter on its node, so both may share the link.
  expect(live.sim.nowMs - sinceMs).toBeLessThan(50_000);
  expect(controllerAmong(live.cluster)?.id).toBe(controller);
});

test("heartbeats overtake a large request, its response and its metadata on a slow link", async () => {
  const live = await Cluster.of();
  const broker = live.addBroker();
  live.sim.network.shape(["n4"], VOTERS, { roundTripMs: 20, bytesPerSecond: 100_000 });
  broker.start();
  await live.until("it is ready", () => broker.isReady);
  const states: string[] = [];
  sessionOf(broker).onSession((state) => states.push(state));
  await live.create(largeTopics(20), broker);
  await live.until("it has the metadata", () => sessionOf(broker).image.topic("large-19"));
  expect(states).toEqual([]);
  expect(live.count(/broker fenced|missed heartbeats/)).toBe(0);
});

test("a fenced broker that reconnects keeps its epoch", async () => {
  const live = await Cluster.of();
  const id = nodeId((live.active.id % 3) + 1);
  const epoch = live.image.broker(id)?.epoch;
  const others = VOTERS.filter((name) => name !== `n${id}`);
  live.sim.network.fault([`n${id}`], others, { state: "black-hole" });
  await live.until("it is fenced", () => live.image.broker(id)?.fenced);
  live.sim.network.heal();
  await live.healthy();
  expect(live.image.broker(id)?.epoch).toBe(epoch);
});

test.each(["raft", "zookeeper"])("a suspend ends a broker's lease (%s)", async (coordination) => {
  const live = await Cluster.of({ "kontiki.coordination": coordination });
  for (const node of live.cluster.nodes) {
    const { machine } = node;
    await live.sim.sleep(2_100);
    machine.suspend();
    await live.sim.sleep(10_000);
    const others = live.sim.machines.filter((other) => other !== machine).map(({ name }) => name);
    live.sim.network.fault([machine.name], others, { state: "black-hole" });
    machine.resume();
    expect(sessionOf(node).leased).toBe(false);
    // A former active controller must not renew the lease of the broker on its own node either.
    const endMs = live.sim.nowMs + 2_000;
    await live.until("it is over", () => sessionOf(node).undisputed || live.sim.nowMs > endMs);
    expect(sessionOf(node).undisputed).toBe(false);
    live.sim.network.heal();
    await live.healthy();
  }
});

test("an unconfirmed heartbeat response does not restore a lease that a suspend has ended", async () => {
  const live = await Cluster.of({ "broker.heartbeat.interval.ms": "100" });
  await live.sim.sleep(2_000);
  const node = live.cluster.node(live.active.id);
  const { machine } = node;
  live.sim.network.fault(
    [machine.name],
    VOTERS.filter((name) => name !== machine.name),
    { state: "black-hole" },
  );
  machine.suspend();
  await live.sim.sleep(10_000);
  machine.resume();
  expect(sessionOf(node).leased).toBe(false);
  await live.until("the deposed controller on its own node responds", () => sessionOf(node).leased);
  expect(sessionOf(node).undisputed).toBe(false);
});

test("a broker that reports a stalled disk no longer relies on its lease", async () => {
  const live = await Cluster.of();
  const node = live.cluster.node((live.active.id % 3) + 1);
  node.machine.disk.fault({ stalled: true });
  await live.create([topic("t")]);
  await live.until("its leaders move", () => live.image.broker(nodeId(node.id))?.stopping);
  expect(sessionOf(node).undisputed).toBe(false);
  node.machine.disk.fault({ stalled: false });
  await live.until("it relies on its lease again", () => sessionOf(node).undisputed);
});

test.each([
  ["clean", "raft"],
  ["unclean", "raft"],
  ["clean", "zookeeper"],
  ["unclean", "zookeeper"],
])("leadership is balanced soon after a full %s restart (%s)", async (how, coordination) => {
  const live = await Cluster.of({ "kontiki.coordination": coordination });
  await live.create([topic("t", 6)]);
  await live.sim.sleep(1_000);
  if (how === "clean") await live.stop();
  else for (const id of [1, 2, 3]) live.down(id);
  for (const node of live.cluster.nodes) node.start();
  await live.healthy();
  expect(live.leaders).not.toEqual([2, 2, 2]);
  expect(await live.balanced()).toBeLessThan(15_000);
});

test("a restarted broker gets no leaders back while some of its replicas are catching up", async () => {
  const live = await Cluster.of();
  await live.create([topic("t", 6)]);
  const id = (live.active.id % 3) + 1;
  live.sim.network.fault([`n${id}`], [`n${(id % 3) + 1}`], { state: "black-hole" });
  live.kill(id);
  await live.sim.sleep(25_000);
  expect(live.isReady(id)).toBe(true);
  expect(live.leaders[id - 1]).toBe(0);
  live.sim.network.heal();
  await live.healthy();
  expect(await live.balanced()).toBeLessThan(6_000);
});

test("a broker that keeps crashing waits twice as long for its leaders each time", async () => {
  const live = await Cluster.of();
  await live.create([topic("t", 6)]);
  const id = (live.active.id % 3) + 1;
  for (const waitMs of [10_000, 20_000, 40_000]) {
    live.kill(id);
    await live.healthy();
    expect(await live.balanced()).toBeCloseTo(waitMs, -4);
  }
});

test.each(["a pause", "a restart with auto.leader.rebalance.enable=false"])(
  "leaders are unchanged after %s",
  async (what) => {
    const live = await Cluster.of({ "auto.leader.rebalance.enable": String(what === "a pause") });
    await live.create([topic("t", 6)]);
    const { id, machine } = live.cluster.node((live.active.id % 3) + 1);
    if (what === "a pause") machine.freeze("process");
    else machine.crash();
    await live.sim.sleep(2_000);
    machine.resume();
    await live.healthy();
    await live.sim.sleep(30_000);
    expect(live.leaders[id - 1]).toBe(0);
  },
);
