/** Transactions in a replicated partition: what read_committed consumers see across markers, failovers and restarts. */
import { afterEach, expect, test } from "vitest";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { TransactionEnd } from "../../../src/broker/log/partition-log.js";
import { HandCluster } from "./brokers.js";
import { end, PRODUCER, readCommitted, send } from "./transactional-clients.js";

let cluster: HandCluster;
afterEach(() => cluster.end());

async function replicated(...replicas: readonly number[]): Promise<Uuid> {
  cluster = await HandCluster.make(replicas);
  const id = cluster.topic("t", { replicas });
  await cluster.until(() => replicas.every((on) => cluster.state(on).role !== "offline"), "opens");
  return id;
}

const values = async (id: Uuid, on = 1) => (await readCommitted(cluster, on, id)).values;

async function sends(id: Uuid, sequence: number, value: string, more: { epoch?: number; producerId?: bigint } = {}) {
  expect((await send(cluster, 1, id, { sequence, values: [value], ...more })).error).toBe("NONE");
}

test("a read_committed consumer sees committed transactions, skips aborted transactions, and waits for open ones", async () => {
  const id = await replicated(1, 2);
  await sends(id, 0, "committed");
  await sends(id, 0, "aborted", { producerId: 8n });
  await sends(id, 0, "open", { producerId: 9n });
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: [], highWatermark: 3, lastStable: 0 });
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: ["committed"], lastStable: 1, aborted: [] });
  expect(await end(cluster, 1, id, false, { producerId: 8n })).toBe("NONE");
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: ["committed"], lastStable: 2 });
  expect(await end(cluster, 1, id, true, { producerId: 9n })).toBe("NONE");
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: ["committed", "open"], lastStable: 6 });
  expect(await cluster.consume(1, id)).toContain("aborted"); // a read_uncommitted consumer sees every record
});

test("the list of aborted transactions covers the fetched range, and nothing else", async () => {
  const id = await replicated(1);
  for (let i = 0; i < 3; i++) {
    await sends(id, i, `aborted ${i}`); // at offset 2i, followed by its marker
    expect(await end(cluster, 1, id, false)).toBe("NONE");
  }
  const firsts = async (from: number, partitionMaxBytes?: number) =>
    (
      await readCommitted(cluster, 1, id, { from, ...(partitionMaxBytes === undefined ? {} : { partitionMaxBytes }) })
    ).aborted?.map(({ firstOffset }) => firstOffset);
  expect(await firsts(0)).toEqual([0, 2, 4]);
  expect(await firsts(0, 1)).toEqual([0]); // one batch
  expect(await firsts(1, 1)).toEqual([0]); // only the first marker
  expect(await firsts(2)).toEqual([2, 4]);
  expect(await firsts(6)).toEqual([]); // nothing to read
});

test("a consumer gets the committed records from any offset and with any response size", async () => {
  const id = await replicated(1);
  const committed = new Map<number, string>();
  const sequences = [0, 0, 0];
  const open = new Map<number, Map<number, string>>();
  for (let i = 0; i < 40; i++) {
    const who = (i * 7) % 3;
    const producerId = BigInt(who);
    if (i % 4 < 3) {
      const { baseOffset } = await send(cluster, 1, id, {
        producerId,
        sequence: sequences[who] ?? 0,
        values: [`${i}`],
      });
      sequences[who] = (sequences[who] ?? 0) + 1;
      open.set(who, (open.get(who) ?? new Map<number, string>()).set(baseOffset, `${i}`));
    } else {
      const commit = i % 8 === 3;
      expect(await end(cluster, 1, id, commit, { producerId })).toBe("NONE");
      if (commit) for (const [at, value] of open.get(who) ?? []) committed.set(at, value);
      open.delete(who);
    }
  }
  for (const who of open.keys()) expect(await end(cluster, 1, id, false, { producerId: BigInt(who) })).toBe("NONE");
  expect(committed.size).toBeGreaterThan(5);
  const logEnd = cluster.state(1).end;
  for (let from = 0; from < logEnd; from++) {
    for (const partitionMaxBytes of [1, 300, 1 << 20]) {
      const { values, bytes } = await readCommitted(cluster, 1, id, { from, partitionMaxBytes });
      const expected = [...committed].filter(([at]) => at >= from).sort(([a], [b]) => a - b);
      expect(bytes).toBeGreaterThan(0);
      expect(values).toEqual(expected.slice(0, values.length).map(([, value]) => value));
      if (partitionMaxBytes > 300) expect(values).toHaveLength(expected.length);
    }
  }
});

