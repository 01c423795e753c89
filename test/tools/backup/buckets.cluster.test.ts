/** Backups to buckets with object locks, versioning, archive tiers, and files of other programs. */
import { expect, test } from "vitest";
import { Throttle } from "../../../src/tools/backup/throttle.js";
import { readManifest, unreadableFiles } from "../../../src/tools/backup/catalog.js";
import { listBackups } from "../../../src/tools/backup/list.js";
import { prune } from "../../../src/tools/backup/prune.js";
import { chooseFrom } from "../../../src/tools/backup/restore/choose-backup.js";
import { type Running, whileRunning } from "../../../src/tools/backup/lock-files.js";
import { StoreError } from "../../../src/tools/backup/store/store.js";
import { verify } from "../../../src/tools/backup/verify.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { clientWorld } from "../../broker/server/client.js";
import { valuesOf } from "../../testing/kit/stage.js";
import { commandIn, messageOf, typed } from "./shell.js";
import { altered, backedUp, emptyCluster, folderStore, restored, silentLine, stage } from "./stage.js";
import { memoryBucket } from "./store/memory-bucket.js";

const world = clientWorld();

/** A world whose time advances only through `step`, which fires the most recently set timer. */
function steppedWorld() {
  let [nowMs, next] = [Date.now(), { delayMs: 0, fn: (): void => undefined }];
  const wallMs = () => nowMs;
  const after: Clock["after"] = (delayMs, fn) => {
    next = { delayMs, fn };
    return { cancel: () => undefined };
  };
  const step = () => {
    nowMs += next.delayMs;
    next.fn();
  };
  return { clock: { wallMs, after } as Clock, random: world.random, wallMs, step };
}

test("in a write-once bucket, a ten-minute backup is visible as running until it ends", async () => {
  const stepped = steppedWorld();
  const bucket = await memoryBucket({ isWriteOnce: true, wallMs: stepped.wallMs });
  const store = bucket.open();
  const isSeen = () => whileRunning(store, stepped, "prune", (running) => running.sees("backup"));
  await whileRunning(store, stepped, "backup", async (running) => {
    for (let steps = 1; steps <= 20; steps++) {
      stepped.step();
      await expect.poll(() => bucket.objects.size, { interval: 1, timeout: 10_000 }).toBe(1 + steps);
    }
    running.check();
    expect(await isSeen()).toBe(true);
  });
  expect(await isSeen()).toBe(false);
  expect(await whileRunning(store, stepped, "backup", (running) => running.sees("prune"))).toBe(false);
});

test("a backup that cannot write for minutes reports the cause", async () => {
  const [stepped, store] = [steppedWorld(), await folderStore()];
  let puts = 0;
  const failing = altered(store, {
    put: (key, bytes) =>
      ++puts === 1 ? store.put(key, bytes) : Promise.reject(new StoreError("failed", "it is full")),
  });
  const work = async (running: Running) => {
    for (let steps = 1; steps <= 10; steps++) stepped.step();
    await expect.poll(() => puts).toBe(11);
    running.check();
  };
  await expect(whileRunning(failing, stepped, "backup", work)).rejects.toThrow("for several minutes (it is full)");
});

test("a write-once bucket accepts --full but no changed object, and a rejected prune is an error", async () => {
  const [{ source, send }, bucket] = [await stage(), await memoryBucket({ isWriteOnce: true })];
  await send(["a"]);
  await backedUp(source, bucket.open());
  expect(
    await typed(
      `kontiki backup --to s3://shop --s3-endpoint ${bucket.s3Endpoint} --full --keep 1`,
      source,
      bucket.keys,
    ),
  ).toEqual({
    code: 1,
    said: expect.stringMatching(/consistent at .*the backup is complete, but pruning failed: .*RetentionPolicyNotMet/s),
  });
  const [file] = await bucket.open().list("data/");
  await expect(bucket.open().put(file?.key ?? "", Buffer.from("other"))).rejects.toThrow("RetentionPolicyNotMet");
});

