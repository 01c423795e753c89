/** acks=1 is acknowledged only with evidence of leadership, and a planned leader change loses none of its records. */
import { expect } from "vitest";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../../../src/protocol/wire/messages/43-elect-leaders.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../../src/protocol/wire/messages/45-alter-partition-reassignments.js";
import { errorOf } from "./stage/client.js";
import { type Cast, scenario } from "./stage/scenario.js";
import { TOPIC } from "./stage/stage.js";

type Actors = Parameters<Parameters<typeof scenario>[2]>[0];

const THREE: Cast = { nodes: 3, replicas: [1, 2, 3], minIsr: 2 };
const PATIENT = { "broker.session.timeout.ms": "9000" };

const send = (on: Actors, value: string) => on.send(value, { to: 1, acks: 1 });
const sent = async (on: Actors, value: string) => (await on.end("it is answered", send(on, value))).error;

for (const controller of [1, 2]) {
  for (const minIsr of [1, 2])
    scenario(
      `a replaced leader that resumes acknowledges nothing (controller ${controller}, min.insync.replicas ${minIsr})`,
      { ...THREE, controller, minIsr },
      async (on) => {
        await on.produce("before");
        on.freeze(1);
        const waiting = send(on, "during");
        await on.pass(4_000);
        expect(on.leader()).not.toBe(1);
        on.resume(1);
        expect((await on.end("it is answered", waiting)).error).toBe("NOT_LEADER_OR_FOLLOWER");
      },
    );

  scenario(
    `with Kafka's session timeout, a pause of 8 s moves no leader (controller ${controller})`,
    { ...THREE, controller, settings: PATIENT },
    async (on) => {
      await on.produce("before");
      on.freeze(1);
      const waiting = send(on, "during");
      await on.pass(8_000);
      on.resume(1);
      expect((await on.end("it is answered", waiting)).error).toBe("NONE");
      await on.pass(3_000);
      expect(on.partition().leaderEpoch).toBe(0);
      expect(await on.consume()).toEqual(["before", "during"]);
    },
  );
}

scenario(
  "the only in-sync replica acknowledges nothing after an eligible replica has replaced it",
  { nodes: 3, replicas: [1, 2], minIsr: 2, controller: 3, settings: { "replica.lag.time.max.ms": "1000" } },
  async (on) => {
    on.hold(1, 2);
    expect(await sent(on, "before")).toBe("NONE");
    await on.until("the follower has left the ISR", () => on.isr().length === 1);
    on.freeze(1);
    on.heal();
    const waiting = send(on, "during");
    await on.until("the follower leads", () => on.leader() === 2);
    on.resume(1);
    expect((await on.end("it is answered", waiting)).error).toBe("NOT_LEADER_OR_FOLLOWER");
  },
);

for (const replicas of [[1], [1, 2]])
  scenario(
    `a leader with the replicas ${replicas.join(", ")} acknowledges while the quorum is unresponsive`,
    { nodes: 5, replicas, controller: 3 },
    async (on) => {
      on.freeze(3, 4, 5);
      await on.pass(5_000);
      const sinceMs = on.stage.sim.nowMs;
      for (const value of ["a", "b", "c"]) expect(await sent(on, value)).toBe("NONE");
      expect(on.stage.sim.nowMs - sinceMs).toBeLessThan(200);
    },
  );

/** Admin requests use their own connection, because they block until they complete. */
function reassign(on: Actors, replicas: number[]) {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas }] }];
  return on.begin("reassigning", async () => {
    const [request, response] = [AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse];
    const answer = await on.client.newLine().ask(5, request, response, 0, { timeoutMs: 12_000, topics });
    return errorOf(answer, (body) => body.errorCode || body.responses[0]?.partitions[0]?.errorCode);
  });
}

function elect(on: Actors) {
  const value = { electionType: 0, topicPartitions: [{ topic: TOPIC, partitions: [0] }], timeoutMs: 12_000 };
  return on.begin("electing", async () => {
    const answer = await on.client.newLine().ask(5, ElectLeadersRequest, ElectLeadersResponse, 2, value);
    return errorOf(answer, (body) => body.errorCode || body.replicaElectionResults[0]?.partitionResult[0]?.errorCode);
  });
}

const PLANNED: Record<string, { readonly order?: number[]; readonly begin: (on: Actors) => unknown }> = {
  "a clean shutdown": { begin: (on) => on.stage.cluster.node(1).stop() },
  "a preferred election": { order: [2, 1, 3], begin: elect },
  "an automatic preferred election": { order: [2, 1, 3], begin: () => undefined },
  "a reassignment without the leader": { begin: (on) => reassign(on, [2, 3]) },
  "a reassignment that adds a replica": { begin: (on) => reassign(on, [2, 3, 4]) },
};

