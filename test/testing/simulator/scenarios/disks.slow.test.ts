/** Disks that stall, fail, hide lost writes, or come back corrupt. Scenarios C13 and C15 to C18. */
import { expect } from "vitest";
import { scenario } from "./stage/scenario.js";

scenario(
  "C13, etcd 13527: the disk of the quorum's leader hangs and its network does not: another one leads, and the old one decides nothing",
  { nodes: 3, replicas: [2, 3], controller: 1 },
  async (on) => {
    on.stallDisk(1);
    const late = on.createTopic("x", [1], {}, 1);
    await on.until("another one leads the quorum", () => on.controller() !== 1, 10_000);
    expect(on.quorum(1)).toMatchObject({ stalled: true });
    await on.produce("m1");
    on.healDisk(1);
    const answer = await on.end("it is known what became of the topic", late);
    await on.pass(1_000);
    if (answer === "NONE") expect(on.stage.probes.metadata.image.topic("x")).not.toBeNull();
  },
);

scenario(
  "C15: a voter gets one snapshot after the other, and loses its power at every step of it",
  { nodes: 3, replicas: [1], settings: { "kontiki.quorum.snapshot.entries": "20" }, controller: 1 },
  async (on) => {
    let installed = 0;
    on.stage.probes.raft.onSnapshot.on(({ node }) => void (node.id === 3 && installed++));
    on.kill(3);
    await on.fillQuorumLog("t", 50, 1);
    await on.until("the leader has dropped the entries that it lacks", () => (on.quorum(1)?.logStart ?? 0) > 15);
    for (let call = 90; ; call += 20) {
      // Earlier calls only open the node's existing files.
      await on.fillQuorumLog("t", 25, 1);
      on.start(3);
      on.powerLossAtCall(3, call);
      const hasAll = () => (on.quorum(3)?.durableIndex ?? 0) >= (on.quorum(1)?.commitIndex ?? Infinity);
      await on.until("it has everything, or is without power", () => !on.stage.cluster.node(3).isUp || hasAll());
      if (on.stage.cluster.node(3).isUp) break;
    }
    on.powerLossAtCall(3, Infinity);
    expect(installed).toBeGreaterThan(1);
  },
);

const LOG = /quorum\/log\/.*\.log$/;
const VOTE = /quorum\/log\/vote$/;
for (const damage of ["a bit of its log is flipped", "a bit of its vote is flipped", "its vote is gone"] as const) {
  scenario(
    `C16, NATS 7556: ${damage}, and another voter needs it for a majority: it votes for nobody before it is whole`,
    { nodes: 3, controller: 1 },
    async (on) => {
      await on.until("its log is on its disk", () => on.quorum(3)?.durableIndex === on.quorum(1)?.commitIndex);
      on.powerLoss(3); // otherwise the page cache would hide the corruption
      if (damage === "its vote is gone") on.loseFiles([3], VOTE);
      else on.flipBit(3, damage === "a bit of its log is flipped" ? LOG : VOTE);
      on.kill(1);
      on.start(3);
      for (let i = 0; i < 10; i++) {
        await on.pass(1_000);
        expect(on.controller()).toBeNull();
      }
      on.start(1);
      await on.until("somebody leads", () => on.controller() !== null);
      expect(on.controller()).not.toBe(3);
    },
  );
}

scenario(
  "C16, NATS 7556: a bit of a voter's newest snapshot is flipped: it goes on from the one before, and has forgotten nothing",
  { nodes: 3, replicas: [1], settings: { "kontiki.quorum.snapshot.entries": "20" }, controller: 1 },
  async (on) => {
    await on.fillQuorumLog("t", 50, 1);
    on.powerLoss(3);
    on.flipBit(3, /quorum\/log\/.*\.snapshot$/);
    on.kill(1);
    on.start(3);
    await on.until("the other two lead", () => on.controller() !== null);
    await on.until("both know the topic", () => [2, 3].every((id) => (on.image(id)?.topic("t") ?? null) !== null));
  },
);

