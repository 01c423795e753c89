/** After each fault, any running broker reports what happened and why. */
import { expect } from "vitest";
import { describeEvents } from "../../../../src/client/admin/broker-diagnostics-and-unregister.js";
import { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { eventText, missingTexts } from "../../../../src/tools/events/event-text.js";
import { BROKER_PORT } from "../../../../src/testing/simulator/cluster/node.js";
import type { EventFilter } from "../../../../src/platform/base/cluster-event-types.js";
import { scenario } from "../../../testing/simulator/scenarios/stage/scenario.js";

type On = Parameters<Parameters<typeof scenario>[2]>[0];

const THREE = { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 };

async function ask(on: On, node: number, filter: EventFilter = { topic: "t", partition: 0 }) {
  const beganMs = on.stage.sim.nowMs;
  const asking = on.begin("asking for events", async () => {
    const client = await KafkaClient.connect(on.client.world, [{ host: `n${node}`, port: BROKER_PORT }], 5_000);
    return describeEvents(client, filter).finally(() => client.close());
  });
  const view = await on.end("events are read", asking);
  if (view === null) throw new Error("the broker knows the API");
  expect(on.stage.sim.nowMs - beganMs).toBeLessThan(1_200);
  return {
    ...view,
    lines: view.events.map(eventText),
    reach: (id: number) => view.sources.filter((one) => one.node === id).map(({ reach }) => reach),
  };
}

const line = (pattern: RegExp): unknown => expect.stringMatching(pattern);

scenario("a killed leader, and its return; followers of the quorum remember it too", THREE, async (on) => {
  const sinceMs = on.client.world.clock.wallMs() + 1;
  await on.pass(100);
  on.kill(1);
  await on.until("another one leads", () => on.leader() === 2);
  await on.pass(100);
  const dead = await ask(on, 2, { topic: "t", node: 1, sinceMs });
  expect(dead.lines).toEqual([
    "node 1 was fenced: its process exited (connection lost, then connection refused)",
    "node 1 left the in-sync replicas (2 left), because its process exited",
    "node 2 was elected, because the process of node 1 exited",
  ]);
  expect(missingTexts(dead.sources)).toEqual([line(/^node 1 did not respond: connection refused/)]);

  on.start(1);
  await on.until("it is in sync", () => on.isr().length === 3);
  await on.pass(100);
  const back = await ask(on, 1, { topic: "t", node: 1, sinceMs });
  expect(back.lines.slice(3)).toEqual([
    "node 1 started",
    "node 1 registered after a restart",
    "node 1 joined: it serves clients and can lead partitions",
    "node 1 joined the in-sync replicas (now 3)",
  ]);

  on.kill(3);
  expect((await ask(on, 1)).lines).toContain(
    "node 2 was elected, because node 1 became unavailable (the cause was recorded only by the controller that was active then)",
  );
});

scenario("a frozen leader is silent, and notes afterwards that it did not run", THREE, async (on) => {
  on.freeze(1);
  await on.until("it is fenced", () => on.isFenced(1));
  const frozen = await ask(on, 2);
  // inter-node connections time out during this loop
  for (let i = 0; i < 4; i++) expect((await ask(on, 2)).reach(1)).toEqual(["silent", "silent"]);
  expect(frozen.lines).toEqual(
    expect.arrayContaining([
      line(/^leadership moved off node 1 after \d+ ms without a heartbeat$/),
      "node 2 was elected, because node 1 stopped sending heartbeats",
      line(/^node 1 was fenced after [\d.]+ m?s without a heartbeat$/),
    ]),
  );
  on.resume(1);
  await on.until("it is in sync", () => on.isr().length === 3);
  // The controller on node 1 has only now applied the changes that were committed while it was frozen.
  for (const filter of [{ sinceMs: frozen.nowMs }, { limit: 1, only: "partitions" as const }, { limit: 3 }])
    expect((await ask(on, 2, filter)).lines).not.toContainEqual(
      line(/the cause was recorded only|^node 1 was fenced$/),
    );
  expect((await ask(on, 2)).lines).toContainEqual(line(/^node 1 was paused for [\d.]+ m?s/));
});

scenario(
  "a node that is cut off cannot be reached, and says itself that it reaches no controller",
  THREE,
  async (on) => {
    on.cut([1], [2, 3]);
    await on.until("it is fenced", () => on.isFenced(1));
    await on.pass(5_000);
    expect((await ask(on, 2)).reach(1)).toEqual(["unreachable", "unreachable"]);
    const inside = await ask(on, 1);
    expect(inside.sources[0]).toMatchObject({ node: 1, state: { awaits: line(/quorum/) } });
    expect(inside.lines).toContain("node 1 lost its session with the controller");
    on.heal();
    await on.until("it is in sync", () => on.isr().length === 3);
    const { lines } = await ask(on, 2);
    expect(lines).toContainEqual(line(/^node 1 re-established its session with the controller after/));
    expect(lines).not.toContainEqual(line(/was paused/));
  },
);

scenario("without a quorum the last node answers, also after its restart", { ...THREE, replicas: [1] }, async (on) => {
  on.kill(1);
  await on.until("it is fenced", () => on.isFenced(1));
  await on.pass(100);
  expect((await ask(on, 2)).lines).toContain(
    "no leader, because the process of node 1 exited and no other replica could take over (eligible: node 1)",
  );
  on.kill(3);
  await on.pass(5_000);
  const alone = await ask(on, 2);
  expect(alone.lines).toContainEqual(
    line(/^node 2 lost contact with the quorum leader of term \d+, node 3: the leader's process exited$/),
  );
  expect(alone.events).toContainEqual(expect.objectContaining({ kind: "leader-lost", previous: 1, by: 2 }));
  expect([alone.reach(1), alone.reach(3)].flat()).toEqual(Array(4).fill("refused"));

  on.kill(2);
  on.start(2);
  await on.pass(2_000);
  const restarted = await ask(on, 2);
  expect(restarted.lines).toEqual(["node 2 started"]);
  expect(restarted.reach(3)).toContain("refused");

  on.start(1, 3);
  await on.until("it leads again", () => on.leader() === 1 && on.isServing(2));
  await on.pass(100);
  const { events } = await ask(on, 2);
  // replayed records produce no events
  expect(events.filter((one) => "topics" in one)).toMatchObject([{ kind: "leader-elected", cause: "leaderless" }]);
});

const SHORT_LAG = { ...THREE, settings: { "replica.lag.time.max.ms": "1000", "broker.session.timeout.ms": "9000" } };

scenario("a follower leaves the ISR since its disk took 4 s", SHORT_LAG, async (on) => {
  on.stallDisk(2);
  on.send("m1");
  await on.pass(2_000);
  expect((await ask(on, 3)).lines).toContainEqual(line(/^node 2 fell 1 s behind the leader: its disk took 2 s$/));
  await on.pass(2_000);
  on.healDisk(2);
  await on.until("it is in sync", () => on.isr().length === 3);
  expect((await ask(on, 3)).lines).toEqual(
    expect.arrayContaining([
      "node 2 fell 1 s behind the leader: its disk took 4 s",
      "node 2 left the in-sync replicas (2 left), because it fell behind",
      "the disk of node 2 took 4 s for an fsync",
    ]),
  );
});

scenario("a follower that does not reach its leader has not fetched", SHORT_LAG, async (on) => {
  on.cut([1], [2]);
  await on.produce("m1");
  expect((await ask(on, 3)).lines).toContainEqual(line(/^node 2 fell 1 s behind the leader: it had not fetched for/));
  await on.pass(12_000);
  on.heal();
  await on.until("it is in sync", () => on.isr().length === 3);
  expect((await ask(on, 3)).lines).toContain("node 2 resumed fetching from node 1");
});

scenario("the disk of a leader hangs", THREE, async (on) => {
  on.stallDisk(1);
  on.send("m1");
  await on.until("another one leads", () => on.leader() === 2);
  await on.pass(100);
  expect((await ask(on, 2)).lines).toEqual(
    expect.arrayContaining([
      line(/^the disk of node 1 has not responded for/),
      "node 2 was elected, because the disk of node 1 did not respond",
    ]),
  );
});

scenario("the disk of a leader is full", { ...THREE, ballastBytes: 32 * 1024 }, async (on) => {
  await on.produce("m1");
  on.leaveFree(1, 0);
  await on.produce("m2", "m3");
  await on.until("another one leads", () => on.leader() === 2);
  expect((await ask(on, 2)).lines).toEqual(
    expect.arrayContaining([
      line(/^the disk of node 1 is full/),
      "node 2 was elected, because the disk of node 1 was full",
    ]),
  );
  on.leaveFree(1, Infinity);
});

scenario("a damaged record is named by its offset", THREE, async (on) => {
  await on.produce("m1", "m2", "m3");
  on.stage.cluster.node(2).wanted = false;
  on.stage.cluster.node(2).stop();
  await on.until("it has stopped", () => !on.stage.cluster.node(2).isUp);
  on.powerLoss(2);
  on.flipBit(2, /\/t-0\/.*\.log$/);
  on.start(2);
  await on.until("it is in sync", () => on.isr().length === 3);
  await on.end("it is read", on.readFrom(0, 2));
  const { lines } = await ask(on, 3);
  expect(lines).toContain("leadership moved off node 2: it is shutting down");
  expect(lines).toContainEqual(line(/^node 2 found a corrupt record at offset 1/));
});

scenario(
  "retention has moved the start of a log",
  { nodes: 1, settings: { "log.retention.check.interval.ms": "1000" } },
  async (on) => {
    await on.end("a topic is made", on.createTopic("t", [1], { "retention.ms": "2000" }));
    await on.produce("m1", "m2");
    await on.pass(40_000);
    expect((await ask(on, 1, { topic: "t", only: "partitions" })).lines).toEqual([
      "User:ANONYMOUS changed the topic from client (CreateTopics)",
      "the topic was created",
      "offsets 0 to 1 were deleted on node 1 by retention.ms (2 s)",
    ]);
  },
);

scenario("with ZooKeeper", { nodes: 3, coordination: "zookeeper", replicas: [1, 2, 3] }, async (on) => {
  on.kill(1);
  await on.until("another one leads", () => on.leader() === 2);
  await on.pass(100);
  const { lines, reach } = await ask(on, 3);
  expect(lines).toContain("node 1 was fenced: its session with ZooKeeper ended");
  expect(lines).toContain("node 2 was elected, because node 1 lost its session with ZooKeeper");
  expect(reach(1)).toEqual(["refused"]);
});
