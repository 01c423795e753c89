/** Safety of groups when the coordinator changes, or when its log rejects or delays writes. */
import { describe, expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { endMarker } from "../../protocol/records/control-batches.js";
import { offsetRecord } from "../../../src/broker/groups/group-records.js";
import { assign, Consumer, fetchOffset, stable, state } from "./consumer.js";
import { context, GroupSim, named } from "./sim.js";

describe("failover", () => {
  test("members continue undisturbed under the next coordinator", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim, { instanceId: "i" })];
    await stable(sim, [a, b]);
    expect(await a.committed(10)).toBe("NONE");
    await sim.failover();
    expect(await state(sim)).toBe("Stable");
    expect(await a.heartbeat()).toBe("NONE");
    expect(await b.heartbeat()).toBe("NONE");
    expect(await a.fetch()).toBe(10);
    await b.sync();
    expect(b.assignment).toBe(`for ${b.memberId}`);
    expect(await a.committed(11)).toBe("NONE");
  });

  test("session timers restart on the next coordinator, which removes silent members", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim)];
    await stable(sim, [a, b]);
    await sim.failover();
    await sim.clock.advance(9_000);
    expect(await a.heartbeat()).toBe("NONE");
    await sim.clock.advance(1_500);
    expect(await a.heartbeat()).toBe("REBALANCE_IN_PROGRESS");
    expect(await b.heartbeat()).toBe("UNKNOWN_MEMBER_ID");
  });

  test("an uncommitted assignment is sent to no member, and does not reappear", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim)];
    const joins = Promise.all([a.join(), b.join()]);
    await sim.clock.advance(6_000);
    await joins;
    sim.partition.auto = false;
    const syncs = [a.sync({ [a.memberId]: "all" }), b.sync()];
    expect(await sim.now(Promise.race(syncs))).toBe("waits");
    sim.partition.auto = true;
    await sim.failover(0);
    expect((await Promise.all(syncs)).map(named)).toEqual(["NOT_COORDINATOR", "NOT_COORDINATOR"]);
    expect(await a.heartbeat()).toBe("UNKNOWN_MEMBER_ID");
  });

  test("a new coordinator waits until the records that it fetched as a follower are written to the segment", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    sim.partition.auto = false;
    void a.commit(99);
    await sim.clock.settle();
    sim.resign();
    sim.groups.close();
    sim.partition.unwritten = true;
    sim.make();
    sim.lead();
    await sim.clock.advance(1_000);
    expect(sim.halts).toEqual([]);
    expect(await fetchOffset(sim, "g")).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    sim.partition.commit();
    sim.partition.auto = true;
    await sim.clock.advance(20);
    expect(await fetchOffset(sim, "g")).toBe(99);
  });

  test("a broker that is the leader in its metadata lists no groups until it has opened the log", async () => {
    const sim = await GroupSim.started();
    await stable(sim, [new Consumer(sim)]);
    sim.resign();
    sim.groups.close();
    sim.make();
    const list = () => sim.now(sim.api.listGroups({ statesFilter: [], typesFilter: [] }, context(5)));
    expect(await list()).toMatchObject({ errorCode: errorCode("COORDINATOR_LOAD_IN_PROGRESS") });
    sim.lead();
    await sim.clock.advance(50);
    expect(await list()).toMatchObject({ errorCode: 0, groups: [{ groupId: "g" }] });
  });

  test("a broker that is the leader in its metadata is loading until it has opened the log, while it has a lease", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    sim.resign();
    sim.groups.close();
    sim.make();
    const errors = async () => [await a.committed(1), await a.fetch(), await a.heartbeat(), named(await a.sync())];
    const loading = "COORDINATOR_LOAD_IN_PROGRESS";
    expect(await errors()).toEqual([loading, loading, "NONE", "REBALANCE_IN_PROGRESS"]);
    expect(named(await new Consumer(sim).join())).toBe(loading);
    sim.leased = false;
    expect(new Set(await errors())).toEqual(new Set(["NOT_COORDINATOR"]));
  });

  test("nothing is served before the high watermark has reached the end of the loaded records", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    sim.partition.auto = false;
    const uncommitted = a.commit(99);
    await sim.clock.settle();
    sim.resign();
    expect(await uncommitted).toBe("NOT_COORDINATOR");
    sim.groups.close();
    sim.make();
    sim.lead(); // the batch is still in the log, but uncommitted
    await sim.clock.advance(1_000);
    expect(await fetchOffset(sim, "g")).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    expect(await a.heartbeat(), "a heartbeat meets loading with patience").toBe("NONE");
    expect(named((await sim.now(a.sync())) as Awaited<ReturnType<typeof a.sync>>)).toBe("REBALANCE_IN_PROGRESS");
    const listed = await sim.api.listGroups({ statesFilter: [], typesFilter: [] }, context(5));
    expect(named(listed)).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    sim.partition.commit();
    sim.partition.auto = true;
    await sim.clock.advance(20);
    expect(await fetchOffset(sim, "g")).toBe(99);
  });

  test("a former coordinator responds only with NOT_COORDINATOR", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    const joining = new Consumer(sim).join();
    await sim.clock.settle();
    sim.resign();
    expect(named(await joining)).toBe("NOT_COORDINATOR");
    expect(await a.heartbeat()).toBe("NOT_COORDINATOR");
    expect(await a.committed(1)).toBe("NOT_COORDINATOR");
    expect(await a.fetch()).toBe("NOT_COORDINATOR");
    expect(await a.leave()).toBe("NOT_COORDINATOR");
    expect(await state(sim)).toBe("");
    expect(sim.groups.inspect()).toEqual([]);
  });
});

