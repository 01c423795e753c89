/** Restores that are short of disk space, or that are interrupted. */
import { expect, test } from "vitest";
import { differences } from "../../../src/tools/backup/restore/verify-offsets.js";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { quoted } from "../../../src/platform/format/shell-quoting.js";
import { withClient } from "../../broker/server/client.js";
import { client, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, cutAt, expectEqual } from "../copy/stage.js";
import { fill, follow, MIB, smallCluster, started } from "./restore-stage.js";
import { messageOf } from "./shell.js";
import {
  altered,
  backedUp,
  commitAt,
  emptyCluster,
  folderStore,
  offsetsIn,
  restored,
  silentLine,
  stage,
} from "./stage.js";

const UNDER_PRESSURE = "kontiki.retention.under.pressure";
const BOTH = ["keep", "delete"] as const;

/** Makes a backup with one batch per data file. */
async function backupOf(mebibytes: number) {
  const { source, store } = await stage();
  await fill(source, mebibytes);
  await backedUp(source, store, { chunkBytes: 1 });
  return { source, store };
}

/** Runs `act` once, before the file of orders-0 with that offset is read. */
function before(store: Store, offset: number, act: () => unknown): Store {
  const acts = [act];
  return altered(store, {
    async get(key) {
      if (key.startsWith(`data/orders/0/${String(offset).padStart(20, "0")}.`)) await acts.pop()?.();
      return store.get(key);
    },
  });
}

test.each(BOTH)("with %s, a backup that is larger than the disk is rejected, even in a dry run", async (mode) => {
  const { store } = await backupOf(15);
  const { kafka } = await smallCluster(mode);
  for (const dryRun of [true, false])
    expect(await messageOf(restored(kafka, store, { dryRun }))).toMatch(
      /nothing was restored: not enough disk space for 15 MiB/,
    );
  expect(await kafka.topics()).toEqual([]);
});

test.each([
  ["keep", 7.5],
  ["delete", 6.5],
] as const)(
  "with %s, a restore next to a live topic of %d MiB is rejected, but --replace reuses its space",
  async (mode, size) => {
    const [{ kafka }, store] = [await smallCluster(mode, { orders: {} }), await folderStore()];
    await fill(kafka, size);
    await backedUp(kafka, store);
    const places = { store: [], cluster: ["--bootstrap", kafka.bootstrap.join(",")] };
    const message = await messageOf(
      restored(kafka, store, { topics: ["orders"], as: "yesterday", locationArguments: places }),
    );
    expect(message).toContain(mode === "keep" ? "before it reaches its reserve" : "orders may lose records");
    expect(await follow(message)).toMatch(/orders .*MiB/);
    expect(await valuesOf(kafka)).toHaveLength(4 * size);
    expect((await restored(kafka, store, { replace: true })).data).toMatchObject({ complete: true, records: 4 * size });
  },
);

test("a restored topic that comes close to the disk reserve is exempt from deletion under pressure", async () => {
  const { source, store } = await backupOf(13);
  const { kafka: target, volume } = await smallCluster("delete");
  expect((await restored(target, store, { dryRun: true })).text).toContain("close to the disk reserve");
  const { text, exitCode } = await restored(target, store);
  await target.advance("10m");
  await expectEqual({ source, target });
  expect([exitCode, (await target.settings("orders"))[UNDER_PRESSURE]]).toEqual([0, "keep"]);
  volume.capacityBytes *= 2;
  await follow(text, target);
  expect((await target.settings("orders"))[UNDER_PRESSURE]).toBe("delete");
});

test("--no-size-check restores a backup that is too large only if its aborted records are counted", async () => {
  const { source, store, send } = await stage();
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  const transaction = await producer.transaction();
  for (let i = 0; i < 20; i++) await transaction.send({ topic: "orders", messages: [{ value: "x".repeat(800_000) }] });
  await transaction.abort();
  await send(["a"]);
  await backedUp(source, store);
  const { kafka } = await smallCluster("keep");
  expect(await messageOf(restored(kafka, store))).toContain("--no-size-check");
  await follow(`"kontiki restore --from ${quoted(store.location)} --no-size-check"`, kafka);
  expect(await valuesOf(kafka)).toEqual(["a"]);
});

test("with enough disk space, a topic gets the cluster's retention under pressure, without a note", async () => {
  const { store } = await backupOf(1);
  const { kafka } = await smallCluster("delete");
  expect((await restored(kafka, store)).data.notes).toEqual([]);
  expect((await kafka.settings("orders"))[UNDER_PRESSURE]).toBe("delete");
});

