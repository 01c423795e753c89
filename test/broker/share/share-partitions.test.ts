/** Share partitions on real logs in simulated time: locks, delayed fetches, stored state and leader changes. */
import { afterEach, describe, expect, test } from "vitest";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { IDLE_MS } from "../../../src/broker/share/share-partitions.js";
import { end, send } from "../replication/transactional-clients.js";
import { ShareCluster } from "./leader.js";

const LOCK_MS = 30_000;
const LONG = { maxWaitMs: 600_000 };

let cluster: ShareCluster;
const sleep = (ms: number) => cluster.hand.sim.sleep(ms);
const nowMs = () => cluster.hand.sim.nowMs;

/** Starts with one batch for each size in `batches`. */
async function start(batches: readonly number[], options: Parameters<typeof ShareCluster.make>[0] = {}) {
  cluster = await ShareCluster.make(options);
  for (const count of batches) await cluster.produce(count);
  return [cluster.member("a"), cluster.member("b"), cluster.member("c")] as const;
}

async function isPending(promise: Promise<unknown>, forMs = 1_000): Promise<boolean> {
  return await Promise.race([promise.then(() => false), sleep(forMs).then(() => true)]);
}

afterEach(async () => {
  expect(cluster.hand.sim.halts).toEqual([]);
  await cluster.hand.end();
});

test("a fetch with little response memory gets one batch", async () => {
  const [a] = await start([3, 3]);
  a.connection = { memory: { maxBytes: 1, storedFromBytes: () => Infinity, countColdRead: () => undefined } };
  expect(await a.fetch()).toBe("0-2×1");
});

describe("memory", () => {
  const memory = () => cluster.hand.broker(1).world.memoryBudget.shares["share-sessions"];

  test("a full memory budget rejects new sessions, serves existing ones, and is empty after they have left", async () => {
    const [a, b] = await start([2]);
    expect(await a.fetch()).toBe("0-1×1");
    memory().add(memory().limitBytes);
    expect(await b.fetch()).toBe("SHARE_SESSION_LIMIT_REACHED");
    await cluster.produce(1);
    expect(await a.fetch({ acks: [[0, 1, "accept"]] })).toBe("2-2×1");
    memory().add(-memory().limitBytes);
    await a.fetch({ shareSessionEpoch: -1 });
    await sleep(IDLE_MS);
    expect(memory().usedBytes).toBe(0);
  });

  test("a fragmented partition delivers no new records while memory is short, until its gaps are closed", async () => {
    const [a] = await start([40]);
    await a.fetch();
    await cluster.produce(1);
    memory().add(memory().limitBytes);
    const everyOther = (from: number) =>
      Array.from({ length: 20 }, (_, i) => [from + 2 * i, from + 2 * i, "accept"] as const);
    expect(await a.fetch({ acks: everyOther(1) })).toBe("");
    expect(await a.fetch({ acks: everyOther(0) })).toBe("40-40×1");
  });
});

