/** Failures of other implementations of tiered storage, with their issue numbers. */
import { expect, test } from "vitest";
import { DELAY_MS, range, T0, TIERED, TieredStage } from "./tiered-stage.js";

const MIB = 2 ** 20;
const inTransaction = (id: bigint, sequence: number) => ({ transactional: true, producer: { id, epoch: 0, sequence } });

test("a new leader counts uploaded bytes once (KAFKA-20732)", async () => {
  const stage = await TieredStage.make({ "retention.bytes": "50000", "local.retention.bytes": "-2" });
  await stage.write(41);
  await stage.until("all is uploaded", () => stage.row.end === 40);
  stage.down(1);
  await stage.leads(2);
  await stage.sim.sleep(5_000);
  expect(await stage.read()).toEqual(range(0, 41));
  await stage.write(20);
  await stage.until("retention applies", () => stage.row.start === 12);
  expect(await stage.read(12)).toEqual(range(12, 61));
});

test("failed uploads do not count toward retention (KAFKA-17062), and their cleanup spares the live copy (redpanda#9597)", async () => {
  const stage = await TieredStage.make({ "retention.bytes": "50000" });
  const heal = stage.bucket.inject({
    lostResponseRate: 1,
    when: ({ op, key }) => op === "put" && key.endsWith(".manifest"),
  });
  await stage.write(41);
  // Only a new leader epoch abandons an upload.
  for (const count of [10, 20, 30, 40]) {
    await stage.restart();
    await stage.until("segments were uploaded again", () => stage.keys(".log").length >= count);
  }
  expect(stage.replica().log.start).toBe(0);
  heal();
  await stage.offloaded();
  await stage.until("orphans are removed", () => stage.keys().length === 2 * 10 + 2);
  expect(await stage.read()).toEqual(range(0, 41));
});

test("a restart keeps the log start offset (KAFKA-15351), and needs no bucket (automq#3177)", async () => {
  const stage = await TieredStage.make();
  await stage.write(21);
  for (const id of [1, 2, 3]) await stage.offloaded(id);
  const heal = stage.bucket.inject({ outage: "hang" });
  await stage.restart();
  await stage.write(1);
  expect(await Promise.all([-2, -4, -5, -6].map((time) => stage.offsetOf(time)))).toEqual([0, 20, 19, 20]);
  expect(stage.replica().log.inspect().epochs[0]).toEqual({ epoch: 0, start: 0 });
  heal();
  expect(await stage.read()).toEqual(range(0, 22));
});

test("a reassignment needs no bucket (KAFKA-16105), and keeps the backlog (Aiven #663) and the producers", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1]);
  const producer = { id: 5n, epoch: 0, sequence: 0 };
  await stage.write(1, { producer });
  await stage.write(20);
  await stage.until("all is uploaded", () => stage.row.end === 20);
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.moveTo(2);
  expect([await stage.offsetOf(-2), await stage.offsetOf(-4)]).toEqual([0, 0]); // unchecked records are copied
  expect(await stage.write(1, { producer })).toBe(0);
  heal();
  expect(await stage.read()).toEqual(range(0, 21));
});

test("a promoted follower reads from the bucket (KAFKA-15695)", async () => {
  const stage = await TieredStage.make();
  await stage.write(21);
  await stage.offloaded(2);
  stage.down(1);
  await stage.leads(2);
  expect((await stage.read()).slice(0, 20)).toEqual(range(0, 20));
});

