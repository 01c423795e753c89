/** Brokers on disks of 4 MiB, with a reserve of 512 KiB and segments of 1 GiB. */
import { afterEach, expect, test, vi } from "vitest";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { UNDER_PRESSURE } from "../../../src/controller/metadata/setting-layers.js";
import { HandCluster } from "./brokers.js";
import { end, send } from "./transactional-clients.js";

const DISK_BYTES = 4 * 2 ** 20;
const VALUE = "x".repeat(32 * 1024);
/** The number of records that fills a disk. */
const DISKFUL = DISK_BYTES / VALUE.length;
const DELETE = { [UNDER_PRESSURE]: "delete" };

type Settings = { readonly [name: string]: string };

let cluster: HandCluster;
afterEach(() => cluster.end());

const volume = (id: number) => cluster.broker(id).machine.disk.volume("data");
const deleted = (id: number) => [...cluster.broker(id).manager.pressure.deleted.values()][0];

async function start(ids: readonly number[], small: readonly number[] = ids): Promise<void> {
  cluster = await HandCluster.make(ids);
  for (const id of small) {
    volume(id).capacityBytes = DISK_BYTES;
    await cluster.broker(id).directory.space.measure();
  }
}

async function topic(name: string, settings: Settings, replicas = [1]): Promise<Uuid> {
  const id = cluster.topic(name, { replicas, settings });
  await cluster.until(() => cluster.state(1, name).role === "leader", "leads");
  return id;
}

/** @returns the number of rejected records */
async function write(id: Uuid, count: number): Promise<number> {
  let refused = 0;
  for (let i = 0; i < count; i++) {
    if ((await cluster.produce(1, id, [VALUE])).error !== "NONE") refused++;
    await cluster.sim.sleep(20);
  }
  return refused;
}

function alter(name: string, settings: Settings): void {
  const changes = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
  cluster.write([{ kind: "config-changed", type: "topic", name, changes }]);
}

test("three times the disk's capacity is written without an error, and most of the capacity is retained", async () => {
  await start([1]);
  const quiet = await topic("quiet", DELETE);
  await write(quiet, 1);
  const id = await topic("t", DELETE);
  expect(await write(id, 3 * DISKFUL)).toBe(0);
  const { start: first, end: last } = cluster.state(1);
  expect((last - first) / DISKFUL).toBeGreaterThan(0.55);
  expect(Math.floor((deleted(1)?.bytes ?? 0) / VALUE.length)).toBe(first);
  expect(await cluster.consume(1, quiet)).toEqual([VALUE]);
});

test.each<Settings>([
  {},
  { [UNDER_PRESSURE]: "keep" },
  { ...DELETE, "retention.ms": "-1" },
  { ...DELETE, "retention.ms": "9223372036854775807" },
  { ...DELETE, "retention.bytes": String(2 * DISK_BYTES) },
])("a topic with %j loses nothing: its producer is rejected", async (settings) => {
  await start([1]);
  const id = await topic("t", { ...settings, "internal.segment.bytes": "200000" });
  expect(await write(id, DISKFUL)).toBeGreaterThan(0);
  await cluster.sim.sleep(60_000);
  expect(cluster.state(1).start).toBe(0);
});

test.each<Settings>([{ "retention.bytes": "1000000" }, DELETE])(
  "a full disk accepts records within a second of %j",
  async (settings) => {
    await start([1]);
    const id = await topic("t", { "internal.segment.bytes": "200000" });
    expect(await write(id, DISKFUL)).toBeGreaterThan(0);
    await cluster.sim.sleep(20_000);
    alter("t", settings);
    await cluster.sim.sleep(1_000);
    expect(await write(id, 1)).toBe(0);
  },
);

test("expired segments are deleted first, without waiting for the retention check", async () => {
  await start([1]);
  const [id, expiring] = [await topic("t", DELETE), await topic("expiring", { "retention.ms": "1000" })];
  await write(id, 0.3 * DISKFUL);
  await write(expiring, 0.3 * DISKFUL);
  await cluster.sim.sleep(2_000);
  expect(await write(id, 0.3 * DISKFUL)).toBe(0);
  expect(cluster.state(1, "expiring").start).toBeGreaterThan(0);
  expect(deleted(1)).toEqual({ segments: 0, bytes: 0 });
});

const kept = () => (cluster.state(1).end - cluster.state(1).start) / DISKFUL;

/** Runs `change` every half second, to simulate another program that uses the disk. */
async function meddle(times: number, change: () => void): Promise<void> {
  for (let i = 0; i < times; i++) {
    change();
    await cluster.broker(1).directory.space.measure();
    await cluster.sim.sleep(500);
  }
}