describe("locks", () => {
  test("members get different records, and only the batches that have them", async () => {
    const [a, b] = await start([3, 3, 3]);
    expect(await a.fetch({ maxRecords: 4 })).toBe("0-5×1");
    expect([await b.fetch(), b.batches]).toEqual(["6-8×1", [6]]);
    expect(await b.fetch({ acks: [[8, 8, "release"]], maxRecords: 0 })).toBe("");
    expect([await a.fetch({ acks: [[1, 1, "release"]] }), a.batches]).toEqual(["1-1×2 8-8×2", [0, 6]]);
  });

  test("an expired lock wakes a waiting member immediately; a renewed one lasts", async () => {
    const [a, b] = await start([2]);
    await a.fetch();
    const beganMs = nowMs();
    const waiting = b.fetch(LONG);
    await sleep(20_000);
    expect(await a.acknowledge([[1, 1, "renew"]])).toBe("NONE");
    expect(await waiting).toBe("0-0×2");
    expect(nowMs() - beganMs).toBeCloseTo(LOCK_MS, -1);
    expect(await a.acknowledge([[0, 1, "accept"]])).toBe("INVALID_RECORD_STATE");
    expect(await b.fetch(LONG)).toBe("1-1×2");
    expect(nowMs() - beganMs).toBeCloseTo(20_000 + LOCK_MS, -1);
  });

  test("DescribeHeld shows each member's acquired records, their age, and failed deliveries", async () => {
    const [a] = await start([4, 6]);
    await a.fetch({ maxRecords: 1 });
    await sleep(5_000);
    await a.acknowledge([
      [1, 1, "accept"],
      [2, 3, "release"],
    ]);
    const [partition] = (await cluster.describeHeld()).partitions;
    expect(partition).toMatchObject({ topic: "t", startOffset: 0n, endOffset: 4n, lag: 9n, deliveryLimit: 5 });
    expect(partition?.ranges).toMatchObject([
      { firstOffset: 0n, lastOffset: 0n, state: "held", deliveryCount: 1, memberId: "a", clientId: "client" },
      { firstOffset: 2n, lastOffset: 3n, state: "waiting", deliveryCount: 1, memberId: "" },
    ]);
    expect(partition?.ranges[0]?.heldMs).toBeCloseTo(5_000, -2);
    expect(partition?.ranges[0]?.lockLeftMs).toBeCloseTo(25_000, -2);
  });
});

describe("waiting", () => {
  test("new records go to the waiting members in turn", async () => {
    const members = await start([]);
    const order: string[] = [];
    const loops = members.map(async (member) => {
      for (let i = 0; i < 2; i++) order.push(`${await member.fetch(LONG)} ${member.memberId}`);
    });
    for (let i = 0; i < 6; i++) await cluster.produce(1).then(() => sleep(10));
    await Promise.all(loops);
    expect(order).toEqual(["0-0×1 a", "1-1×1 b", "2-2×1 c", "3-3×1 a", "4-4×1 b", "5-5×1 c"]);
  });

  test("in-flight capacity that a member frees goes to the waiting member", async () => {
    const [a, b] = await start([100, 100]);
    cluster.configure({ "share.partition.max.record.locks": "100" });
    expect(await a.fetch()).toBe("0-99×1");
    const waiting = b.fetch(LONG);
    expect(await isPending(waiting)).toBe(true);
    expect(await a.fetch({ acks: [[0, 99, "accept"]] })).toBe("");
    expect(await waiting).toBe("100-199×1");
  });

  test("partitions take turns, and share the limits of records and bytes", async () => {
    const [a] = await start([], { partitions: 3 });
    await a.fetch();
    for (let i = 0; i < 9; i++) await cluster.produce(2, { partition: i % 3, bytes: 1_000 });
    expect(await a.fetch({ maxRecords: 2 })).toBe("0-1×1");
    expect(await a.fetch({ maxBytes: 10 })).toBe("1:0-1×1");
    expect(await a.fetch({ maxBytes: 9_000 })).toBe("2:0-5×1 2-3×1");
    expect(await a.fetch({ maxRecords: 5, shareAcquireMode: 1 })).toBe("1:2-5×1 4-4×1");
  });

  test("MinBytes delays the response until enough data is available or the wait times out", async () => {
    const [a] = await start([1]);
    const waiting = a.fetch({ minBytes: 2_000, ...LONG });
    expect(await isPending(waiting)).toBe(true);
    await cluster.produce(1, { bytes: 2_000 });
    expect(await waiting).toBe("0-1×1");
    await cluster.produce(1);
    expect(await a.fetch({ minBytes: 2_000 })).toBe("2-2×1");
  });

  test("a member that waits for MinBytes keeps no record from the others, and is served when there is enough", async () => {
    const [a, b, c] = await start([1]);
    const [much, more] = [a.fetch({ minBytes: 2_000, ...LONG }), b.fetch({ minBytes: 1 << 20, ...LONG })];
    await sleep(10);
    expect(await c.fetch()).toBe("0-0×1");
    const waiting = c.fetch({ maxWaitMs: 1_000 });
    await cluster.produce(1);
    expect(await waiting).toBe("1-1×1");
    await cluster.produce(1);
    await cluster.produce(1, { bytes: 2_000 });
    expect([await isPending(much, 10), await much]).toEqual([false, "2-3×1"]);
    await cluster.produce(1);
    expect(await c.fetch({ minBytes: 2_000 })).toBe("4-4×1");
    b.disconnect();
    expect(await more).toBe("");
  });
});

