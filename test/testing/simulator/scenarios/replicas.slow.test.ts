/**
 * Log divergence and reconciliation: KIP-101, KIP-279, KIP-320, KIP-966 and the bugs that led to them. Scenarios C1 to
 * C8 and C27.
 */
import { expect } from "vitest";
import { scenario } from "./stage/scenario.js";

/** Lets a replica that has crashed lead without a comparison of logs, as in Kafka. */
const WITHOUT_COMPARISON = { "unclean.leader.election.enable": "true" };

scenario(
  "C1, KIP-101: a follower holds more than its high watermark, restarts and leads: what was acknowledged is still there",
  { nodes: 3, replicas: [1, 2], minIsr: 2, controller: 3, settings: WITHOUT_COMPARISON },
  async (on) => {
    await on.produce("m1");
    await on.until("both know that m1 is committed", () => on.replica(2)?.highWatermark === 1);
    const m2 = on.send("m2");
    await on.until("the leader commits m2", () => on.replica(1)?.highWatermark === 2);
    on.hold(1, 2); // the follower does not learn the new high watermark
    expect(await on.end("m2 is acknowledged", m2)).toMatchObject({ error: "NONE", offset: 1 });
    expect(on.replica(2)).toMatchObject({ durableEnd: 2, highWatermark: 1 });

    on.kill(1, 2);
    on.start(2);
    await on.until("the follower leads", () => on.leader() === 2 && on.replica(2)?.role === "leader");
    expect(on.log(2)).toEqual(["m1", "m2"]);
  },
);

scenario(
  "C2, KIP-101: without power two replicas went different ways: the one that returns later truncates by epoch",
  { nodes: 3, replicas: [1, 2], minIsr: 2, controller: 3, settings: WITHOUT_COMPARISON },
  async (on) => {
    await on.produce("m1");
    on.hold(1, 2);
    await on.end("m2 is written by the leader alone", on.send("m2", { acks: 1 }));
    await on.until("it is on the leader's disk", () => on.replica(1)?.durableEnd === 2);
    on.powerLoss(1, 2);
    expect([on.log(1), on.log(2)]).toEqual([["m1", "m2"], ["m1"]]);

    on.heal();
    on.start(2);
    await on.until("the follower leads", () => on.leader() === 2 && on.replica(2)?.role === "leader");
    expect(await on.end("m3 takes the place of m2", on.send("m3", { acks: 1 }))).toMatchObject({
      error: "NONE",
      offset: 1,
    });
    on.start(1);
    await on.until("both are in sync", () => on.isr().length === 2);
    expect(on.truncated(1)).toEqual([1]);
    expect(on.log(1)).toEqual(["m1", "m3"]);
  },
);

scenario(
  "C3, KIP-279: leaders follow each other faster than the logs do: who wrote in an epoch that the last leader missed truncates far enough",
  { nodes: 5, replicas: [1, 2, 3], controller: 5 },
  async (on) => {
    await on.produce("m1");
    await on.until("everybody has it", () => on.replica(2)?.end === 1 && on.replica(3)?.end === 1);
    on.hold(1, 2);
    on.cut([2], [3]);
    await on.end("a is written", on.send("a", { acks: 1 }));
    await on.end("b is written", on.send("b", { acks: 1 }));
    await on.until("3 has both, 2 has none", () => on.log(3).length === 3);

    on.cut([1], [2, 3, 4, 5]);
    await on.until("2 leads", () => on.replica(2)?.role === "leader");
    await on.end("x is written", on.send("x", { to: 2, acks: 1 }));
    await on.end("y is written", on.send("y", { to: 2, acks: 1 }));
    on.cut([2], [1, 3, 4, 5]);
    await on.until("3 leads", () => on.replica(3)?.role === "leader");
    await on.produce("c");
    expect([on.log(1), on.log(2), on.log(3)]).toEqual([
      ["m1", "a", "b"],
      ["m1", "x", "y"],
      ["m1", "a", "b", "c"],
    ]);

    on.heal();
    await on.until("all are in sync", () => on.isr().length === 3);
    expect(on.truncated(2)).toEqual([1, 2]);
    expect(on.truncated(1)).toEqual([]);
  },
);

