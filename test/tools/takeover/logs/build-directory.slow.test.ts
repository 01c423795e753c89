import { expect, test } from "vitest";
import { encodePartitionMetadata } from "../../../../src/broker/log/files/file-names.js";
import { buildDirectory } from "../../../../src/tools/takeover/logs/build-directory.js";
import { downtimeNote } from "../../../../src/tools/takeover/logs/estimate-downtime.js";
import { checkSpace, expectedNeeds, diskSpaceRejections } from "../../../../src/tools/takeover/logs/disk-space.js";
import { readAll } from "../../../broker/log/world.js";
import { batchAt, batches, checkpoint, DIRECTORY_ID, KAFKA, logName, OURS, Stage, stoppedAt } from "./stage.js";

const FILES = {
  "replication-offset-checkpoint": checkpoint(6),
  [logName(0)]: batches(0, 2),
  [logName(4)]: batches(4, 6),
};

test("segments below the high watermark are linked, and the others are copied with their mtime", async () => {
  const stage = new Stage(FILES);
  await stage.run(async () => stage.world.disk.setModified(`${KAFKA}/${logName(4)}`, 1234));
  expect(await stage.takeOver()).toMatchObject({
    linkedBytes: batches(0, 2).length,
    copiedBytes: batches(4, 6).length,
  });
  const entries = await stage.run(() => stage.world.disk.list(`${OURS}/t-0`, (name) => name.endsWith(".log")));
  expect(entries.map(({ isLinked }) => isLinked)).toEqual([true, undefined, undefined]);
  expect(entries[1]?.modifiedMs).toBe(1234);
});

test("on another file system everything is copied, or nothing if there is not enough space", async () => {
  const large = batchAt(0, {}, 100_000);
  const files = { ...stoppedAt(2), [logName(0)]: large };
  const ample = new Stage(files, { volumes: { "/ours": 1_000_000 } });
  expect(await ample.takeOver()).toMatchObject({ linkedBytes: 0, copiedBytes: large.length });
  expect(readAll((await ample.open()).log).equals(large)).toBe(true);
  const tight = new Stage(files, { volumes: { "/ours": 150_000 } });
  await expect(tight.takeOver()).rejects.toMatchObject({ refusals: [{ code: "no-room" }] });
  expect(tight.checksums(OURS)).toEqual([]);
});

test("the initial scan detects that there is not enough space for the files to copy", async () => {
  const stage = new Stage({ [logName(0)]: batchAt(0, {}, 100_000) }, { capacityBytes: 350_000 });
  const found = await stage.survey();
  const needs = await stage.run(() => expectedNeeds(stage.world.disk, found, OURS));
  expect(await stage.run(() => diskSpaceRejections(stage.world.disk, OURS, needs))).toMatchObject([
    { code: "no-room" },
  ]);
});

test("the initial scan detects which segments cannot be linked, and the estimate counts their copy", async () => {
  const large = batchAt(0, {}, 100_000);
  const stage = new Stage({ ...stoppedAt(2), [logName(0)]: large });
  const found = await stage.survey();
  const disk = Object.assign(stage.world.disk, { mayLink: () => Promise.resolve(false) });
  const needs = await stage.run(() => expectedNeeds(disk, found, OURS));
  expect(needs).toMatchObject({ linkedBytes: 0, unlinkableBytes: large.length });
  expect(downtimeNote(found.logs, [needs], true)).toMatch(/clean shutdown: 4 ?s.* read 195.* copy 196/);
});

test("too few inodes are rejected, and less free space than Kafka's records occupy is reported", () => {
  const GIB = 2 ** 30;
  const needs = { bytes: GIB, files: 30, links: 6, linkedBytes: 48 * GIB, copiedBytes: 0, unlinkableBytes: 0 };
  const check = (freeBytes: number, freeFiles: number) =>
    checkSpace(OURS, needs, { freeBytes, freeFiles, totalBytes: 100 * GIB });
  expect(check(50 * GIB, 100)).toEqual({ refusals: [], notes: [] });
  expect(check(50 * GIB, 99).refusals[0]?.message).toContain("requires 100 inodes");
  expect(check(50 * GIB - 1, 100)).toEqual({ refusals: [], notes: [expect.stringContaining("takeover finish")] });
});

test("logs of an earlier topic, and logs that belong to no replica, are skipped with a note", async () => {
  const other = {
    "t-0/partition.metadata": encodePartitionMetadata(DIRECTORY_ID),
    "gone-0/00000000000000000000.log": batches(0),
  };
  const stage = new Stage({ ...FILES, ...other });
  expect((await stage.takeOver()).notes).toEqual([
    expect.stringContaining("t-0 in"),
    expect.stringContaining("gone-0 in"),
  ]);
  expect(stage.checksums(OURS).join()).not.toMatch(/-0\//);
});

test.each(["before", "during"])("an append by Kafka %s the build is noticed", async (when) => {
  const stage = new Stage(FILES);
  const found = await stage.survey();
  const append = () => stage.world.disk.open(`${KAFKA}/${logName(4)}`).writeAt(batches(4, 6).length, [batches(8)]);
  if (when === "before") append();
  const built = stage.run(() => buildDirectory(stage.world, found, { ...stage.options, onProgress: append }));
  await expect(built).rejects.toMatchObject({ refusals: [{ code: "folder-changed" }] });
  expect(stage.checksums(OURS).join()).not.toContain("cleanshutdown");
});

test("the build rejects a directory in which a node has run, and Kafka's own directory", async () => {
  const stage = new Stage(FILES);
  await stage.takeOver();
  await stage.open();
  const before = [stage.checksums(), stage.checksums(OURS)];
  const found = await stage.survey();
  for (const into of [OURS, KAFKA])
    await expect(stage.run(() => buildDirectory(stage.world, found, { ...stage.options, into }))).rejects.toMatchObject(
      {
        refusals: [{ code: "folder-in-use" }],
      },
    );
  expect([stage.checksums(), stage.checksums(OURS)]).toEqual(before);
});

test("after any crash the directory is complete or not marked clean, and the next build completes it", async () => {
  const reference = new Stage(FILES);
  await reference.takeOver();
  const whole = reference.checksums(OURS);
  for (let count = 1, hasEnded = false; !hasEnded; count++) {
    const stage = new Stage(FILES, { seed: count });
    const before = stage.checksums();
    if (count % 3 === 0) await stage.takeOver();
    const found = await stage.survey();
    const build = () => buildDirectory(stage.world, found, stage.options);
    hasEnded = await stage.crashIn(count, count % 4 === 0 ? "kill" : "power", build);
    if (stage.checksums(OURS).join().includes("cleanshutdown ")) expect(stage.checksums(OURS)).toEqual(whole);
    await stage.takeOver();
    expect([stage.checksums(), stage.checksums(OURS)]).toEqual([before, whole]);
  }
});