test("reads cross the gaps of an earlier compaction (KAFKA-15388)", async () => {
  const compacted = { "remote.storage.enable": "false", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" };
  const stage = await TieredStage.make(compacted, [1]);
  for (const i of range(0, 41)) await stage.write(1, { key: i % 13 === 1 ? `unique-${i}` : "same" });
  await stage.until("the log is compacted", () => stage.replica().log.bytes < 6_000);
  const values = await stage.read();
  await stage.alter({ ...TIERED, "cleanup.policy": "delete" });
  await stage.offloaded();
  for (const from of range(0, 41)) expect(await stage.read(from)).toEqual(values.filter((value) => value >= from));
});

test("aborted records stay hidden across tiers (redpanda#7819) without the indexes of later segments (KAFKA-16780)", async () => {
  const stage = await TieredStage.make();
  for (const i of range(0, 41)) await stage.write(1, inTransaction(BigInt(i % 2), Math.floor(i / 2)));
  await stage.sim.sleep(2_000);
  expect(stage.row.end).toBe(0);
  await stage.endTransaction(0n, false);
  await stage.endTransaction(1n, true);
  await stage.write(1, inTransaction(0n, 21));
  await stage.endTransaction(0n, true);
  for (const id of [1, 2, 3]) await stage.offloaded(id);
  stage.requests.length = 0;
  await stage.fetch({ t: 0 });
  await stage.sim.sleep(1_000);
  expect(stage.requests.filter(({ op, key }) => op === "get" && key.endsWith(".index"))).toHaveLength(2);
  const committed = [...range(0, 41).filter((i) => i % 2 === 1), 43];
  for (const from of range(0, 44))
    expect(await stage.read(from, from % 2 === 0 ? 1 : MIB)).toEqual(committed.filter((value) => value >= from));
});

test("a search by time that races with a deletion finds the first retained record (redpanda#18097)", async () => {
  const stage = await TieredStage.make();
  for (const i of range(0, 21)) await stage.write(1, { timestamp: i === 5 ? 9_000 : i === 11 ? 8_000 : 100 * i });
  await stage.offloaded();
  expect(await Promise.all([0, 250, 2_000, 9_001, -3].map((time) => stage.offsetOf(time)))).toEqual([0, 3, 5, -1, 5]);
  stage.bucket.inject({ delayMs: 2_000 });
  const searches = Promise.all([stage.offsetOf(0), stage.offsetOf(-3)]);
  await stage.deleteRecords(6);
  expect(await searches).toEqual([6, 11]);
});

test("DeleteRecords survives an upload in progress, new pages and a restart (redpanda#27952)", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": "1100" }, [1]);
  await stage.write(120);
  await stage.offloaded();
  const heal = stage.bucket.inject({ outage: "hang", when: ({ key }) => key.endsWith(".page") });
  await stage.write(200);
  await stage.until("a page is being written", () => stage.requests.some(({ key }) => key.endsWith(".page")));
  await stage.deleteRecords(50);
  heal();
  await stage.offloaded();
  await stage.restart();
  expect(await stage.fetch({ t: 49 })).toMatchObject([{ error: "OFFSET_OUT_OF_RANGE" }]);
  await stage.until("only live objects remain", () => stage.keys().length === 2 * (319 - 50) + 2 + 2);
  await stage.write(1);
  await stage.deleteRecords(200);
  await stage.until("the first page is removed", () => stage.keys().length === 2 * (320 - 200) + 1 + 2);
  expect(await stage.read(200)).toEqual(range(200, 321));
});

test("replicas that roll at different offsets upload each byte once, and retention removes all (KAFKA-16511)", async () => {
  const stage = await TieredStage.make();
  await stage.write(2);
  await stage.replica(2).log.closeSegment();
  await stage.write(11);
  await stage.offloaded();
  const batchBytes = stage.row.bytes / 12;
  stage.down(1);
  await stage.leads(2);
  await stage.write(10);
  await stage.offloaded();
  expect(stage.row).toMatchObject({ end: 22, bytes: 22 * batchBytes });
  expect(await stage.read()).toEqual(range(0, 23));
  await stage.alter({ "retention.ms": "1000" });
  await stage.until("only the manifest remains", () => stage.keys().length === 1 && stage.replica().log.bytes === 0);
  expect(await stage.offsetOf(-2)).toBe(23);
});

test("neither future timestamps (KAFKA-20609) nor a move between disks (KAFKA-16711) stop local deletion", async () => {
  const topic = { "local.retention.bytes": "-2", "local.retention.ms": "2000" };
  const stage = await TieredStage.make(topic, [1], { "log.dirs": "/a,/b" });
  const { moves, directories } = stage.services().replicas;
  const { log } = stage.replica();
  await stage.write(9, { timestamp: stage.wallMs + 3_000_000 });
  const path = directories.of(log).path === "/a" ? "/b" : "/a";
  await moves.move({ ...T0, path });
  await stage.until("the log has moved", () => directories.of(log).path === path);
  await stage.write(9, { timestamp: stage.wallMs + 3_000_000 });
  await stage.until("the disk is empty", () => log.bytes === 0);
  expect(await stage.read()).toEqual(range(0, 18));
});

