/**
 * Opening a log fails when the process has no free file descriptor. The retry must give the same guarantees as a
 * successful first attempt.
 */
import { expect, test } from "vitest";
import { DiskFault } from "../../../src/platform/world/disk.js";
import { MemoryDisk } from "./memory-disk.js";
import { Incarnation, append, openLog, synced } from "./world.js";

/** Fails the next open of a matching file for lack of file descriptors. */
function refuseOnce({ view }: Incarnation, which: RegExp): void {
  const open = view.open.bind(view);
  let refused = false;
  view.open = (path, options) => {
    if (refused || !which.test(path)) return open(path, options);
    refused = true;
    throw new DiskFault("crowded", path, "EMFILE");
  };
}

test("a new log that had to wait for a file descriptor survives a power loss", async () => {
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const directory = await life.open();
  refuseOnce(life, /\.log$/);
  await expect(openLog(directory)).rejects.toMatchObject({ code: "crowded" });
  const log = await openLog(directory);
  append(log);
  await synced(log);
  life.kill();
  disk.powerLoss(() => 0); // keeps only synced data
  const next = await openLog(await new Incarnation(disk).open());
  expect([next.end, next.recovery.lostBelowDurable]).toEqual([1, false]);
});

test("a new log of a non-durable topic reports no loss after an earlier host crash", async () => {
  const disk = new MemoryDisk();
  const before = new Incarnation(disk);
  await before.open();
  before.kill();
  disk.powerLoss(() => 0);
  const life = new Incarnation(disk);
  const directory = await life.open();
  refuseOnce(life, /\.log$/);
  await expect(openLog(directory, {}, { durable: false })).rejects.toMatchObject({ code: "crowded" });
  expect((await openLog(directory, {}, { durable: false })).recovery.lostBelowDurable).toBe(false);
});

test("a failed fsync at startup is reported as a disk failure, even if no descriptor is free for its marker file", async () => {
  const disk = new MemoryDisk();
  const before = new Incarnation(disk);
  const log = await openLog(await before.open());
  append(log);
  await synced(log);
  before.kill();
  const life = new Incarnation(disk);
  const directory = await life.open();
  disk.failSyncs = true;
  refuseOnce(life, /unsynced$/);
  await expect(openLog(directory)).rejects.toMatchObject({ code: "failed" });
});