describe("zombies", () => {
  test("a member that missed a rebalance cannot commit", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim)];
    await stable(sim, [a, b]);
    expect(await b.committed(5)).toBe("NONE");
    for (let i = 0; i < 5; i++) {
      await sim.clock.advance(2_500);
      await a.heartbeat();
    }
    const again = a.join();
    await sim.clock.settle();
    await again;
    await assign(sim, [a]);
    expect(await b.committed(6)).toBe("UNKNOWN_MEMBER_ID");
    b.memberId = a.memberId; // even with a known member id
    expect(await b.committed(6)).toBe("ILLEGAL_GENERATION");
    expect(await a.fetch()).toBe(5);
  });

  test("a coordinator that is unaware of being deposed acknowledges neither in-flight nor new requests", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    sim.partition.auto = false;
    const inFlight = a.commit(7);
    const reading = sim.api.describeGroups({ groups: ["g"], includeAuthorizedOperations: false }, context(5));
    await sim.clock.settle();
    sim.partition.endLeadership(); // the coordinator is not notified
    await sim.clock.settle();
    const late = a.commit(8);
    expect(await sim.now(late)).toBe("NOT_COORDINATOR");
    expect(await a.heartbeat()).toBe("NOT_COORDINATOR");
    expect((await sim.now(reading)) === "waits" ? "waits" : named((await reading).groups?.[0] ?? {})).toBe(
      "NOT_COORDINATOR",
    );
    expect(await sim.now(inFlight)).not.toBe("NONE");
    sim.resign();
    expect(await inFlight).toBe("NOT_COORDINATOR");
  });

  test("without a lease, reads wait for the controller; commits do not, because replication fences them", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    await a.committed(3);
    sim.leased = false;
    sim.confirms = [true, false];
    expect(await a.fetch()).toBe(3);
    expect(await a.fetch()).toBe("NOT_COORDINATOR");
    expect(await a.committed(4)).toBe("NONE");
    expect(sim.asked).toBe(2);
    sim.leased = true;
    expect(await a.fetch()).toBe(4);
    expect(sim.asked).toBe(2);
  });
});

