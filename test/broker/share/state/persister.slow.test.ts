/** The persister and the share coordinator together, on three nodes in simulated time. */
import { afterEach, describe, expect, test } from "vitest";
import { PERSIST_DEADLINE_MS } from "../../../../src/broker/server/peers/share-state-persister.js";
import { SHARE_STATE_TOPIC } from "../../../../src/controller/metadata/topic-name.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import type { SharePartitionKey, StateWrite } from "../../../../src/broker/share/persister.js";
import { keyText } from "../../../../src/broker/share/state/share-state.js";
import { ask, ShareSim } from "./share-sim.js";
import { batch } from "./states.js";

let cluster: ShareSim;
afterEach(async () => {
  const { faults } = cluster;
  await cluster.end();
  expect(faults).toEqual([]);
});

const OK = { ok: true, value: null };

function acknowledged(offset: number, startOffset = 0): StateWrite {
  return {
    stateEpoch: 1,
    leaderEpoch: 0,
    startOffset,
    deliveryCompleteCount: 1,
    stateBatches: [batch(offset, offset, 2, 1)],
  };
}

/** A share partition that has been read, and the two brokers that do not coordinate it. */
async function begin(settings: Record<string, string> = {}, partitions = 1) {
  cluster = await ShareSim.with(settings);
  const topicId = await cluster.createTopic("jobs", Array<number>(partitions).fill(1));
  const key: SharePartitionKey = { groupId: "workers", topicId, partition: 0 };
  expect(await cluster.services(1).persister.initialize(key, { stateEpoch: 1, startOffset: 0 })).toEqual(OK);
  expect((await cluster.services(1).persister.read(key, 0)).ok).toBe(true);
  const coordinator = cluster.coordinatorOf(key);
  const [remote = 0, third = 0] = [1, 2, 3].filter((id) => id !== coordinator);
  return { key, coordinator, remote, third, persister: cluster.services(remote).persister };
}

const stateLog = (id: number) => cluster.services(id).replicas.replica(cluster.topicId(SHARE_STATE_TOPIC), 0)?.log;

