/** Restores into empty and running clusters. */
import { CompressionTypes } from "kafkajs";
import { expect, test } from "vitest";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { withClient } from "../../broker/server/client.js";
import { readManifest } from "../../../src/tools/backup/catalog.js";
import { moment, longDuration } from "../../../src/cli/option-value-parsers.js";
import { client, cluster, consumerOf, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, expectEqual } from "../copy/stage.js";
import { altered, backedUp, commitAt, emptyCluster, offsetsIn, restored, stage } from "./stage.js";

test("a topic keeps its three replicas if one of three brokers is down during the restore", async () => {
  const { source, store } = await stage({ nodes: 3, topics: { orders: { partitions: 1 } } });
  await backedUp(source, store);
  const target = await emptyCluster({ nodes: 3 });
  await target.broker(3).stop();
  await restored(target, store);
  expect((await target.partitions("orders"))[0]?.replicas).toHaveLength(3);
});

test("an empty cluster with fewer brokers gets the same records, offsets, settings and groups", async () => {
  const config = { "segment.ms": 60_000, "max.message.bytes": 5_000_000 };
  const { source, store, producer } = await stage({ nodes: 3, topics: { orders: { partitions: 3, config } } });
  const messages = [0, 0, 1].map((partition) => ({ partition, key: "k", value: null, headers: { by: "till" } }));
  await producer.send({ topic: "orders", compression: CompressionTypes.GZIP, messages });
  await commitAt(source, "billing", 1);
  await commitAt(source, "ahead", 100);
  await backedUp(source, store);

  const target = await emptyCluster();
  expect((await restored(target, store, { dryRun: true })).text).toContain("nothing was changed");
  expect(await target.topics()).toEqual([]);
  const { text } = await restored(target, store);
  expect(text).toContain("orders: only 1 replica");
  expect(await expectEqual({ source, target })).toHaveLength(3);
  expect(await target.settings("orders")).toMatchObject({ "segment.ms": "60000", "retention.ms": "604800000" });
  expect(await offsetsIn(target)).toEqual({ "billing orders-0": 1, "ahead orders-0": 2 });
});

test("transactions that run during backups are restored atomically with their offsets, for any time", async () => {
  const settings = { "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2 };
  const { source, store, send } = await stage({ nodes: 3, settings, topics: { orders: {}, out: { partitions: 3 } } });
  await send(Array.from({ length: 200 }, String));
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  const times: number[] = [];
  let isStopped = false;
  const working = (async () => {
    for (let i = 0; !isStopped && i < 150; i++) {
      const transaction = await producer.transaction();
      const isAborted = i % 4 === 3;
      const value = isAborted ? "aborted" : String(times.length);
      await transaction.send({ topic: "out", messages: [0, 1, 2].map((partition) => ({ partition, value })) });
      const topics = [{ topic: "orders", partitions: [{ partition: 0, offset: String(times.length + 1) }] }];
      await transaction.sendOffsets({ consumerGroupId: "billing", topics });
      await (isAborted ? transaction.abort() : transaction.commit());
      if (!isAborted) times.push(Date.now());
    }
  })();
  await until(() => expect(times.length).toBeGreaterThan(3));
  // lets transactions commit between the reads of the group offsets and the end offsets
  const slow = source.fail({ api: "OffsetFetch", delay: 700 });
  const ids: string[] = [];
  for (let i = 0; i < 2; i++) ids.push((await backedUp(source, store, { chunkBytes: 4_000 })).data.id);
  slow.clear();
  isStopped = true;
  await working;

  const { logs } = await readManifest(store, ids[0] ?? "");
  const commitTimes = logs
    .map(({ chunks }) => chunks.find((one) => one.firstCommitMs !== null)?.firstCommitMs ?? [])
    .flat();
  // three data partitions and the offsets partition
  expect(commitTimes).toEqual(Array.from({ length: 4 }, () => commitTimes[0]));

  const choices = [...ids.map((backup) => ({ backup })), { untilMs: (times[2] ?? 0) - 1 }];
  for (const choice of choices) {
    const target = await emptyCluster();
    await restored(target, store, choice);
    const count = (await offsetsIn(target))["billing orders-0"] ?? 0;
    expect(count).toBeGreaterThan(0);
    for (const partition of [0, 1, 2]) {
      const records = await target.records("out", { partition, isolation: "read_uncommitted" });
      expect(records).toEqual((await source.records("out", { partition })).slice(0, count));
    }
  }
});

test("--until can end within a batch, and --as does not change the live topic or its group", async () => {
  const { source, store, producer } = await stage();
  const nowMs = Date.now();
  const messages = [-3, -2, -1].map((i) => ({ value: String(i), timestamp: String(nowMs + i * 1_000) }));
  await producer.send({ topic: "orders", compression: CompressionTypes.GZIP, messages });
  await consumerOf(client(source), { groupId: "billing" });
  await until(async () => expect(await offsetsIn(source)).toEqual({ "billing orders-0": 3 }));
  await backedUp(source, store);
  await expect(restored(source, store)).rejects.toThrow("conflicting records or partitions in orders");
  await expect(restored(source, store, { replace: true })).rejects.toThrow("consumers are running in billing");
  await expect(restored(source, store, { topics: ["ordres"] })).rejects.toThrow("did you mean orders?");

  await expect(restored(source, store, { topics: ["orders"], as: "__consumer_offsets" })).rejects.toThrow("internal");
  await restored(source, store, { topics: ["orders"], as: "yesterday", untilMs: nowMs - 2_000 });
  expect(await valuesOf(source, "yesterday")).toEqual(["-3", "-2"]);
  expect(await bounds(source, "yesterday")).toEqual([{ start: 0, end: 2 }]);
  expect(await offsetsIn(source)).toEqual({ "billing orders-0": 3 });
  await restored(source, store, { replace: true, without: ["groups"], topics: ["orders"], untilMs: nowMs - 3_000 });
  expect(await valuesOf(source)).toEqual(["-3"]);
});

test("an interrupted restore resumes, and rewinds no group's offsets", async () => {
  const { source, store, send } = await stage();
  for (const value of "abcd") await send([value]);
  await commitAt(source, "billing", 1);
  await backedUp(source, store, { chunkBytes: 1 });
  const target = await cluster(); // the topic exists here, but is empty
  const failing = altered(store, {
    get: (key) =>
      key.includes("02.") && key.startsWith("data/orders") ? Promise.reject(new Error("cut")) : store.get(key),
  });
  await expect(restored(target, failing)).rejects.toThrow("cut");
  expect(await valuesOf(target)).toEqual(["a", "b"]);
  await commitAt(target, "billing", 2);
  expect((await restored(target, store)).data).toMatchObject({ records: 2, groups: [{ state: "kept" }] });
  await expectEqual({ source, target });
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
});

test("a retention that an operator sets during a restore is kept", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await backedUp(source, store);
  const target = await emptyCluster();
  const configs = [["retention.ms", "9000000000"]] as const;
  const altering = altered(store, {
    get: async (key) => {
      if (key.startsWith("data/orders"))
        await withClient(target, (one) => incrementalAlterConfigs(one, [{ type: "topic", name: "orders", configs }]));
      return store.get(key);
    },
  });
  await restored(target, altering);
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "9000000000" });
}, 40_000);