for (const coordination of ["raft", "zookeeper"] as const)
  for (const [name, { order, begin }] of Object.entries(PLANNED)) {
    const seconds = name.includes("automatic") ? "1" : "300";
    const settings = { "leader.imbalance.check.interval.seconds": seconds };
    const cast: Cast = { nodes: 5, replicas: [1, 2, 3], settings };
    scenario(
      `${name} loses no record (${coordination})`,
      { ...cast, controller: 5, ...(coordination === "zookeeper" && { coordination }) },
      async (on) => {
        await on.pass(100);
        expect(on.controller()).toBe(5);
        for (const id of [2, 3]) on.hold(1, id);
        expect(await sent(on, "acknowledged")).toBe("NONE");
        if (order !== undefined) expect(await on.end("it is reordered", reassign(on, order))).toBe("NONE");
        begin(on);
        await on.pass(1_500);
        const held = send(on, "held");
        await on.pass(100);
        expect(on.leader()).toBe(1);
        on.heal();
        await on.until("leadership has moved", () => on.leader() === 2);
        const { error } = await on.end("it is answered", held);
        await on.pass(1_000);
        expect(await on.consume()).toEqual(error === "NONE" ? ["acknowledged", "held"] : ["acknowledged"]);
        if (name.includes("reassignment")) await on.end("it is moved back", reassign(on, [1, 2, 3]));
      },
    );
  }

scenario(
  "an election fails rather than lose records, and the held request is then appended",
  { nodes: 5, replicas: [1, 2, 3], controller: 5 },
  async (on) => {
    await on.end("it is reordered", reassign(on, [2, 1, 3]));
    on.hold(1, 2);
    expect(await sent(on, "acknowledged")).toBe("NONE");
    const election = elect(on);
    await on.pass(100);
    const held = send(on, "held");
    await on.pass(1_000);
    expect([held.result, on.replica(1)?.end]).toEqual([null, 1]);
    expect(await on.end("the election ends", election)).toBe("PREFERRED_LEADER_NOT_AVAILABLE");
    expect((await on.end("it is answered", held)).error).toBe("NONE");
    expect(on.leader()).toBe(1);
  },
);

const FIVE: Cast = { nodes: 5, replicas: [1, 2, 3], controller: 5 };

scenario("a second election waits for the records that the first leader acknowledged", FIVE, async (on) => {
  await on.end("it is reordered", reassign(on, [2, 1, 3]));
  for (const id of [1, 2]) on.hold(id, 3);
  expect(await sent(on, "acknowledged")).toBe("NONE");
  expect(await on.end("the election ends", elect(on))).toBe("NONE");
  await on.end("it is reordered", reassign(on, [3, 2, 1]));
  expect(await on.end("the election ends", elect(on))).toBe("PREFERRED_LEADER_NOT_AVAILABLE");
  on.heal();
  expect(await on.end("the election ends", elect(on))).toBe("NONE");
  await on.pass(500);
  expect(await on.consume()).toEqual(["acknowledged"]);
});

scenario(
  "an election does not replace a paused leader whose session is valid",
  { ...FIVE, settings: PATIENT },
  async (on) => {
    await on.end("it is reordered", reassign(on, [2, 1, 3]));
    on.freeze(1);
    expect(await on.end("the election ends", elect(on))).toBe("PREFERRED_LEADER_NOT_AVAILABLE");
    expect(on.leader()).toBe(1);
  },
);

scenario("a shutdown prefers the follower that has the records to one that is stuck", FIVE, async (on) => {
  await on.produce("before");
  on.hold(1, 2);
  expect(await sent(on, "acknowledged")).toBe("NONE");
  on.stage.cluster.node(1).stop();
  await on.until("leadership has moved", () => on.leader() !== 1);
  expect(on.leader()).toBe(3);
});

scenario("a follower that catches up does not prolong the wait for one that is stuck", FIVE, async (on) => {
  await on.produce("before");
  await on.pass(4_000); // a new controller approves no shutdown
  on.hold(1, 2);
  on.hold(1, 3);
  expect(await sent(on, "acknowledged")).toBe("NONE");
  on.stage.cluster.node(1).stop();
  await on.pass(1_500);
  on.heal();
  on.hold(1, 2);
  await on.pass(3_500);
  expect(on.leader()).toBe(3);
});

scenario(
  "a reassignment completes without a successor that is stuck",
  { ...FIVE, settings: { "replica.lag.time.max.ms": "5000" } },
  async (on) => {
    await on.produce("before");
    on.hold(1, 2);
    expect(await sent(on, "acknowledged")).toBe("NONE");
    await on.end("it has begun", reassign(on, [2, 3, 4]));
    await on.until("leadership has moved", () => on.leader() !== 1);
    on.heal();
    await on.pass(2_000);
    expect(await on.consume()).toEqual(["before", "acknowledged"]);
    await on.end("it is moved back", reassign(on, [1, 2, 3]));
  },
);
