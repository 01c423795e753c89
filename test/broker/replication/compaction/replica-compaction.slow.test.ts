/** When brokers compact which logs, and when they may remove tombstones. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { CompactionBacklog } from "../../../../src/broker/log/compact/log-compaction.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { chooseLog } from "../../../../src/broker/replication/compaction/choose-log.js";
import { IoRate } from "../../../../src/broker/replication/compaction/io-rate.js";
import { HandCluster } from "../brokers.js";

const dirt = (some: Partial<CompactionBacklog>): CompactionBacklog => ({
  ...{ cleanBytes: 0, dirtyBytes: 0, heldBytes: 0, heldBy: "active", forgets: false, overdueMs: 0 },
  ...some,
});

describe("the next log to compact", () => {
  const named = (name: string, some: Partial<CompactionBacklog>, minRatio = 0.5) => ({
    name,
    dirt: dirt(some),
    minRatio,
  });

  test("is the dirtiest log above the minimum dirty ratio", () => {
    const logs = [
      named("clean", { cleanBytes: 100 }),
      named("half", { cleanBytes: 50, dirtyBytes: 50 }),
      named("dirty", { cleanBytes: 40, dirtyBytes: 60 }),
      named("dirtier", { cleanBytes: 10, dirtyBytes: 60 }),
      named("strict", { cleanBytes: 1, dirtyBytes: 99 }, 1),
    ];
    expect(chooseLog(logs)?.name).toBe("dirtier");
    expect(chooseLog(logs.slice(0, 2))).toBeNull();
    expect(chooseLog([])).toBeNull();
  });

  test("is a log that has exceeded max.compaction.lag.ms, regardless of its dirty ratio", () => {
    const late = named("late", { cleanBytes: 1000, dirtyBytes: 1, overdueMs: 5 });
    const later = named("later", { cleanBytes: 1000, dirtyBytes: 1, overdueMs: 50 });
    expect(chooseLog([named("dirty", { dirtyBytes: 9 }), late, later])?.name).toBe("later");
    expect(chooseLog([named("nothing", { cleanBytes: 9, overdueMs: 9 })])).toBeNull();
  });
});

test("compaction I/O obeys the throttle over any interval", () => {
  const rate = new IoRate();
  let nowMs = 1000;
  for (let i = 0; i < 500; i++) nowMs += rate.waitMs(1000, 100_000, nowMs) + (i % 7);
  expect(nowMs).toBeGreaterThan(1000 + 4900 - 200);
  expect(nowMs).toBeLessThan(1000 + 5000 + 100);
  expect(rate.waitMs(1e9, 1.7976931348623157e308, nowMs)).toBe(0);
});

describe("brokers", () => {
  let cluster: HandCluster;
  beforeEach(async () => {
    cluster = await HandCluster.make([1, 2]);
    cluster.settings.set("log.cleaner.backoff.ms", 50);
  });
  afterEach(() => cluster.end());

  const compactedTopic = (settings: { readonly [name: string]: string } = {}) =>
    cluster.topic("t", {
      replicas: [1, 2],
      settings: {
        ...{ "cleanup.policy": "compact", "internal.segment.bytes": "1000", "file.delete.delay.ms": "100" },
        ...settings,
      },
    });

  async function put(topicId: Uuid, key: string, value: string | null, timestamp = cluster.wallMs(1)): Promise<void> {
    const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value.padEnd(60)) };
    const records = buildBatch([{ ...record, timestamp }]);
    const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
    const [outcome] = await cluster.broker(1).manager.produce([{ ref: { topicId, partition: 0 }, records }], options)
      .done;
    expect(outcome?.error).toBe("NONE");
  }

  const held = (broker: number) => [...cluster.broker(broker).manager.held][0];
  const bytes = (broker: number) => held(broker)?.log.bytes ?? 0;

  test("compact their copies once the cluster's feature level allows it, and no sooner", async () => {
    const topicId = compactedTopic();
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 120; i++) await put(topicId, `k${i % 3}`, `${i}`);
    const before = bytes(1);
    await cluster.sim.sleep(2_000);
    expect(bytes(1)).toBe(before);
    cluster.write([{ kind: "feature-level", level: 2 }]);
    await cluster.until(() => bytes(1) < before / 4 && bytes(2) < before / 4, "both are small");
    expect(cluster.state(1).end).toBe(120);
    const values = await cluster.consume(1, topicId);
    expect(values.slice(-3).map((one) => one.trim())).toEqual(["117", "118", "119"]);
    const { compaction } = cluster.broker(1).manager;
    await cluster.until(() => compaction.last !== null, "the pass has ended");
    expect(compaction.last).toMatchObject({ topic: "t", ended: null, keys: 3 });
    expect([...compaction.states()]).toMatchObject([{ topic: "t", partition: 0, heldBy: "active", failed: null }]);
  });

  test("remove an expired tombstone, but never while a replica is offline", async () => {
    cluster.write([{ kind: "feature-level", level: 2 }]);
    const topicId = compactedTopic({ "delete.retention.ms": "200" });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    const fill = async (from: number) => {
      for (let i = from; i < from + 60; i++) await put(topicId, `k${i % 3}`, `${i}`);
    };
    await put(topicId, "gone", "soon");
    await fill(0);
    cluster.kill(2);
    cluster.fence(2);
    await put(topicId, "gone", null);
    for (let round = 0; round < 5; round++) {
      await fill(100 * round);
      await cluster.sim.sleep(1_000);
    }
    const keysAt = async () => {
      const log = held(1)?.log;
      if (log === undefined) throw new Error("no log");
      return (await cluster.consume(1, topicId)).filter((value) => value.trim() === "").length;
    };
    expect(await keysAt()).toBe(1); // the tombstone remains, because broker 2 still has the value
    await cluster.start(2);
    await cluster.until(() => cluster.partition(topicId).isr.length === 2, "it is back");
    for (let round = 5; round < 10; round++) {
      await fill(100 * round);
      await cluster.sim.sleep(1_000);
    }
    expect(await keysAt()).toBe(0);
    expect((held(2)?.log.end ?? -1) === held(1)?.log.end).toBe(true);
    expect(cluster.broker(2).coordination.lost, "an outage is no reason to fetch the log again").toEqual([]);
  });

  test("replace an old copy of a log that has missed a tombstone, even after the leader has restarted", async () => {
    cluster.write([{ kind: "feature-level", level: 2 }]);
    cluster.settings.set("replica.fetch.max.bytes", 200); // the new copy takes several fetches
    const topicId = compactedTopic({ "delete.retention.ms": "200" });
    const isInSync = () => cluster.partition(topicId).isr.length === 2;
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    await put(topicId, "gone", "deleted");
    const { disk } = cluster.broker(2).machine;
    const copy = disk.image();
    for (let i = 0; i < 20; i++) await put(topicId, `early${i}`, "kept");
    await put(topicId, "gone", null);
    for (let i = 0; i < 60; i++) await put(topicId, `k${i % 3}`, `${i}`);
    await cluster.until(() => held(1)?.log.compaction.purgedTo === 22, "the tombstone is removed");

    for (const id of [2, 1]) {
      cluster.kill(id);
      cluster.fence(id);
    }
    disk.restoreCopy(copy, null);
    await cluster.start(1);
    cluster.elect(topicId, 1);
    await cluster.until(() => cluster.state(1).role === "leader", "leads again");
    const { coordination } = await cluster.start(2);
    await cluster.until(() => coordination.lost.length > 0 || isInSync(), "the old copy has fetched");
    cluster.fence(2);
    cluster.registerAgain(2);
    await cluster.until(isInSync, "it is in sync again");
    cluster.elect(topicId, 2);
    await cluster.until(() => cluster.state(2).role === "leader" && cluster.state(2).highWatermark === 82, "leads");
    const values = (await cluster.consume(2, topicId)).map((one) => one.trim());
    expect(values).not.toContain("deleted");
    expect(values.filter((one) => one === "kept")).toHaveLength(20);
    expect(coordination.lost).toHaveLength(1);
    expect(held(2)?.log.compaction.purgedTo, "the new leader recognizes old copies too").toBe(22);
  });

  test("remove the tombstones of an idle log", async () => {
    cluster.write([{ kind: "feature-level", level: 2 }]);
    const topicId = compactedTopic({ "delete.retention.ms": "5000" });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    await put(topicId, "gone", "soon");
    await put(topicId, "gone", null);
    for (let i = 0; i < 60; i++) await put(topicId, `k${i % 3}`, `${i}`);
    const tombstones = async () => (await cluster.consume(1, topicId)).filter((value) => value === "").length;
    await cluster.sim.sleep(2_000);
    expect(await tombstones()).toBe(1);
    await cluster.sim.sleep(6_000);
    expect(await tombstones()).toBe(0);
    const { last } = cluster.broker(1).manager.compaction;
    await cluster.sim.sleep(60_000);
    expect(cluster.broker(1).manager.compaction.last).toBe(last); // no further compaction pass runs
  });

  test("keep the age of a compacted segment without timestamps across a restart", async () => {
    const topicId = compactedTopic();
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 10; i++) await put(topicId, "k", `${i}`, -1);
    const writtenMs = cluster.wallMs(2);
    await cluster.sim.sleep(2_000);
    cluster.write([{ kind: "feature-level", level: 2 }]);
    await cluster.until(() => cluster.broker(2).manager.compaction.last !== null, "compacted");
    cluster.kill(2);
    cluster.fence(2);
    await cluster.start(2);
    await cluster.until(() => held(2) !== undefined, "the log is open");
    expect(held(2)?.log.segments[0]?.lastAppendMs).toBeLessThanOrEqual(writtenMs);
  });

  test("report a corrupt batch on a follower, and refetch the log once that replica is not needed", async () => {
    cluster.write([{ kind: "feature-level", level: 2 }]);
    cluster.settings.set("log.cleaner.enable", 0);
    const topicId = compactedTopic();
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 60; i++) await put(topicId, `k${i % 3}`, `${i}`);
    await cluster.until(() => cluster.state(2).durableEnd === 60, "both have all");
    const { coordination, world } = cluster.broker(2);
    // Until the leader has compacted its log, it could repair the batch in place.
    const { repairs } = cluster.broker(1).manager;
    const serve = repairs.serve.bind(repairs);
    vi.spyOn(repairs, "serve").mockImplementation((query) =>
      (held(1)?.log.compactedTo ?? 0) > 0 ? serve(query) : Promise.resolve(null),
    );
    for (const times of [1, 2]) {
      const file = world.disk.open(`data/t-0/${"0".repeat(20)}.log`);
      file.writeAt(100, [Buffer.from("damage")]);
      file.close();
      cluster.settings.set("log.cleaner.enable", 1);
      if (times > 1) await cluster.sim.sleep(600_000); // the backoff after a failed compaction pass
      await cluster.until(() => coordination.lost.length === times, "the controller is told");
      expect(held(2)?.corruptFrom).not.toBeNull();
      await cluster.sim.sleep(2_000);
      expect(held(2)?.log.end, "nothing goes while somebody may count on it").toBe(60);
      cluster.fence(2); // simulates the controller, which fences the broker and then lets it register again
      cluster.registerAgain(2);
      await cluster.until(() => cluster.partition(topicId).isr.length === 2, "it is in sync again");
      expect(held(2)?.corruptFrom).toBeNull();
    }
    expect(coordination.lost[0]).toEqual({ topicId, partition: 0 });
    cluster.elect(topicId, 2);
    await cluster.until(() => cluster.state(2).role === "leader", "leads");
    expect((await cluster.consume(2, topicId)).slice(-3).map((one) => one.trim())).toEqual(["57", "58", "59"]);
  });

  test("abort a compaction pass immediately on shutdown", async () => {
    cluster.write([{ kind: "feature-level", level: 2 }]);
    cluster.settings.set("log.cleaner.io.max.bytes.per.second", 10);
    const topicId = compactedTopic();
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    for (let i = 0; i < 60; i++) await put(topicId, `k${i % 3}`, `${i}`);
    await cluster.sim.sleep(1_000);
    const sinceMs = cluster.wallMs(1);
    await cluster.broker(1).manager.close();
    expect(cluster.wallMs(1) - sinceMs).toBeLessThan(1_000);
  });
});