test("a backup and a restore survive a leader change", async () => {
  const { source, store, send } = await stage({ nodes: 3 });
  for (let i = 0; i < 8; i++) await send([String(i).repeat(900_000)]); // more data than one fetch returns
  const target = await emptyCluster({ nodes: 3 });
  const moves = [() => source.moveLeader("orders", 0)];
  const moving = altered(store, {
    put: async (key, bytes) => {
      if (key.startsWith("data/")) await moves.shift()?.();
      return store.put(key, bytes);
    },
    get: async (key) => {
      if (key.includes("01.") && key.startsWith("data/")) await target.moveLeader("orders", 0);
      return store.get(key);
    },
  });
  await backedUp(source, moving, { chunkBytes: 1 });
  expect((await restored(target, moving)).data).toMatchObject({ complete: true, records: 8 });
  expect(await expectEqual({ source, target })).toHaveLength(8);
});

test("retention does not delete newly restored records, unless that is requested", async () => {
  const { source, store, producer } = await stage({ topics: { orders: { config: { "retention.ms": 86_400_000 } } } });
  await producer.send({ topic: "orders", messages: [{ value: "old", timestamp: String(Date.now() - 864_000_000) }] });
  await backedUp(source, store);
  const target = await emptyCluster();
  expect((await restored(target, store)).text).toMatch(
    /10 d old, so its retention.ms is raised .*retention.ms=86400000/,
  );
  const same = await restored(target, store, { topics: ["orders"], as: "same", sameRetention: true });
  expect(same.text).toContain("will delete some");
  await target.advance("1h");
  expect([await valuesOf(target), await valuesOf(target, "same")]).toEqual([["old"], []]);
});

test("times are parsed in the formats that people type", () => {
  expect(moment("2026-12-22 10:00+01:00")).toEqual({ sinceMs: Date.UTC(2026, 11, 22, 9), isLocal: false });
  expect(moment("2026-12-22T10:00")).toMatchObject({ isLocal: true });
  expect([moment("-2h"), moment("1798761599")]).toMatchObject([{ agoMs: 7_200_000 }, { sinceMs: 1_798_761_599_000 }]);
  for (const text of ["latest", "12", "2026-02-30"]) expect(() => moment(text)).toThrow("must be a time");
  expect(longDuration("90d")).toBe(90 * 86_400_000);
  expect(() => longDuration("30")).toThrow("such as");
});
