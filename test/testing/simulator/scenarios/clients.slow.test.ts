/** Responses that clients received, and what they may see after a failover. Scenarios C14, C21, C23, C24 and C28. */
import { expect } from "vitest";
import { type Membership, SESSION_MS } from "./stage/groups.js";
import { scenario } from "./stage/scenario.js";
import { TOPIC } from "./stage/stage.js";

scenario(
  "C14: a leader was stopped with a write in its queue: when it goes on it acknowledges nothing",
  { nodes: 3, replicas: [1, 2], controller: 3 },
  async (on) => {
    await on.produce("m1");
    on.freeze(1);
    const late = on.send("late", { to: 1 });
    await on.until("another one leads", () => on.replica(2)?.role === "leader");
    await on.produce("m2");
    on.resume(1);
    expect((await on.end("the old leader answers", late)).error).not.toBe("NONE");
    await on.until("both are in sync", () => on.isr().length === 2);
    expect(on.log(1)).toEqual(["m1", "m2"]);
  },
);

scenario(
  "C14: leadership has moved away, and the old leader hears nothing of it while its lease runs: it sends no reader away from a place that it does not know",
  { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 },
  async (on) => {
    await on.produce("m1");
    expect(await on.end("nobody can have read that", on.readFrom(2, 1))).toBe("OFFSET_OUT_OF_RANGE");
    on.stallDisk(1);
    const late = on.send("late", { to: 1, acks: 1 });
    await on.pass(2_900);
    on.hold(3, 1);
    on.hold(2, 1);
    await on.until("another one leads", () => on.replica(2)?.role === "leader");
    await on.produce("m2", "m3", "m4");
    expect(on.replica(1)?.role).toBe("leader");
    expect(on.stage.cluster.node(1).current?.broker?.isReady()).toBe(true);
    expect(await on.end("the old one answers", on.readFrom(3, 1))).toBe("NOT_LEADER_OR_FOLLOWER");
    await on.end("it wrote that for itself", late);
  },
);

scenario(
  "C14 and C23: a coordinator was stopped with a read and a commit in its queue: it reads out nothing old, and its commit does not count",
  { nodes: 3, replicas: [1, 2, 3] },
  async (on) => {
    const old = await on.findCoordinator();
    await on.leadQuorum((old % 3) + 1);
    await on.commit(5);
    on.freeze(old);
    const [read, write] = [on.committedOffset(old), on.commitOffset(6, old)];
    await on.until("another one coordinates", () => on.coordinator() !== old);
    await on.commit(7);
    on.resume(old);
    const { error, offset } = await on.end("the old one answers the reader", read);
    if (error === "NONE") expect(offset).toBe(7);
    expect(await on.end("the old one answers the writer", write)).not.toBe("NONE");
    expect(await on.committed()).toBe(7);
  },
);

scenario(
  "C21: acknowledgements are lost, the leader dies, and its last five batches are sent again: each is there once, where it was",
  { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 },
  async (on) => {
    const { id, epoch } = await on.producerId();
    const batches = ["b0", "b1", "b2", "b3", "b4"];
    const sendAll = () => batches.map((value, sequence) => on.send(value, { producer: { id, epoch, sequence } }));
    on.hold(1, "client");
    const first = sendAll();
    await on.until("all are committed", () => on.replica(1)?.highWatermark === 5);
    on.kill(1);
    on.heal();
    for (const one of first) expect((await on.end("its producer knows nothing", one)).error).toBe("reset");
    await on.until("another one leads", () => on.replica(2)?.role === "leader");
    for (const [offset, again] of sendAll().entries())
      expect(await on.end("it has its answer", again)).toEqual({ error: "NONE", offset });
    expect(await on.consume()).toEqual(batches);
  },
);

scenario(
  "C21: everybody is killed, and no snapshot tells of producers: batches that are sent again are known from the log alone",
  { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3 },
  async (on) => {
    const { id, epoch } = await on.producerId();
    const sendAll = () =>
      ["b0", "b1", "b2"].map((value, sequence) => on.send(value, { producer: { id, epoch, sequence } }));
    for (const one of sendAll()) await on.end("it is acknowledged", one);
    on.kill(1, 2, 3);
    on.loseFiles([1, 2, 3], /\/t-0\/.*\.snapshot$/);
    on.start(1, 2, 3);
    await on.until("all are back", () => on.isr().length === 3 && [1, 2, 3].every(on.isServing));
    for (const [offset, again] of sendAll().entries())
      expect(await on.end("it has its answer", again)).toEqual({ error: "NONE", offset });
    expect(await on.consume()).toEqual(["b0", "b1", "b2"]);
  },
);