describe("rejected or slow log writes", () => {
  test("a rejected commit changes nothing, and returns an error that the client can act on", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    await a.committed(3);
    const end = sim.partition.end;
    for (const [refusal, told] of [
      ["NOT_ENOUGH_REPLICAS", "COORDINATOR_NOT_AVAILABLE"],
      ["NOT_LEADER_OR_FOLLOWER", "NOT_COORDINATOR"],
      ["KAFKA_STORAGE_ERROR", "NOT_COORDINATOR"],
      ["MESSAGE_TOO_LARGE", "INVALID_COMMIT_OFFSET_SIZE"],
    ] as const) {
      sim.partition.refuse = refusal;
      expect(await a.committed(4)).toBe(told);
      expect(await a.fetch()).toBe(3);
    }
    sim.partition.refuse = null;
    expect(sim.partition.end).toBe(end);
    expect(await a.committed(5)).toBe("NONE");
    await sim.failover();
    expect(await a.fetch()).toBe(5);
  });

  test("a rejected assignment reaches no member and restarts the rebalance", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim)];
    const joins = Promise.all([a.join(), b.join()]);
    await sim.clock.advance(6_000);
    await joins;
    sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
    const syncs = await sim.now(Promise.all([b.sync(), a.sync({ [a.memberId]: "all" })]));
    expect(syncs === "waits" ? syncs : syncs.map(named)).toEqual([
      "COORDINATOR_NOT_AVAILABLE",
      "COORDINATOR_NOT_AVAILABLE",
    ]);
    expect(await a.heartbeat()).toBe("REBALANCE_IN_PROGRESS");
    sim.partition.refuse = null;
    const again = Promise.all([a.join(), b.join()]);
    await sim.clock.settle();
    await again;
    await assign(sim, [a, b]);
    expect(a.generation).toBe(2);
  });

  test("a static member whose new id the log rejects keeps its old one, here and under the next coordinator", async () => {
    const sim = await GroupSim.started();
    const [a, b] = [new Consumer(sim), new Consumer(sim, { instanceId: "i" })];
    await stable(sim, [a, b]);
    sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
    const restarted = new Consumer(sim, { instanceId: "i" });
    const refused = await sim.now(restarted.joinOnce());
    expect(refused === "waits" ? refused : named(refused)).toBe("COORDINATOR_NOT_AVAILABLE");
    sim.partition.refuse = null;
    expect(await b.heartbeat()).toBe("NONE");
    expect(await state(sim)).toBe("Stable");
    await sim.failover();
    expect(await b.heartbeat()).toBe("NONE");
    const accepted = await sim.now(restarted.joinOnce());
    expect(accepted === "waits" ? accepted : named(accepted)).toBe("NONE");
    expect(await b.heartbeat()).toBe("FENCED_INSTANCE_ID");
    expect(await a.heartbeat()).toBe("NONE");
  });

  test("group metadata can take up to 16 MiB; a larger assignment fails and logs a warning", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    const assign = async (bytes: number) => {
      await sim.now(a.join()); // a leader that rejoins starts a new generation
      const answer = await sim.now(a.sync({ [a.memberId]: "x".repeat(bytes) }));
      return answer === "waits" ? answer : named(answer);
    };
    expect(await assign(15 * 2 ** 20)).toBe("NONE");
    expect(a.assignment).toHaveLength(15 * 2 ** 20);
    expect(await assign(16 * 2 ** 20)).toBe("UNKNOWN_SERVER_ERROR");
    expect(sim.warnings.join()).toContain("group metadata record is too large");
    expect(await assign(100)).toBe("NONE");
  });

  test("a commit whose replication times out has an unknown outcome, and is invisible until it is committed", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    await a.committed(3);
    sim.partition.auto = false;
    const slow = a.commit(4);
    expect(await a.fetch()).toBe("waits");
    await sim.clock.advance(5_001);
    expect(await slow).toBe("COORDINATOR_NOT_AVAILABLE");
    expect(await sim.now(a.commit(5))).toBe("waits");
    sim.partition.commit();
    sim.partition.auto = true;
    await sim.clock.settle();
    expect(await a.fetch()).toBe(5);
  });

  test("commits succeed again when followers return after days", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim, { group: "simple" });
    sim.partition.auto = false;
    for (let i = 0; i < 1_000; i++) {
      void a.commit(i);
      await sim.clock.settle();
    }
    expect(await sim.now(a.commit(1_000)), "more may not be open").toBe("COORDINATOR_NOT_AVAILABLE");
    sim.partition.tireOfWaiting();
    await sim.clock.settle();
    sim.partition.auto = true;
    sim.partition.commit();
    await sim.clock.settle();
    expect(await a.committed(1_001)).toBe("NONE");
  });

  test("a request in the same tick as a deletion sees the group deleted, or unchanged if the write is rejected", async () => {
    for (const refuse of [null, "NOT_ENOUGH_REPLICAS"] as const) {
      const sim = await GroupSim.started({ "group.initial.rebalance.delay.ms": 0 });
      await new Consumer(sim, { group: "s" }).committed(6);
      sim.partition.refuse = refuse;
      const removing = sim.api.deleteGroups({ groupsNames: ["s"] }, context(2));
      const member = new Consumer(sim, { group: "s" });
      const joining = member.join();
      await sim.clock.advance(0);
      expect((await removing).results?.[0]?.errorCode).toBe(refuse === null ? 0 : 15);
      expect(named(await joining)).toBe("NONE");
      expect(await fetchOffset(sim, "s")).toBe(refuse === null ? -1 : 6);
      sim.partition.refuse = null;
      await assign(sim, [member]);
      await sim.failover();
      expect(await member.heartbeat()).toBe("NONE");
    }
  });

  test("writes of many groups in one tick share a batch, and each gets its own response", async () => {
    const sim = await GroupSim.started();
    const commits = Array.from({ length: 50 }, (_, i) => new Consumer(sim, { group: `simple${i}` }).commit(i));
    const more = new Consumer(sim, { group: "simple0" }).commit(1_000, { partition: 1 });
    const batches = sim.partition.batches.length;
    await sim.clock.settle();
    expect([...new Set([...(await Promise.all(commits)), await more])]).toEqual(["NONE"]);
    expect(sim.partition.batches.length - batches).toBe(1);
    expect(await fetchOffset(sim, "simple49")).toBe(49);
    expect(await fetchOffset(sim, "simple0", { partition: 1 })).toBe(1_000);
  });
});