describe("the persister", () => {
  test("serves every share state operation, from the coordinator's broker and from another", async () => {
    const { key: first, coordinator, remote } = await begin();
    for (const id of [coordinator, remote]) {
      const { persister } = cluster.services(id);
      const key = { ...first, groupId: `of-${id}` };
      expect(await persister.read(key, 0)).toMatchObject({ error: "INVALID_REQUEST" });
      expect(await persister.initialize(key, { stateEpoch: 1, startOffset: -1 })).toEqual(OK);
      expect(await persister.read(key, 0)).toMatchObject({
        value: { stateEpoch: 1, startOffset: -1, stateBatches: [] },
      });
      expect(await persister.write(key, acknowledged(7, 5))).toEqual(OK);
      expect(await persister.read(key, 4)).toMatchObject({
        value: { startOffset: 5, stateBatches: [batch(7, 7, 2, 1)] },
      });
      expect(await persister.write(key, acknowledged(8))).toMatchObject({ error: "FENCED_LEADER_EPOCH" });
      expect(await persister.readSummary(key)).toMatchObject({
        value: { leaderEpoch: 4, startOffset: 5, deliveryCompleteCount: 1 },
      });
      expect(await persister.delete(key, 0)).toMatchObject({ error: "FENCED_STATE_EPOCH" });
      expect(await persister.delete(key, 1)).toEqual(OK);
      expect(await persister.readSummary(key)).toMatchObject({ value: { startOffset: -1 } });
      expect(await persister.readSummary({ ...key, partition: 9 })).toMatchObject({
        error: "UNKNOWN_TOPIC_OR_PARTITION",
      });
    }
  });

  test("sends concurrent calls for many groups and partitions in one round trip, each with its own result", async () => {
    const { key, persister } = await begin({}, 4);
    const keys = Array.from({ length: 40 }, (_, i) => ({
      ...key,
      groupId: `g${i % 10}`,
      partition: Math.floor(i / 10),
    }));
    await Promise.all(keys.map((one) => persister.initialize(one, { stateEpoch: 1, startOffset: 0 })));
    await Promise.all(keys.map((one) => persister.read(one, 0)));
    const timed = async <T>(work: () => Promise<T>) => {
      const sinceMs = cluster.sim.nowMs;
      return { value: await work(), tookMs: cluster.sim.nowMs - sinceMs };
    };
    const alone = await timed(() => persister.write(key, acknowledged(1)));
    const writes = (one: SharePartitionKey, i: number) => [
      persister.write(one, acknowledged(i)),
      persister.write(one, { ...acknowledged(99), stateEpoch: 0 }),
      persister.write(one, acknowledged(i + 1)),
    ];
    const all = await timed(() => Promise.all(keys.flatMap(writes)));
    expect(all.value.map(({ ok }) => ok)).toEqual(keys.flatMap(() => [true, false, true]));
    expect(all.tookMs).toBeLessThan(5 * alone.tookMs);
    const read = await Promise.all(keys.map((one) => persister.read(one, 0)));
    expect(read).toMatchObject(keys.map((_, i) => ({ value: { stateBatches: [batch(i, i + 1, 2, 1)] } })));
  });

  test.each(["killed", "frozen"] as const)(
    "follows a %s coordinator immediately, and nothing is lost",
    async (fate) => {
      const { key, coordinator, persister, remote } = await begin();
      expect(await persister.write(key, acknowledged(1))).toEqual(OK);
      const inFlight = persister.write(key, acknowledged(2));
      if (fate === "killed") cluster.down(coordinator);
      else cluster.cluster.node(coordinator).machine.freeze();
      const leader = () => cluster.services(remote).shareState.coordinatorOf(key);
      const moved = cluster.until(
        "it has moved",
        () => typeof leader() === "number" && leader() !== coordinator && cluster.sim.nowMs,
      );
      expect(await inFlight).toEqual(OK);
      const doneMs = cluster.sim.nowMs;
      expect(doneMs - (await moved)).toBeLessThan(50);
      expect(await persister.read(key, 1)).toMatchObject({ value: { stateBatches: [batch(1, 2, 2, 1)] } });
    },
  );

  test("without a majority, a call ends at its deadline or when it is cancelled", async () => {
    const { key, coordinator, third, persister } = await begin();
    cluster.down(coordinator);
    cluster.down(third);
    const sinceMs = cluster.sim.nowMs;
    const unavailable = { error: "COORDINATOR_NOT_AVAILABLE" };
    expect(await persister.write(key, acknowledged(1), { isWanted: () => false })).toMatchObject(unavailable);
    expect(cluster.sim.nowMs - sinceMs).toBeLessThan(100);
    expect(await persister.write(key, acknowledged(1))).toMatchObject(unavailable);
    expect(cluster.sim.nowMs - sinceMs).toBeLessThan(PERSIST_DEADLINE_MS + 1_000);
  });
});