test("deletion stops at a quarter of the disk if another program consumes all freed space", async () => {
  await start([1]);
  const id = await topic("t", DELETE);
  await write(id, 0.6 * DISKFUL);
  const fill = (times: number) => meddle(times, () => volume(1).leaveFree(200_000));
  await fill(10); // a file system that reports freed space late looks the same
  expect(kept()).toBeGreaterThan(0.3);
  await fill(200);
  expect(kept()).toBeGreaterThanOrEqual(0.25);
  expect(kept()).toBeLessThan(0.35);
});

test("the minimum retained size is constant while the disk shrinks with each deletion, as on ZFS", async () => {
  await start([1]);
  const id = await topic("t", { ...DELETE, "internal.segment.bytes": "100000" });
  await write(id, 0.7 * DISKFUL);
  await meddle(400, () => (volume(1).capacityBytes = volume(1).usedBytes + 50_000));
  expect(kept()).toBeLessThan(0.5);
  expect(kept()).toBeGreaterThanOrEqual(0.7 / 4);
});

test("deletion stops while a file system snapshot retains deleted data, and resumes once the snapshot is gone", async () => {
  await start([1]);
  const id = await topic("t", { ...DELETE, "internal.segment.bytes": "100000" });
  await write(id, 0.7 * DISKFUL);
  const snapshot = vi.spyOn(volume(1), "freeBytes", "get").mockReturnValue(900_000);
  await meddle(600, () => undefined);
  expect(kept()).toBeLessThan(0.69);
  expect(kept()).toBeGreaterThan(0.55);
  snapshot.mockRestore();
  expect(await write(id, DISKFUL)).toBe(0);
});

test("stopped deletion is retried after the disk has had ample free space", async () => {
  await start([1]);
  const other = await topic("other", {});
  await write(other, 0.2 * DISKFUL);
  const id = await topic("t", { ...DELETE, "internal.segment.bytes": "100000" });
  await write(id, 0.5 * DISKFUL);
  const snapshot = vi.spyOn(volume(1), "freeBytes", "get").mockReturnValue(900_000);
  await meddle(100, () => undefined);
  snapshot.mockRestore();
  volume(1).leaveFree(700_000); // the snapshot still holds its space
  alter("other", { "retention.ms": "1" });
  await cluster.until(() => cluster.broker(1).directory.space.level === "ample", "ample");
  expect(await write(id, DISKFUL)).toBe(0);
});

test("an open transaction or a missing broker lease blocks deletion", async () => {
  await start([1]);
  const id = await topic("t", DELETE);
  expect((await send(cluster, 1, id, { sequence: 0, timestamp: cluster.wallMs(1) })).error).toBe("NONE");
  expect(await write(id, DISKFUL)).toBeGreaterThan(0);
  expect(cluster.state(1).start).toBe(0);
  cluster.broker(1).coordination.leased = false;
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  await cluster.sim.sleep(5_000);
  expect(cluster.state(1).start).toBe(0);
  cluster.broker(1).coordination.leased = true;
  await cluster.until(() => cluster.state(1).start > 0, "deleted");
});

test("a follower with a smaller disk deletes on its own, stays in sync, and leads from its own start", async () => {
  await start([1, 2], [2]);
  const id = await topic("t", DELETE, [1, 2]);
  expect(await write(id, 2 * DISKFUL)).toBe(0);
  expect(cluster.partition(id).isr).toEqual([1, 2]);
  expect(cluster.state(1).start).toBe(0);
  const { start: first } = cluster.state(2);
  expect(first).toBeGreaterThan(DISKFUL);
  cluster.elect(id, 2);
  await cluster.until(() => cluster.state(2).role === "leader", "leads");
  expect((await cluster.produce(2, id, ["next"])).error).toBe("NONE");
  expect(await cluster.consume(2, id, { from: BigInt(2 * DISKFUL - 1) })).toEqual([VALUE, "next"]);
  await cluster.until(() => cluster.state(1).start >= first, "the follower starts there too");
});

test("a retention.bytes that is set once the disk is full frees space, and keeps the newest records", async () => {
  await start([1]);
  const id = await topic("t", { [UNDER_PRESSURE]: "keep" });
  expect(await write(id, DISKFUL)).toBeGreaterThan(0);
  alter("t", { "retention.bytes": String(DISK_BYTES / 4) });
  await cluster.sim.sleep(1_000);
  const { start: first, end: last } = cluster.state(1);
  expect(last - first).toBeGreaterThanOrEqual(DISKFUL / 4);
  expect(await write(id, 1)).toBe(0);
});