test("a short local retention rolls a segment per task interval, not per batch", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2", "local.retention.ms": "1" });
  for (let i = 0; i < 20; i++) {
    await stage.write(1, { bytes: 10 });
    await stage.sim.sleep(250);
  }
  await stage.until("the disk is empty", () => stage.replica().log.bytes === 0);
  expect(stage.keys(".log").length).toBeLessThanOrEqual(7);
  expect(await stage.read()).toEqual(range(0, 20));
});

test("objects that arrive after a topic's deletion are removed (automq#806), and other objects are not", async () => {
  const stage = await TieredStage.make();
  await stage.write(9);
  await stage.offloaded();
  const [key = ""] = stage.keys(".log");
  const others = [`${key}.copy`, key.replace("/t-", "/unknown-"), `x${key}`].sort();
  for (const other of others) stage.bucket.objects.set(other, new Uint8Array(1));
  await stage.admin({ kind: "delete-topics", topics: [{ name: "t", id: null }] });
  await stage.until("the objects are removed", () => stage.keys().length === 3);
  await stage.sim.sleep(2 * DELAY_MS);
  stage.bucket.objects.set(key, new Uint8Array(1));
  await stage.until("the tombstone is gone", () => stage.services(1).coordination.image.tiers.tombstones.size === 0);
  expect(stage.keys()).toEqual(others);
});

test("many readers share a fixed amount of memory, and all finish (KAFKA-19763, redpanda#6111)", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": String(6 * MIB) }, [1]);
  await stage.write(25, { bytes: 1_000_000 });
  await stage.offloaded();
  const { share } = stage.services().tier.bucket;
  share.limitBytes = 6 * MIB;
  // `peakBytes` includes the uploads, which ran with a higher limit.
  const usage: number[] = [];
  const add = share.add.bind(share);
  share.add = (bytes) => {
    add(bytes);
    usage.push(share.usedBytes);
  };
  const starts = range(0, 12).map((i) => 2 * i);
  const reads = await Promise.all(starts.map((from) => stage.read(from)));
  expect(reads).toEqual(starts.map((from) => range(from, 25)));
  expect(Math.max(...usage)).toBeGreaterThan(0);
  expect(Math.max(...usage)).toBeLessThan(share.limitBytes);
  expect(share.waits).toBeGreaterThan(0);
});

test("a slow download outlives the fetch (KAFKA-15776), and does not delay its local partitions", async () => {
  const stage = await TieredStage.make();
  await stage.create("local", {}, [1]);
  await stage.write(1, { topic: "local" });
  await stage.write(9);
  await stage.offloaded();
  stage.bucket.inject({ delayMs: 8_000 });
  const beganMs = stage.sim.nowMs;
  const fetched = await stage.fetch({ t: 0, local: 0 });
  expect(fetched.map(({ error, bytes }) => [error, bytes > 0])).toEqual([
    ["NONE", false],
    ["NONE", true],
  ]);
  expect(stage.sim.nowMs - beganMs).toBeLessThan(50);
  expect(await stage.read()).toEqual(range(0, 9));
  expect(stage.requests.filter(({ range: bytes }) => bytes !== undefined)).toHaveLength(2);
});

test("during an outage, a reader gets a retriable error at the pace of its wait (KAFKA-19599)", async () => {
  const stage = await TieredStage.make();
  await stage.write(9);
  for (const id of [1, 2, 3]) await stage.offloaded(id);
  stage.bucket.inject({ outage: "fail" });
  const [beganMs, before] = [stage.sim.nowMs, stage.requests.length];
  for (let i = 0; i < 10; i++) expect(await stage.fetch({ t: 0 })).toMatchObject([{ error: "KAFKA_STORAGE_ERROR" }]);
  expect(stage.sim.nowMs - beganMs).toBeGreaterThan(4_900);
  expect(stage.requests.slice(before).filter(({ op }) => op === "get").length).toBeLessThan(10);
});