scenario(
  "C4, KAFKA-6880: a follower that was frozen for two epochs asks in its old one: it is fenced, and truncates before it goes on",
  { nodes: 5, replicas: [1, 2, 3], controller: 5 },
  async (on) => {
    await on.produce("m1");
    await on.until("everybody has it", () => on.replica(2)?.end === 1 && on.replica(3)?.end === 1);
    on.hold(1, 3);
    await on.end("a is written", on.send("a", { acks: 1 }));
    await on.end("b is written", on.send("b", { acks: 1 }));
    await on.until("2 has both, 3 has none", () => on.replica(2)?.durableEnd === 3 && on.asked.at(-1)?.offset === 3);
    const { leaderEpoch } = on.partition();
    on.freeze(2);
    on.cut([1, 2], [3, 4, 5]);
    await on.until("3 leads alone", () => on.replica(3)?.role === "leader" && on.isr().length === 1);
    await on.produce("c", "d", "e");
    on.heal();
    on.cut([2], [3, 4, 5]); // broker 2 must not learn a new epoch before it has fetched with its old epoch
    await on.until("the old leader has followed", () => on.isr().includes(1));
    expect(on.truncated(1)).toEqual([1, 2]);
    on.kill(3);
    await on.until("it leads again", () => on.replica(1)?.role === "leader");
    await on.produce("f");
    expect([on.log(1), on.log(2)]).toEqual([
      ["m1", "c", "d", "e", "f"],
      ["m1", "a", "b"],
    ]);

    const before = on.told.length;
    on.resume(2);
    await on.until("the follower is answered", () => on.told.slice(before).some(({ follower }) => follower === 2));
    expect(on.asked.findLast(({ follower }) => follower === 2)).toMatchObject({
      leader: 1,
      epoch: leaderEpoch,
      offset: 3,
    });
    expect(on.told.at(-1)).toMatchObject({ follower: 2, error: "FENCED_LEADER_EPOCH" });
    on.heal();
    await on.until("it is in sync", () => on.isr().includes(2));
    expect(on.truncated(2)).toEqual([1, 2]);
  },
);

scenario(
  "C5, KAFKA-7128: a follower has reached the high watermark of a new leader, which is behind: it is not in sync yet, and does not lead",
  { nodes: 5, replicas: [1, 2, 3], minIsr: 2, controller: 5 },
  async (on) => {
    await on.produce("m1");
    await on.until("everybody has it", () => on.replica(2)?.highWatermark === 1 && on.replica(3)?.end === 1);
    on.kill(3);
    await on.until("it has left the ISR", () => on.isr().length === 2);
    const m2 = on.send("m2");
    await on.until("m2 is committed", () => on.replica(1)?.highWatermark === 2);
    on.hold(1, 2);
    await on.end("m2 is acknowledged", m2);
    on.kill(1);
    await on.until("2 leads", () => on.replica(2)?.role === "leader");
    expect(on.replica(2)).toMatchObject({ highWatermark: 1, end: 2 });

    on.start(3);
    await on.until("3 asks from the high watermark on", () =>
      on.asked.some(({ follower, leader, offset }) => follower === 3 && leader === 2 && offset === 1),
    );
    on.hold(2, 3);
    await on.pass(1_000);
    expect(on.isr()).toEqual([2]);
    on.kill(2);
    await on.until("nobody leads", () => on.leader() === null);
    expect(on.log(3)).toEqual(["m1"]);
    on.start(1, 2);
    await on.until("who has everything leads", () => [1, 2].some((id) => on.replica(id)?.role === "leader"));
  },
);

scenario(
  "C6, KAFKA-14704: a deposed leader is told where it parts and a higher high watermark at once: it truncates, and only that",
  { nodes: 3, replicas: [1, 2], controller: 3 },
  async (on) => {
    await on.produce("m1");
    await on.until("both know that m1 is committed", () => on.replica(2)?.highWatermark === 1);
    on.cut([1], [2, 3]);
    for (const value of ["x1", "x2", "x3"]) await on.end(`${value} is written`, on.send(value, { to: 1, acks: 1 }));
    await on.until("2 leads alone", () => on.replica(2)?.role === "leader" && on.isr().length === 1);
    await on.produce("m2");

    on.heal();
    await on.until("the old leader asks with its tail", () =>
      on.asked.some(({ follower, offset }) => follower === 1 && offset === 4),
    );
    let [followers, leaders] = [0, 0];
    await on.until("it truncates", () => {
      if (on.truncated(1).length > 0) return true;
      followers = Math.max(followers, on.replica(1)?.highWatermark ?? 0);
      leaders = Math.max(leaders, on.replica(2)?.highWatermark ?? 0);
      return false;
    });
    expect(on.told.find(({ follower }) => follower === 1)).toMatchObject({
      error: "NONE",
      highWatermark: 2,
      diverging: { end: 1 },
    });
    expect({ followers, leaders }).toEqual({ followers: 1, leaders: 2 });
    expect(on.truncated(1)).toEqual([1, 2, 3]);
  },
);