test("a marker wakes a waiting consumer", async () => {
  const id = await replicated(1, 2);
  await sends(id, 0, "a");
  const waiting = readCommitted(cluster, 1, id, { maxWaitMs: 50_000 });
  const beganMs = cluster.broker(1).world.clock.nowMs();
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  expect((await waiting).values).toEqual(["a"]);
  expect(cluster.broker(1).world.clock.nowMs() - beganMs).toBeLessThan(10_000);
});

test.each([true, false])(
  "if the leader dies between data and marker, the new leader completes the transaction, committed: %s",
  async (commit) => {
    const id = await replicated(1, 2, 3);
    await sends(id, 0, "a");
    cluster.kill(1);
    cluster.fence(1);
    await cluster.until(() => cluster.state(2).role === "leader" && cluster.state(2).highWatermark === 1, "leads");
    expect(await readCommitted(cluster, 2, id)).toMatchObject({ values: [], lastStable: 0 });
    // The transaction is open on the new leader too, so it needs no further verification.
    cluster.verify = () => Promise.resolve("COORDINATOR_NOT_AVAILABLE");
    expect((await send(cluster, 2, id, { sequence: 1, values: ["b"] })).error).toBe("NONE");
    expect(await end(cluster, 2, id, commit)).toBe("NONE");
    expect(await values(id, 2)).toEqual(commit ? ["a", "b"] : []);
  },
);

test("after a failover the new leader gives the same aborted transactions as the old", async () => {
  const id = await replicated(1, 2);
  for (const [i, commit] of [false, true, false].entries()) {
    await sends(id, i, `${i}`);
    expect(await end(cluster, 1, id, commit)).toBe("NONE");
  }
  const before = await readCommitted(cluster, 1, id);
  expect(before.values).toEqual(["1"]);
  cluster.kill(1);
  cluster.fence(1);
  await cluster.until(() => cluster.state(2).role === "leader" && cluster.state(2).highWatermark === 6, "leads");
  const { values, aborted, lastStable } = await readCommitted(cluster, 2, id);
  expect({ values, aborted, lastStable }).toEqual({
    values: before.values,
    aborted: before.aborted,
    lastStable: before.lastStable,
  });
});

test("an uncommitted marker is invisible to consumers, even on a restarted follower that becomes leader", async () => {
  const id = await replicated(1, 2, 3);
  await sends(id, 0, "a");
  cluster.kill(3); // broker 3 stays in the ISR
  void end(cluster, 1, id, true);
  await cluster.until(() => cluster.state(2).durableEnd === 2, "has the marker");
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: [], highWatermark: 1, lastStable: 0 });
  cluster.kill(2);
  await cluster.start(2);
  await cluster.until(
    () => cluster.partition(id).isr.length === 3 && cluster.state(2).highWatermark === 1,
    "is in sync again",
  );
  cluster.kill(1);
  cluster.fence(1);
  cluster.elect(id, 2);
  await cluster.until(() => cluster.state(2).role === "leader", "leads");
  expect(await readCommitted(cluster, 2, id)).toMatchObject({ values: [], highWatermark: 1, lastStable: 0 });
  cluster.fence(3);
  await cluster.until(() => cluster.state(2).highWatermark === 2, "is committed");
  expect(await values(id, 2)).toEqual(["a"]);
});

test("a duplicate marker changes nothing, and its producer continues", async () => {
  const id = await replicated(1, 2);
  await sends(id, 0, "a");
  for (let i = 0; i < 2; i++) expect(await end(cluster, 1, id, true)).toBe("NONE");
  await sends(id, 1, "b");
  expect(await readCommitted(cluster, 1, id)).toMatchObject({ values: ["a"], lastStable: 3 });
  expect(await end(cluster, 1, id, false)).toBe("NONE");
  expect(await values(id)).toEqual(["a"]);
});

test("a producer known only from a repeated marker continues its sequence, or starts at 0 after an epoch bump", async () => {
  const id = await replicated(1);
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  await sends(id, 14, "a");
  await sends(id, 15, "b");
  const rising = { producerId: 8n, producerEpoch: 1, epochRises: true };
  expect(await end(cluster, 1, id, true, rising)).toBe("NONE");
  const next = (sequence: number) =>
    send(cluster, 1, id, { producerId: 8n, epoch: 1, sequence }, { addsPartitions: true, knowsAbortable: true });
  expect((await next(3)).error).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect((await next(0)).error).toBe("NONE");
});