for (const damage of ["a bit of its topic id is flipped", "its files are gone"] as const) {
  scenario(
    `C16: ${damage}, and the folder of an eligible replica is nobody's: it does not lead with an empty log`,
    { nodes: 3, replicas: [1, 2], minIsr: 2, controller: 3 },
    async (on) => {
      await on.produce("m1");
      on.powerLoss(2);
      await on.until("it is eligible still", () => on.elr().includes(2));
      if (damage === "its files are gone") on.loseFiles([2], /\/t-0\//);
      else on.flipBit(2, /\/t-0\/partition\.metadata$/);
      on.stage.cluster.node(1).stop(); // after a crash, it would wait until the operator has restored the topic id
      await on.until("the leader has stopped", () => !on.stage.cluster.node(1).isUp);
      on.start(2);
      await on.until("it is let in again", () => on.isServing(2));
      await on.pass(1_000);
      expect(on.leader()).toBeNull();
      on.start(1);
      await on.until("it has fetched everything", () => on.isr().length === 2);
      await on.produce("m2");
    },
  );
}

scenario(
  "C16: a bit in the middle of a replica's log is flipped: all of it stays, and its leader supplies the corrupt batch",
  { nodes: 3, replicas: [1, 2], controller: 3 },
  async (on) => {
    await on.produce(...Array.from({ length: 9 }, (_, i) => `m${i}`));
    await on.pass(6_000); // wait until a checkpoint covers the records
    on.powerLoss(2);
    await on.until("node 1 goes on alone", () => on.isr().length === 1);
    on.flipBit(2, /\/t-0\/.*\.log$/);
    on.kill(1);
    on.start(2);
    await on.until("it is let in again", () => on.isServing(2));
    await on.pass(2_000);
    const aside = () =>
      on.stage.cluster
        .node(2)
        .machine.disk.durablePaths()
        .filter((path) => path.endsWith(".damaged"));
    expect(aside()).toEqual([]);
    on.start(1);
    await on.until("it has fetched everything", () => on.isr().length === 2);
    expect(aside()).toEqual([]);
    on.kill(1);
    await on.until("the repaired replica leads", () => on.leader() === 2);
    expect(await on.consume()).toEqual(on.acknowledged);
  },
);

scenario(
  "C16: a leader comes upon a batch that its disk has changed: it keeps leading, fetches that batch from the follower, and no node stops",
  { nodes: 3, replicas: [1, 2], controller: 3, topic: { "internal.segment.bytes": "400" } },
  async (on) => {
    await on.produce(...Array.from({ length: 20 }, (_, i) => `m${i}`));
    await on.pass(6_000); // once a checkpoint covers the records, the next startup does not scan old segments
    on.powerLoss(1);
    await on.until("node 2 goes on alone", () => on.isr().length === 1);
    on.flipBit(1, /\/t-0\/0+\.log$/);
    on.start(1);
    await on.until("it is in sync again", () => on.isr().length === 2);
    on.kill(2);
    await on.until("it leads", () => on.leader() === 1);
    on.start(2);
    await on.until("the other one is in sync again", () => on.isr().length === 2);
    expect(await on.consume()).toEqual(on.acknowledged);
    expect([on.leader(), on.isr().length]).toEqual([1, 2]);
    expect(on.stage.cluster.failures).toEqual([]);
  },
);

scenario(
  "C16: the only replica's files are gone: it leads again, with what there is",
  { nodes: 1, replicas: [1] },
  async (on) => {
    on.powerLoss(1);
    on.loseFiles([1], /\/t-0\//);
    on.start(1);
    await on.produce("m1");
  },
);

scenario(
  "C17, NATS 7567: two of five are stopped, one loses its power, the two go on and the other two are stopped: nothing is lost",
  { nodes: 5, replicas: [1, 2, 3, 4, 5], minIsr: 3, controller: 5 },
  async (on) => {
    await on.produce("m1");
    on.freeze(1, 2);
    const m2 = on.send("m2", { to: 1 });
    await on.produce("m3");
    on.powerLoss(3);
    on.resume(1, 2);
    on.start(3);
    await on.produce("m4");
    on.freeze(4, 5);
    await on.produce("m5");
    on.resume(4, 5);
    await on.end("it is known what became of m2", m2);
  },
);

scenario(
  "C18, fsyncgate: a sync fails and the ones after it say that all is well: the node is gone at the first, and comes back clean",
  { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 },
  async (on) => {
    await on.produce("m1");
    on.failOneSync(1);
    await on.produce("m2");
    expect(on.stage.cluster.failures.map(({ machine }) => machine)).toContain("n1");
    await on.until("it is in sync again", () => on.isr().length === 3);
    await on.produce("m3");
  },
);

for (const [whose, controller] of [
  ["a leader's", 3],
  ["the leader's and the active controller's", 1],
] as const) {
  scenario(
    `C13: ${whose} disk hangs: others lead within the floor of ten seconds, and take it back when it gives answers`,
    { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller },
    async (on) => {
      await on.produce("m1");
      on.stallDisk(1);
      const m2 = on.send("m2", { to: 1 });
      await on.until("another one leads", () => on.leader() !== 1, 5_000);
      expect(on.isr()).toEqual([2, 3]);
      await on.produce("m3");
      await on.end("who was waiting is told", m2);
      on.healDisk(1);
      await on.until("it is in sync again", () => on.isr().length === 3, 10_000);
    },
  );
}

scenario(
  "C13: a follower's disk hangs: it is not waited for as long as one that is only behind",
  { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 },
  async (on) => {
    await on.produce("m1");
    on.stallDisk(2);
    await on.produce("m2");
    expect(on.isr()).toEqual([1, 3]);
  },
);