describe("the log", () => {
  test("batches of several MiB are delivered whole", async () => {
    const [a] = await start([]);
    for (let i = 0; i < 4; i++) await cluster.produce(1, { bytes: 699_000 });
    expect([await a.fetch(), a.batches]).toEqual(["0-3×1", [0, 1, 2, 3]]);
  });

  test.each([
    ["earliest", "0-2×1"],
    ["by_duration:PT1M", "1-2×1"],
    ["by_duration:PT1S", "2-2×1"],
    ["latest", "2-2×1"],
  ])("share.auto.offset.reset=%s is stored before any record is delivered", async (reset, expected) => {
    const [a] = await start([1]);
    await sleep(120_000);
    await cluster.produce(1);
    await sleep(10_000);
    cluster.coordinator.initialize(0, -1);
    cluster.configure({ "share.auto.offset.reset": reset });
    await a.fetch({ minBytes: 1 << 20, maxWaitMs: 0 });
    await sleep(10);
    expect(cluster.coordinator.states.get(0)?.startOffset).toBe(Number(expected[0]));
    await cluster.produce(1);
    expect(await a.fetch()).toBe(expected);
  });

  test("read_committed waits for open transactions and skips aborted records; markers are gaps to acknowledge", async () => {
    const [a] = await start([]);
    const { hand, topicId } = cluster;
    cluster.configure({ "share.isolation.level": "read_committed" });
    await send(hand, 1, topicId, { sequence: 0, values: ["x", "y"] });
    await cluster.produce(1);
    expect(await a.fetch()).toBe("");
    await end(hand, 1, topicId, false);
    await send(hand, 1, topicId, { sequence: 2 });
    await end(hand, 1, topicId, true);
    expect([await a.fetch({ maxRecords: 1 }), a.batches]).toEqual(["2-2×1", [2]]);
    expect([await a.fetch(), a.batches]).toEqual(["3-5×1", [3, 4, 5]]);
  });

  test("a gap of a billion offsets is passed in one step, and never delivered", async () => {
    const [a] = await start([1]);
    const { log, epoch } = cluster.hand.broker(1).manager.replica(cluster.topicId, 0) ?? expect.unreachable();
    const empty = buildBatch([], { lastOffsetDelta: 999_999_998 });
    log.appendAsLeader(empty, { epoch: epoch as typeof log.lastEpoch, nowMs: 0, origin: "coordinator" });
    await cluster.produce(2);
    expect(await a.fetch()).toBe("0-0×1");
    expect(await a.fetch({ acks: [[0, 0, "accept"]] })).toBe("1000000000-1000000001×1");
  });

  test("the share-partition start offset follows the log start offset past acquired records", async () => {
    const [a] = await start([5, 5]);
    await a.fetch({ maxRecords: 1 });
    await cluster.hand.broker(1).manager.replica(cluster.topicId, 0)?.log.raiseStart(offset(7));
    expect(await a.fetch({ acks: [[0, 4, "release"]] })).toBe("7-9×1");
    expect(cluster.coordinator.states.get(0)?.startOffset).toBe(7);
  });
});