test("with epoch bumps, a late marker of the previous transaction does not end the next", async () => {
  const id = await replicated(1);
  const first: Partial<TransactionEnd> = { producerEpoch: 1, epochRises: true };
  await sends(id, 0, "a");
  expect(await end(cluster, 1, id, true, first)).toBe("NONE");
  await sends(id, 0, "b", { epoch: 1 });
  expect(await end(cluster, 1, id, false, first)).toBe("INVALID_PRODUCER_EPOCH");
  expect(await end(cluster, 1, id, true, { producerEpoch: 2, epochRises: true })).toBe("NONE");
  // a retry of the same marker
  expect(await end(cluster, 1, id, true, { producerEpoch: 2, epochRises: true })).toBe("NONE");
  expect(await values(id)).toEqual(["a", "b"]);
});

test("a fenced producer and a deposed coordinator write nothing more", async () => {
  const id = await replicated(1);
  await sends(id, 0, "old");
  // the coordinator fences the producer
  expect(await end(cluster, 1, id, false, { producerEpoch: 1, coordinatorEpoch: 5 })).toBe("NONE");
  expect((await send(cluster, 1, id, { sequence: 1 })).error).toBe("INVALID_PRODUCER_EPOCH");
  expect((await send(cluster, 1, id, { sequence: 0, transactional: false })).error).toBe("INVALID_PRODUCER_EPOCH");
  await sends(id, 0, "new", { epoch: 1 });
  expect(await end(cluster, 1, id, false, { producerEpoch: 1, coordinatorEpoch: 4 })).toBe(
    "TRANSACTION_COORDINATOR_FENCED",
  );
  expect(await end(cluster, 1, id, true, { producerEpoch: 1, coordinatorEpoch: 5 })).toBe("NONE");
  expect(await values(id)).toEqual(["new"]);
});

test("a marker that was sent to an earlier leader epoch is rejected: another leader may have written it", async () => {
  const id = await replicated(1, 2);
  const linkedMs = cluster.broker(1).world.clock.nowMs() + 1;
  await cluster.sim.sleep(10);
  const late = () =>
    cluster
      .broker(1)
      .manager.endTransaction(
        { topicId: id, partition: 0 },
        { producerId: PRODUCER, producerEpoch: 0, commit: true, coordinatorEpoch: 0, epochRises: false },
        { linkedMs },
      );
  expect(await late()).toBe("NONE");
  for (const leader of [2, 1]) {
    cluster.elect(id, leader);
    await cluster.until(() => cluster.state(leader).role === "leader", "leads");
    await cluster.sim.sleep(10);
  }
  expect(await late()).toBe("NOT_LEADER_OR_FOLLOWER");
  expect(await end(cluster, 1, id, true)).toBe("NONE");
});

test("producers are described on leaders and followers", async () => {
  const id = await replicated(1, 2);
  await sends(id, 0, "a", { epoch: 3 });
  await cluster.until(() => cluster.state(2).end === 1, "follows");
  for (const on of [1, 2]) {
    const found = cluster.broker(on).manager.describeProducers({ topic: "t", partition: 0 });
    expect(found.ok && [...found.value]).toEqual([
      {
        producerId: PRODUCER,
        producerEpoch: 3,
        lastSequence: 0,
        lastTimestampMs: 1,
        coordinatorEpoch: -1,
        openSince: 0,
      },
    ]);
  }
  expect(cluster.broker(1).manager.describeProducers({ topic: "none", partition: 0 })).toEqual({
    ok: false,
    error: "UNKNOWN_TOPIC_OR_PARTITION",
  });
});

test("ListOffsets returns the last stable offset for read_committed", async () => {
  const id = await replicated(1);
  await sends(id, 0, "a");
  await sends(id, 0, "b", { producerId: 8n });
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  const latest = async (isolation: "read-committed" | "read-uncommitted", timestamp = -1n) => {
    const asked = { timestamp, currentEpoch: -1, isolation, replicaId: -1 };
    const found = await cluster.broker(1).manager.listOffset({ topicId: id, partition: 0 }, asked);
    return found.error === "NONE" ? found.offset : found.error;
  };
  expect([await latest("read-committed"), await latest("read-uncommitted")]).toEqual([1n, 3n]);
  expect(await end(cluster, 1, id, true, { producerId: 8n })).toBe("NONE");
  expect([await latest("read-committed"), await latest("read-uncommitted")]).toEqual([4n, 4n]);
});