scenario(
  "C7, KIP-966: the last one in sync loses its unsynced tail with its power: an eligible one leads, and the last one truncates",
  { nodes: 5, replicas: [1, 2, 3], minIsr: 2, controller: 5 },
  async (on) => {
    await on.produce("m1");
    on.kill(3);
    await on.until("two are in sync", () => on.isr().length === 2);
    await on.produce("m2");
    on.stage.cluster.node(2).stop();
    await on.until("it has stopped", () => !on.stage.cluster.node(2).isUp);
    expect({ isr: on.isr(), elr: on.elr() }).toEqual({ isr: [1], elr: [2] });
    await on.end("x is written", on.send("x", { acks: 1 }));
    await on.until("x is on its disk", () => on.replica(1)?.durableEnd === 3);
    on.stallDisk(1);
    await on.end("y is written", on.send("y", { acks: 1 }));
    expect(on.log(1)).toEqual(["m1", "m2", "x", "y"]);
    on.powerLoss(1);
    expect(on.log(1)).toEqual(["m1", "m2", "x"]);

    on.start(2, 3);
    await on.until("the eligible one leads", () => on.replica(2)?.role === "leader");
    on.healDisk(1);
    on.start(1);
    await on.until("all are in sync", () => on.isr().length === 3);
    expect(on.truncated(1)).toEqual([2]);
  },
);

for (const [disk, error] of [
  ["its own disk", "INELIGIBLE_REPLICA"],
  ["an empty disk", "INVALID_UPDATE_VERSION"],
] as const) {
  scenario(
    `C8, KIP-903: a follower is asked into the ISR, dies and comes back on ${disk} before the controller hears of it: it is refused`,
    { nodes: 5, replicas: [1, 2], controller: 5 },
    async (on) => {
      const { metadata, controllers } = on.stage.probes;
      const epoch = () => metadata.image.brokers().find(({ id }) => id === 2)?.epoch ?? -1n;
      await on.produce("m1");
      on.kill(2);
      await on.until("it has left the ISR", () => on.isr().length === 1);
      await on.produce("m2");
      on.start(2);
      const asked = () => controllers.isrRequestsFor(on.partition().topicId, 0).next().value?.isr.length ?? 0;
      await on.until("its leader asks for it", () => asked() === 2);
      on.hold(1, 5);
      on.kill(2);
      await on.until("its death is known", () => on.isFenced(2));
      if (disk === "an empty disk") on.wipe(2);
      const before = epoch();
      on.start(2);
      await on.until("it is registered anew, and serves", () => epoch() > before && !on.isFenced(2));
      expect(on.isr()).toEqual([1]);
      on.heal();
      await on.until("the controller answers", () => on.isrOutcomes.some((outcome) => !outcome.ok));
      expect(on.isrOutcomes.at(-1)).toMatchObject({ ok: false, error });
      await on.until("it is in sync again", () => on.isr().length === 2);
      expect(on.log(2)).toEqual(["m1", "m2"]);
    },
  );
}

scenario(
  "C27: a follower has what its leader lost with its power: a new life of the leader writes nothing in the old epoch",
  { nodes: 3, replicas: [1, 2], controller: 3 },
  async (on) => {
    await on.produce("m1");
    const { leaderEpoch } = on.partition();
    on.stallDisk(1);
    await on.end("a is in the leader's page cache", on.send("a", { acks: 1 }));
    await on.until("the follower has it on its disk", () => on.replica(2)?.durableEnd === 2);
    on.powerLoss(1);
    expect([on.log(1), on.log(2)]).toEqual([["m1"], ["m1", "a"]]);

    on.healDisk(1);
    expect(on.isFenced(1)).toBe(false); // broker 1's absence has not been detected yet
    on.start(1);
    await on.until("it is back", () => on.replica(1) !== null);
    const b = await on.end("it is asked to write b where a was", on.send("b", { to: 1, acks: 1 }));
    expect(b.error).not.toBe("NONE");
    await on.until("its reign has ended", () => on.partition().leaderEpoch > leaderEpoch);
    await on.produce("c");
    await on.until("both are in sync", () => on.isr().length === 2);
    on.kill(2);
    await on.until("the first one leads again", () => on.replica(1)?.role === "leader");
    expect(on.log(1)).toEqual(["m1", "a", "c"]);
  },
);

scenario(
  "a partition that joins a follower's fetch while that waits at the leader is followed within moments",
  { nodes: 3 },
  async (on) => {
    expect(await on.end("a topic at rest", on.createTopic("calm", [1, 2]))).toBe("NONE");
    for (const restMs of [0, 3_300, 3_700]) {
      if (restMs > 0) expect(await on.end("the last one goes", on.deleteTopic("t", 1))).toBe("NONE");
      await on.pass(3_000 + restMs);
      const before = on.asked.length;
      expect(await on.end("one more", on.createTopic("t", [1, 2], { "min.insync.replicas": "2" }))).toBe("NONE");
      await on.until("it is led", () => on.replica(1)?.role === "leader");
      const ledMs = on.stage.sim.nowMs;
      await on.until("it is followed", () => on.asked.slice(before).some(({ follower }) => follower === 2));
      // a leader that delayed the fetch would cost 250 ms and a connection
      expect(on.stage.sim.nowMs - ledMs).toBeLessThan(100);
    }
  },
);