describe("the stored state", () => {
  test("one state write precedes both delivery and the acknowledgement response, and the lock starts after it", async () => {
    const [a] = await start([2, 2]);
    await a.fetch({ maxRecords: 1 });
    const go = cluster.coordinator.hold();
    const fetching = a.fetch({ acks: [[1, 1, "accept"]] });
    expect(await isPending(fetching, 8_000)).toBe(true);
    go();
    expect(await fetching).toBe("2-3×1");
    expect(cluster.coordinator.writes.slice(1)).toMatchObject([
      {
        deliveryCompleteCount: 1,
        stateBatches: [
          { firstOffset: 1, lastOffset: 1, deliveryState: 2, deliveryCount: 1 },
          { firstOffset: 2, lastOffset: 3, deliveryState: 0, deliveryCount: 1 },
        ],
      },
    ]);
    expect(cluster.share().inspect().partitions[0]?.ranges.at(-1)?.lockLeftMs).toBeCloseTo(LOCK_MS, -1);
  });

  test("a repeated acknowledgement waits for the write of the first", async () => {
    const [a] = await start([2]);
    await a.fetch();
    const go = cluster.coordinator.hold();
    const first = a.acknowledge([[0, 1, "accept"]]);
    await sleep(10);
    const second = a.acknowledge([[0, 1, "accept"]]);
    expect(await isPending(second)).toBe(true);
    go();
    expect(await Promise.all([first, second])).toEqual(["NONE", "NONE"]);
  });

  test.each(["lost", "unanswered"] as const)(
    "after a write that is %s no record is delivered, and the write is retried",
    async (fault) => {
      const [a] = await start([2, 2]);
      await a.fetch({ maxRecords: 1 });
      cluster.coordinator.fault = fault;
      expect(await a.fetch({ acks: [[0, 1, "accept"]] })).toBe("acks=COORDINATOR_NOT_AVAILABLE");
      cluster.coordinator.fault = null;
      expect(await a.fetch()).toBe("2-3×1");
      expect(cluster.coordinator.states.get(0)?.startOffset).toBe(2);
    },
  );

  test("a partition whose state cannot be written does not block the others, and is served as soon as it can", async () => {
    const [a] = await start([2], { partitions: 2 });
    cluster.coordinator.fault = "lost";
    expect(await a.fetch()).toBe("");
    await cluster.produce(1, { partition: 1 });
    expect(await a.fetch({ maxRecords: 1 })).toBe("1:0-0×1");
    const waiting = a.fetch(LONG);
    expect(await isPending(waiting, 5_000)).toBe(true);
    cluster.coordinator.fault = null;
    expect([await isPending(waiting, 150), await waiting]).toEqual([false, "0-1×1"]);
  });

  test("the delivery count does not rise if the member leaves before the records are sent", async () => {
    const [a, b] = await start([2]);
    const go = cluster.coordinator.hold();
    const fetching = a.fetch();
    await sleep(10);
    a.disconnect();
    go();
    expect(await fetching).toBe("");
    await sleep(60_000);
    expect(await b.fetch()).toBe("0-1×1");
  });

  test("altered offsets are seen by a new session immediately, and by an old one within seconds", async () => {
    const [a, b] = await start([2]);
    await a.fetch();
    await a.acknowledge([[0, 1, "accept"]]);
    cluster.coordinator.initialize(0, 1);
    expect(await b.fetch()).toBe("1-1×1");
    cluster.coordinator.initialize(0, 0);
    await sleep(5_100);
    expect(await a.fetch()).toBe("0-1×1");
  });

  test("the first fetch after the group was empty has the altered offsets", async () => {
    const [a, b] = await start([2, 2]);
    await a.fetch();
    a.disconnect();
    cluster.coordinator.initialize(0, 3);
    expect(await b.fetch()).toBe("3-3×1");
  });

  test("a leader with the state of a deleted group delivers nothing", async () => {
    const [a] = await start([2, 2]);
    await a.fetch({ maxRecords: 1 });
    cluster.coordinator.states.clear();
    expect([await a.fetch(), await a.fetch()]).toEqual(["", "UNKNOWN_SERVER_ERROR"]);
    expect(cluster.share().inspect().partitions).toEqual([]);
  });

  test("a partition leaves memory when its group has no session, or is idle and holds nothing", async () => {
    const [a, b] = await start([2]);
    await a.fetch();
    a.disconnect();
    await sleep(30_000);
    expect(cluster.share().inspect()).toEqual({ partitions: [], sessions: 0, waitingFetches: 0 });
    expect(await b.fetch()).toBe("0-1×2");
    await sleep(IDLE_MS - 1_000);
    expect(cluster.share().inspect().partitions).toHaveLength(1);
    await sleep(60_000);
    expect(cluster.share().inspect().partitions).toEqual([]);
    expect(await b.fetch()).toBe("0-1×3");
  });
});