test("archived files are reported, and the next backup uploads them again", async () => {
  const [{ source, send }, bucket] = [await stage(), await memoryBucket()];
  await send(["a"]);
  const { id } = (await backedUp(source, bucket.open())).data;
  const { logs } = await readManifest(bucket.open(), id);
  bucket.move("data/", "GLACIER", false);
  expect(await unreadableFiles(bucket.open(), logs)).toEqual([]);
  bucket.move("data/", "GLACIER");
  expect(await unreadableFiles(bucket.open(), logs)).toEqual([expect.stringContaining("is archived in GLACIER")]);
  expect(await typed(commandIn((await listBackups(bucket.open())).text), source, bucket.keys)).toEqual({
    code: 1,
    said: expect.stringContaining(`is archived, and must be retrieved first\ncannot be restored: backup ${id}`),
  });

  await send(["b"]);
  expect((await backedUp(source, bucket.open())).warnings).toEqual([expect.stringContaining("1 archived data file")]);
  expect((await prune(bucket.open(), world, { keep: 1 })).data).toMatchObject({ backups: [id], files: 1 });
  const target = await emptyCluster();
  await restored(target, bucket.open());
  expect(await valuesOf(target)).toEqual(["a", "b"]);
});

test("an archive tier of Intelligent-Tiering is found without reading the object", async () => {
  let nowMs = Date.now();
  const bucket = await memoryBucket({ wallMs: () => nowMs });
  for (const key of ["cold", "warm"]) await bucket.open().put(key, Buffer.from("a"));
  bucket.move("warm", "INTELLIGENT_TIERING", false);
  bucket.move("cold", "INTELLIGENT_TIERING");
  nowMs += 90 * 86_400_000;
  const store = bucket.open();
  await store.list("");
  expect((await store.list("")).map(({ archivedIn }) => archivedIn)).toEqual(["INTELLIGENT_TIERING", undefined]);
  expect(bucket.asked.slice(2).sort()).toEqual(["GET ", "GET ", "HEAD cold", "HEAD warm"]);
});

test("an archived manifest fails neither a listing nor a backup, but blocks pruning", async () => {
  const [{ source, send }, bucket] = [await stage(), await memoryBucket()];
  await send(["a"]);
  const old = (await backedUp(source, bucket.open())).data.id;
  bucket.move("backups/", "DEEP_ARCHIVE");
  const store = bucket.open();
  expect((await listBackups(store)).text).toMatch(new RegExp(`${old}.*its manifest is archived`));
  await expect(chooseFrom(store, { topics: null })).rejects.toThrow(`${old} is archived: retrieve it`);
  expect((await verify(store, [old], new Throttle(world.clock, silentLine()))).exitCode).toBe(1);
  const { id } = (await backedUp(source, store)).data;
  expect(await chooseFrom(store, { topics: null })).toEqual({ id, notes: [expect.stringContaining(old)] });
  await store.remove(/or delete (\S+)/.exec(await messageOf(prune(store, world, { keep: 1 })))?.[1] ?? "");
  expect((await prune(store, world, { keep: 1 })).text).toContain("1 backup left");
});

test.each([true, false])(
  "a prune keeps the files of other programs, and reports whether versioning is enabled: %s",
  async (isVersioned) => {
    const [{ source }, bucket] = [await stage(), await memoryBucket({ isVersioned })];
    const store = bucket.open();
    for (let i = 0; i < 2; i++) await backedUp(source, store);
    bucket.uploads.add("postgres/base.tar").add(`data/orders/0/${"0".repeat(20)}.${"a".repeat(32)}.log`);
    bucket.objects.set("running/backup-of-postgres", {
      body: Buffer.of(),
      atMs: 0,
      storageClass: "",
      isArchived: false,
    });
    const { text, data } = await prune(store, world, { keep: 1 });
    expect([data.versioned, text.includes("the bucket has versioning enabled")]).toEqual([isVersioned, isVersioned]);
    expect([...bucket.uploads]).toEqual(["postgres/base.tar"]);
    expect(await store.list("running/")).toMatchObject([{ key: "running/backup-of-postgres" }]);
  },
);

test("a clock that is ahead of the bucket's does not expire backups early", async () => {
  const [{ source, send }, store] = [await stage(), await folderStore()];
  for (const value of ["a", "b"]) {
    await send([value]);
    await backedUp(source, store);
  }
  const aheadMs = 10 * 3_600_000;
  const ahead = { ...world, clock: { ...steppedWorld().clock, wallMs: () => Date.now() + aheadMs } };
  const removed = async (clockOffsetMs: number) =>
    (await prune(altered(store, { clockOffsetMs }), ahead, { keepWithin: 3_600_000, dryRun: true })).data.backups;
  expect(await removed(0)).toHaveLength(1);
  expect(await removed(-aheadMs)).toEqual([]);
});