describe("the share coordinator", () => {
  test("prunes its log on all replicas, and the next one loads busy, idle and deleted partitions as they were", async () => {
    const { key, coordinator, persister, third } = await begin({
      "share.coordinator.state.topic.segment.bytes": "4096",
    });
    const [idle, deleted] = [
      { ...key, groupId: "idle" },
      { ...key, groupId: "deleted" },
    ];
    for (const one of [idle, deleted]) {
      await persister.initialize(one, { stateEpoch: 1, startOffset: 0 });
      await persister.read(one, 0);
      await persister.write(one, acknowledged(3));
    }
    for (let i = 0; i < 150; i++) {
      expect(await persister.write(key, acknowledged(2 * i, Math.max(0, 2 * i - 2)))).toEqual(OK);
      if (i === 140) await persister.delete(deleted, 1);
    }
    await cluster.sim.sleep(1_000);
    for (const id of [coordinator, third])
      expect((stateLog(id)?.end ?? Infinity) - (stateLog(id)?.start ?? 0)).toBeLessThan(70);
    cluster.down(coordinator);
    const stateBatches = [batch(296, 296, 2, 1), batch(298, 298, 2, 1)];
    expect(await persister.read(key, 0)).toMatchObject({ value: { startOffset: 296, stateBatches } });
    expect(await persister.read(idle, 0)).toMatchObject({ value: { stateBatches: [batch(3, 3, 2, 1)] } });
    expect(await persister.read(deleted, 0)).toMatchObject({ error: "INVALID_REQUEST" });
  });

  test("stores a snapshot that is larger than a segment, and the next one loads it", async () => {
    const { key, coordinator, persister } = await begin({
      "share.coordinator.state.topic.segment.bytes": "4096",
      "share.coordinator.snapshot.update.records.per.snapshot": "0",
    });
    const stateBatches = Array.from({ length: 300 }, (_, i) => batch(2 * i, 2 * i, 2, 1));
    expect(await persister.write(key, { ...acknowledged(0), stateBatches })).toEqual(OK);
    expect(await persister.write(key, acknowledged(600))).toEqual(OK);
    cluster.down(coordinator);
    expect(await persister.read(key, 1)).toMatchObject({
      value: { stateBatches: [...stateBatches, batch(600, 600, 2, 1)] },
    });
  });

  test("drops the state of a deleted topic", async () => {
    const { key, coordinator, persister } = await begin();
    const states = () => cluster.services(coordinator).shareState.inspect()[0]?.states.length;
    expect(states()).toBe(1);
    await cluster.admin("DeleteTopics", { topics: [{ name: "jobs" }], timeoutMs: 5_000 });
    expect(states()).toBe(0);
    expect(await persister.delete(key, 1)).toEqual(OK);
  });

  test("ignores a deletion from a connection that is older than its leadership", async () => {
    const { key, coordinator, persister } = await begin();
    expect(
      (await cluster.services(coordinator).shareState.serve(key, { kind: "delete", stateEpoch: 1 }, { linkedMs: 0 }))
        .ok,
    ).toBe(false);
    expect((await persister.read(key, 0)).ok).toBe(true);
  });

  test("serves FindCoordinator and state requests from a client, as in Kafka", async () => {
    const { key, coordinator, remote } = await begin();
    const request = { groupId: key.groupId, topics: [{ topicId: key.topicId, partitions: [{ partition: 0 }] }] };
    await cluster.withClient(remote, async (client) => {
      const found = await ask(client, "FindCoordinator", { keyType: 2, coordinatorKeys: [keyText(key), "workers"] });
      expect(found.coordinators.map((one) => [one.nodeId, errorName(one.errorCode)])).toEqual([
        [coordinator, "NONE"],
        [-1, "INVALID_REQUEST"],
      ]);
      const { results } = await ask(client, "ReadShareGroupStateSummary", request);
      expect(errorName(results[0]?.partitions[0]?.errorCode ?? 0)).toBe("NOT_COORDINATOR");
    });
    await cluster.withClient(coordinator, async (client) => {
      const { results } = await ask(client, "ReadShareGroupStateSummary", request);
      expect(results[0]?.partitions).toMatchObject([{ errorCode: 0, stateEpoch: 1, startOffset: 0n }]);
      expect((await ask(client, "ReadShareGroupState", { ...request, groupId: "" })).results).toEqual([]);
    });
  });
});

test("a full coordinator rejects new share partitions, stores writes, and its successor accounts the same memory", async () => {
  const { key, coordinator, persister } = await begin();
  const memory = (id: number) => cluster.services(id).world.memoryBudget.shares["share-state"];
  memory(coordinator).limitBytes = 100_000;
  const keys = Array.from({ length: 145 }, (_, i) => ({ ...key, groupId: `unused-${i}` }));
  const outcomes = await Promise.all(keys.map((one) => persister.initialize(one, { stateEpoch: 1, startOffset: 0 })));
  const last = await persister.initialize({ ...key, groupId: "unused-999" }, { stateEpoch: 1, startOffset: 0 });
  expect([outcomes[0], last]).toMatchObject([OK, { error: "COORDINATOR_NOT_AVAILABLE" }]);
  expect(memory(coordinator).clients.top()?.client.clientId).toBe("unused-*");
  const other = { ...key, groupId: "other" };
  expect(await persister.initialize(other, { stateEpoch: 1, startOffset: 0 })).toEqual(OK);
  expect(await persister.write(key, acknowledged(5))).toEqual(OK);
  const { usedBytes } = memory(coordinator);
  cluster.kill(coordinator);
  expect((await persister.read(key, 0)).ok).toBe(true);
  expect(memory(cluster.coordinatorOf(key)).usedBytes).toBe(usedBytes);
  await Promise.all([key, other, ...keys].map((one) => persister.delete(one, -1)));
  expect(memory(cluster.coordinatorOf(key)).usedBytes).toBe(0);
});