test("transactional offsets become visible with the commit marker, and never after an abort", async () => {
  const sim = await GroupSim.started();
  await new Consumer(sim, { group: "tx" }).committed(1);
  const producer = { id: 77n, epoch: 0, sequence: 0 };
  const value = (offset: bigint) => ({
    offset,
    leaderEpoch: -1,
    metadata: "",
    commitMs: 1,
    expireMs: -1,
    topicId: null,
  });
  const write = (bytes: Uint8Array) => void sim.partition.take(bytes);
  const open = (offset: bigint) =>
    buildBatch([{ ...offsetRecord("tx", "t", 0, value(offset)), timestamp: 1 }], { producer, transactional: true });
  write(open(2n));
  await sim.failover(Infinity);
  expect(await fetchOffset(sim, "tx")).toBe(1);
  expect(await fetchOffset(sim, "tx", { requireStable: true })).toBe("UNSTABLE_OFFSET_COMMIT");
  write(endMarker("commit", producer, { coordinatorEpoch: 0, timestamp: 2 }));
  await sim.failover(Infinity);
  expect(await fetchOffset(sim, "tx", { requireStable: true })).toBe(2);
  write(open(3n));
  write(endMarker("abort", producer, { coordinatorEpoch: 0, timestamp: 3 }));
  await sim.failover(Infinity);
  expect(await fetchOffset(sim, "tx", { requireStable: true })).toBe(2);
  expect(sim.halts).toEqual([]);
});