scenario(
  "C23: a member was away for longer than its session while another one took over: its commit is refused",
  { nodes: 3, replicas: [1, 2, 3] },
  async (on) => {
    await on.findCoordinator();
    const commit = (offset: number, member: Membership) =>
      on.end("its commit is answered", on.commitOffset(offset, on.coordinator() ?? 0, member));
    const zombie = await on.end("it joins", on.join());
    expect(await commit(1, zombie)).toBe("NONE");
    await on.pass(SESSION_MS + 1_000);
    const heir = await on.end("another one joins", on.join());
    expect(heir.generation).toBeGreaterThan(zombie.generation);
    expect(await commit(9, heir)).toBe("NONE");
    expect(await commit(2, zombie)).toBe("UNKNOWN_MEMBER_ID");
    expect(await on.committed()).toBe(9);
  },
);

scenario(
  "C23: a member's commit was under way for a whole rebalance, in which it took part: it is of an older generation, and refused",
  { nodes: 3, replicas: [1, 2, 3] },
  async (on) => {
    await on.findCoordinator();
    const commit = (offset: number, member: Membership) =>
      on.end("its commit is answered", on.commitOffset(offset, on.coordinator() ?? 0, member));
    const before = await on.end("it joins", on.join());
    const other = on.join();
    await on.pass(100);
    const after = await on.end("it joins again", on.join(before.memberId));
    expect(await on.end("the other one has joined", other)).toMatchObject({ generation: after.generation });
    expect(await commit(9, after)).toBe("NONE");
    expect(await commit(2, before)).toBe("ILLEGAL_GENERATION");
    expect(await on.committed()).toBe(9);
  },
);

for (const away of ["down", "cut off"] as const) {
  scenario(
    `C24: a topic is deleted and made anew under its name while a replica is ${away}: nothing of the old one comes back`,
    { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 1 },
    async (on) => {
      const id = () => on.stage.probes.metadata.image.topic(TOPIC)?.id;
      await on.produce("old 1", "old 2", "old 3");
      const before = id();
      if (away === "down") on.kill(3);
      else on.cut([3], [1, 2]);
      expect(await on.end("the topic is deleted", on.deleteTopic(TOPIC, 1))).toBe("NONE");
      on.beginAnew();
      expect(await on.end("it is made anew", on.createTopic(TOPIC, [1, 2, 3], { "min.insync.replicas": "2" }))).toBe(
        "NONE",
      );
      expect(id()).not.toBe(before);
      await on.produce("new 1");
      on.heal();
      on.start(3);
      await on.until("the third is in sync", () => on.isr().length === 3 && on.log(3).includes("new 1"));
      expect(on.log(3)).toEqual(["new 1"]);
    },
  );
}

scenario(
  "C28: for a second every dial to a living broker is refused: it is fenced at most once, comes back at once, and nothing acknowledged is lost",
  { nodes: 3, replicas: [1, 2], minIsr: 2, controller: 3 },
  async (on) => {
    const { sim, probes } = on.stage;
    let fences = 0;
    probes.metadata.onRecord.on(
      ({ record }) => void (record.kind === "broker-changed" && record.id === 1 && record.fenced && fences++),
    );
    await on.produce("m1");
    sim.network.fault(["n2", "n3"], ["n1"], { refuses: true }, "there");
    for (const other of ["n2", "n3"]) sim.network.breakConnections([other, "n1"], "reset");
    await on.pass(1_000);
    expect(sim.effects.get("dial-refused") ?? 0).toBeGreaterThan(0);
    on.heal();
    await on.until("it is back, and in sync", () => !on.isFenced(1) && on.isr().length === 2, 5_000);
    await on.produce("m2");
    expect(fences).toBeLessThanOrEqual(1);
  },
);

scenario(
  "C28: another node has taken the address of a dead one, so that no dial is refused: its lease ends all the same",
  { nodes: 3, replicas: [1, 2], controller: 3 },
  async (on) => {
    const { sim, cluster } = on.stage;
    await on.produce("m1");
    on.kill(1);
    sim.network.alias("n1", cluster.node(2).machine);
    await on.until("another one leads", () => on.replica(2)?.role === "leader", 5_000);
    await on.produce("m2");
    sim.network.alias("n1", cluster.node(1).machine);
  },
);
