/** What a backup reads and uploads while the log changes, and the commands that manage a backup store. */
import { expect, test } from "vitest";
import { Throttle } from "../../../src/tools/backup/throttle.js";
import { listBackups } from "../../../src/tools/backup/list.js";
import { prune } from "../../../src/tools/backup/prune.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { verify } from "../../../src/tools/backup/verify.js";
import type { TestCluster } from "../../../src/testing.js";
import { clientWorld } from "../../broker/server/client.js";
import { client, connected, leaderOf, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { cutAt, expectEqual } from "../copy/stage.js";
import { altered, backedUp, emptyCluster, restored, silentLine, stage } from "./stage.js";

const world = clientWorld();
const verified = (store: Store, id: string) => verify(store, [id], new Throttle(world.clock, silentLine()));

async function expectRestorable(source: TestCluster, store: Store) {
  const target = await emptyCluster();
  await restored(target, store);
  return expectEqual({ source, target });
}

test("a later backup reads and sends only what is new, and leaves out what retention has deleted", async () => {
  const { source, store, send } = await stage();
  await send(["a", "b"]);
  const first = await backedUp(source, store);
  expect((await backedUp(source, store)).data).toMatchObject({ readBytes: 0, sentBytes: 0, bytes: first.data.bytes });
  await send(["c", "d"]);
  await cutAt(source, [3]);
  const { data, warnings } = await backedUp(source, store);
  expect(data).toMatchObject({ readBytes: first.data.bytes, sentBytes: first.data.bytes, bytes: first.data.bytes });
  expect(warnings).toEqual(["records of orders-0 were deleted before any backup had read them"]);
  expect(await expectRestorable(source, store)).toMatchObject([{ offset: 3, value: "d" }]);
});

test("an interrupted backup does not count, its files are reused, and two backups may run concurrently", async () => {
  const { source, store, send } = await stage();
  for (const value of "abcd") await send([value]);
  let puts = 0;
  const failing = altered(store, {
    put: (key, bytes) =>
      key.startsWith("data/") && ++puts > 3 ? Promise.reject(new Error("cut")) : store.put(key, bytes),
  });
  await expect(backedUp(source, failing, { chunkBytes: 1 })).rejects.toThrow("cut");
  expect((await listBackups(store)).text).toContain("contains no backup");
  const both = await Promise.all([1, 2].map(() => backedUp(source, store, { chunkBytes: 1 })));
  for (const { data } of both) {
    expect(data.sentBytes).toBeLessThanOrEqual(data.bytes / 4);
    expect((await verified(store, data.id)).exitCode).toBe(0);
  }
  expect(await expectRestorable(source, store)).toHaveLength(4);
});

test("a recreated topic's backup has none of the old topic's data, which an earlier backup keeps", async () => {
  const { source, store, send } = await stage();
  await send(["old"]);
  const { id } = (await backedUp(source, store)).data;
  const admin = await connected(client(source).admin());
  await admin.deleteTopics({ topics: ["orders"] });
  await expect(backedUp(source, store)).rejects.toThrow("the cluster has no topics");
  await admin.createTopics({ topics: [{ topic: "orders", numPartitions: 1 }] });
  await (await producerOf(client(source))).send(["new", "newer"]);
  await backedUp(source, store);
  expect(await expectRestorable(source, store)).toHaveLength(2);
  const { warnings } = await restored(source, store, { topics: ["orders"], as: "copy" });
  expect(warnings[0]).toContain(`orders; use --backup ${id} to restore their earlier contents`);
  await restored(source, store, { topics: ["orders"], as: "old", backup: id });
  expect(await valuesOf(source, "old")).toEqual(["old"]);
  await expect(backedUp(await emptyCluster(), store)).rejects.toThrow("contains backups of cluster");
});

test.each(["delete", "compact"])(
  "records that an unclean election has dropped leave the backup: %s",
  async (policy) => {
    const config = { "unclean.leader.election.enable": true, "min.insync.replicas": 1, "cleanup.policy": policy };
    const { source, store } = await stage({ nodes: 3, topics: { orders: { replicas: 2, config } } });
    const write = async (value: string) =>
      (await producerOf(client(source))).producer.send({ topic: "orders", messages: [{ key: value, value }] });
    await write("kept");
    const leader = await leaderOf(source);
    const follower = (await source.partitions("orders"))[0]?.replicas.find((id) => id !== leader) ?? NaN;
    await source.broker(follower).stop();
    const at = (id: number) => ({ ...source, bootstrap: source.bootstrap.slice(id - 1) });
    await write("lost");
    await backedUp(at(leader), store, { chunkBytes: 1 });
    const standby = await emptyCluster();
    await restored(standby, store, { standby: true });
    await source.broker(follower).cutOffFrom(leader);
    await source.broker(follower).start();
    await source.broker(leader).kill();
    await until(async () => expect(await leaderOf(source)).toBe(follower));
    await write("next");
    await write("last");
    const { data } = await backedUp(at(follower), store, { chunkBytes: 1 });
    expect(data.warnings).toEqual(["orders-0 lost records that were backed up: only earlier backups have them"]);
    expect(data.readBytes).toBe((2 * data.bytes) / 3);
    expect((await expectRestorable(at(follower), store)).map(({ value }) => value)).toEqual(["kept", "next", "last"]);
    await expect(restored(standby, store, { standby: true })).rejects.toThrow("has records that the source has lost");
    expect(await valuesOf(standby)).toEqual(["kept", "lost"]);
  },
);

async function compacted(deleteRetentionMs: number) {
  const config = { "cleanup.policy": "compact", "segment.ms": 1_000, "delete.retention.ms": deleteRetentionMs };
  const all = await stage({ topics: { orders: { config: { ...config, "min.cleanable.dirty.ratio": 0 } } } });
  let timestamp = Date.now();
  const put = (key: string, value: string | null) =>
    all.producer.send({ topic: "orders", messages: [{ key, value, timestamp: String((timestamp += 2_000)) }] });
  const compactTo = (values: readonly (string | null)[]) =>
    until(async () => {
      await all.source.advance("1m");
      expect(await valuesOf(all.source)).toEqual(values);
    });
  return { ...all, put, compactTo };
}

test("a key stays deleted although compaction has removed its tombstone between two backups", async () => {
  const { source, store, put, compactTo } = await compacted(1_000);
  await put("gone", "1");
  await backedUp(source, store);
  await put("gone", null);
  await put("stays", "2");
  await put("last", "3");
  await compactTo(["2", "3"]);
  await backedUp(source, store);
  expect(await expectRestorable(source, store)).toHaveLength(2);
});

test("compaction does not make a backup reread data, and removes no key from a running backup", async () => {
  const { source, store, put, compactTo } = await compacted(86_400_000);
  await put("a", "1");
  await backedUp(source, store);
  await put("a", "2");
  await put("b", "3");
  await compactTo(["2", "3"]);
  const { data, warnings } = await backedUp(source, store);
  expect([data.readBytes, warnings]).toEqual([(2 * data.bytes) / 3, []]);

  await put("c", "4");
  let files = 0;
  const busy = altered(store, {
    async put(key, bytes) {
      if (key.startsWith("data/") && ++files === 1) {
        for (const [name = "", value = ""] of ["d5", "d6", "e7"]) await put(name, value);
        await compactTo(["2", "3", "4", "6", "7"]);
      }
      return store.put(key, bytes);
    },
  });
  await backedUp(source, busy);
  const target = await emptyCluster();
  await restored(target, store);
  expect(await valuesOf(target)).toEqual(["1", "2", "3", "4", "6", "7"]);
});

test("verify reports a corrupt file, restore rejects it, and --full creates a valid backup", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  const { id } = (await backedUp(source, store)).data;
  const flip = async (key: string, at: number) => {
    const bytes = Buffer.from((await store.get(key)) ?? []);
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    await store.put(key, bytes);
  };
  const key = (await store.list("data/orders/"))[0]?.key ?? "";
  await flip(key, 7); // the base offset, which the batch's own checksum does not cover
  expect(await verified(store, id)).toMatchObject({ exitCode: 1, data: { problems: [expect.stringContaining(key)] } });
  await send(["living"]);
  await expect(restored(source, store, { replace: true })).rejects.toThrow(/nothing was restored: .* wrong checksum/);
  expect(await valuesOf(source)).toEqual(["a", "living"]);
  expect((await verified(store, (await backedUp(source, store, { full: true })).data.id)).exitCode).toBe(0);

  await store.remove(key);
  expect((await verified(store, id)).text).toContain("is missing");
  await flip(`backups/${id}.jsonl`, 400);
  expect((await verified(store, id)).text).toContain(".jsonl has a wrong checksum");
});

test("prune keeps what the remaining backups need, and removes nothing while a backup is running", async () => {
  const { source, store, send } = await stage();
  for (const value of "abc") {
    await send([value]);
    await backedUp(source, store);
  }
  await cutAt(source, [1]);
  await store.put("data/notes.txt", Buffer.from("not ours"));
  const pruning = altered(store, {
    async put(key, bytes) {
      if (key.startsWith("backups/")) expect((await prune(store, world, { keep: 1 })).data.skipped).toBe(true);
      return store.put(key, bytes);
    },
  });
  await backedUp(source, pruning);
  expect((await prune(store, world, { keep: 1, keepWithin: 3_600_000 })).data.backups).toEqual([]);
  expect((await prune(store, world, { keep: 1, dryRun: true })).text).toMatch(
    /^would remove 3 backups and 1 data file/,
  );
  expect((await prune(store, world, { keep: 1 })).text).toMatch(/^removed 3 backups and 1 data file/);
  expect(await store.list("")).toHaveLength(4);
  expect(await expectRestorable(source, store)).toHaveLength(2);
});