describe("leaders", () => {
  test("a waiting member immediately learns the new leader, which knows the delivery counts", async () => {
    const [a] = await start([3], { brokers: [1, 2] });
    await a.fetch();
    await a.acknowledge([[1, 1, "accept"]]);
    const waiting = a.fetch(LONG);
    await cluster.moveLeader(2);
    expect(await waiting).toBe("NOT_LEADER_OR_FOLLOWER");
    expect(a.response?.responses[0]?.partitions[0]?.currentLeader).toEqual({ leaderId: 2, leaderEpoch: 1 });
    expect(a.response?.nodeEndpoints).toMatchObject([{ nodeId: 2, host: "n2" }]);
    expect(await a.acknowledge([[0, 0, "accept"]])).toBe("NOT_LEADER_OR_FOLLOWER");
    expect(await cluster.member("a", 2).fetch()).toBe("0-0×2 2-2×2");
  });

  test("no record is delivered beyond its limit, however often the leader moves", async () => {
    await start([1], { brokers: [1, 2] });
    const got: string[] = [];
    for (let i = 0; i < 7; i++) {
      got.push(await cluster.member("a", 1 + (i % 2)).fetch());
      await cluster.moveLeader(2 - (i % 2));
    }
    expect(got).toEqual(["0-0×1", "0-0×2", "0-0×3", "0-0×4", "0-0×5", "", ""]);
    expect(cluster.coordinator.states.get(0)?.startOffset).toBe(1);
  });

  test("a leader that does not know that it is deposed delivers and accepts nothing", async () => {
    const [a] = await start([1, 1], { brokers: [1, 2] });
    await a.fetch({ maxRecords: 1 });
    cluster.hand.broker(1).coordination.hears = false;
    await cluster.moveLeader(2);
    await cluster.member("b", 2).fetch();
    expect(await a.fetch({ acks: [[0, 0, "accept"]] })).toBe("NOT_LEADER_OR_FOLLOWER acks=NOT_LEADER_OR_FOLLOWER");
  });

  test("locks survive a new epoch of the same leader", async () => {
    const [a] = await start([2]);
    await a.fetch();
    await cluster.moveLeader(1);
    expect(await a.acknowledge([[0, 1, "accept"]])).toBe("NONE");
    expect(cluster.coordinator.writes.at(-1)).toMatchObject({ leaderEpoch: 1, startOffset: 2 });
  });

  test("a deleted topic ends the wait, and leaves nothing in memory", async () => {
    const [a] = await start([1]);
    await a.fetch();
    const waiting = a.fetch(LONG);
    cluster.hand.write([{ kind: "topic-deleted", topicId: cluster.topicId }]);
    expect(await isPending(waiting)).toBe(false);
    expect(await a.fetch(LONG)).toBe("UNKNOWN_TOPIC_ID");
    expect(cluster.share().inspect().partitions).toEqual([]);
  });

  test("a dead letter is sent once archiving is stored, and again by the next leader", async () => {
    const [a] = await start([2], { brokers: [1, 2] });
    cluster.configure({ "errors.deadletterqueue.topic.name": "dlq.t" });
    await a.fetch();
    const go = cluster.coordinator.hold();
    const rejecting = a.acknowledge([[0, 0, "reject", "no such user"]]);
    await sleep(100);
    expect(cluster.letters).toEqual([]);
    go();
    await rejecting;
    await cluster.moveLeader(2);
    expect(await cluster.member("a", 2).fetch()).toBe("1-1×2");
    const letter = { firstOffset: 0, lastOffset: 0, deliveryCount: 1, cause: "rejected" };
    expect(cluster.letters).toMatchObject([
      { broker: 1, records: [{ ...letter, reason: "no such user" }] },
      { broker: 2, records: [{ ...letter, reason: null }] },
    ]);
    expect(cluster.coordinator.states.get(0)?.startOffset).toBe(0);
    cluster.letters[1]?.written();
    await sleep(10);
    expect(cluster.coordinator.states.get(0)?.startOffset).toBe(1);
  });
});