test.each(BOTH)(
  "with %s, a restore reports that it waits for disk space, evicts no records, and resumes",
  async (mode) => {
    const { source, store } = await backupOf(4);
    const { kafka: target, volume } = await smallCluster(mode, { living: {} });
    await fill(target, 6, "living");
    const line = silentLine();
    const shrinking = before(store, 0, () => volume.leaveFree(5 * MIB));
    const restoring = withClient(target, (one) => restore(one, shrinking, { topics: null }, line));
    await until(() =>
      expect(line.warnings.join()).toMatch(/waiting for disk space: not enough disk space .* of broker 1/),
    );
    volume.leaveFree(Infinity);
    expect((await restoring).data.complete).toBe(true);
    await expectEqual({ source, target });
    expect(await valuesOf(target, "living")).toHaveLength(24);
  },
);

test("a restore stopped while waiting reports what is left, and resuming needs space only for that", async () => {
  const { source, store } = await backupOf(10);
  const { kafka: target, volume } = await smallCluster("keep");
  const line = silentLine();
  const isStopped = () => line.warnings.some((one) => one.startsWith("waiting"));
  const shrinking = before(store, 0, () => volume.leaveFree(10 * MIB));
  const restoring = withClient(target, (one) => restore(one, shrinking, { topics: null, isStopped }, line));
  expect(await messageOf(restoring)).toBe("stopped by a signal");
  expect(line.warnings.at(-1)).toContain("orders: incomplete, with retention disabled");
  expect((await bounds(target))[0]?.end).toBeGreaterThan(24);
  volume.leaveFree(Infinity);
  await follow(line.warnings.at(-1) ?? "", target);
  await expectEqual({ source, target });
});

test("SIGTERM stops a restore immediately, and the suggested command resumes it in the same cluster", async () => {
  const { source, store, send } = await stage();
  for (const value of "ab") await send([value]);
  await commitAt(source, "billing", 1);
  await backedUp(source, store, { chunkBytes: 1 });
  const target = await emptyCluster();
  const where = `--from ${quoted(store.location)} --bootstrap ${target.bootstrap.join(",")}`;
  const run = started(`kontiki restore ${where} --throttle 1`); // each file takes a minute at this rate
  await until(async () => expect(await valuesOf(target)).toEqual(["a"]));
  run.child.kill("SIGTERM");
  const { code, said } = await run.ended;
  expect(said).toMatch(/orders: incomplete.*\n.*groups.*: may be missing[^]*stopped by a signal/);
  expect(code).toBe(1);
  await backedUp(source, store);
  await follow(said.replace(" --throttle 1", ""));
  await expectEqual({ source, target });
  expect(await offsetsIn(target)).toEqual({ "billing orders-0": 1 });
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
});

test("a restore fails if records are deleted after it has re-enabled retention", async () => {
  const { source, store, send } = await stage();
  for (const value of "abc") await send([value]);
  await commitAt(source, "billing", 1);
  await backedUp(source, store);
  const target = await emptyCluster();
  const held = target.fail({ api: "OffsetCommit", error: "COORDINATOR_LOAD_IN_PROGRESS" });
  const restoring = restored(target, store);
  await held.whenStruck();
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
  await cutAt(target, [2]);
  held.clear();
  expect(await restoring).toMatchObject({
    exitCode: 1,
    data: {
      complete: false,
      problems: ["restored records of orders-0 (offsets 0 to 1) were deleted during the restore"],
    },
  });
});

test.each([
  [{ start: 5, end: 9 }, false, [], []],
  [{ start: 0, end: 9 }, false, [], []],
  [{ start: 6, end: 9 }, false, ["offsets 5 to 5"], []],
  [{ start: 6, end: 9 }, true, [], ["offsets 5 to 5"]],
  [{ start: 5, end: 8 }, true, ["ends at offset 8, not 9"], []],
  [{ start: 5, end: 10 }, false, [], ["producers have written"]],
  [null, true, ["were deleted"], []],
])(
  "a restored log with the range %j is checked for missing or extra offsets against the backup's 5 to 8",
  (found, mayBeShortened, problems, notes) => {
    const like = (texts: readonly string[]) => texts.map((one) => expect.stringContaining(one) as string);
    expect(differences([{ key: "orders-0", wanted: { start: 5, end: 9 }, found, mayBeShortened }])).toEqual({
      problems: like(problems),
      notes: like(notes),
    });
  },
);
