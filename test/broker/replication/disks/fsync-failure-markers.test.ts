import { expect, onTestFinished, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import { SYNC_FAILED, UNSYNCED } from "../../../../src/broker/log/files/file-names.js";
import type { DirectorySlot } from "../../../../src/broker/replication/disks/directory-slot.js";
import { noteFailure } from "../../../../src/broker/replication/disks/fsync-failure-markers.js";
import { openLogDirectories } from "../../../../src/broker/replication/log-directories.js";
import { hostWorldFactory } from "../../../platform/host/world-factory.js";

test("at the next start, a failure record on another disk marks only the logs of the failed disk", async () => {
  const worlds = await hostWorldFactory();
  onTestFinished(() => worlds.end());
  const world = await worlds.world({ disk: "d" });
  const open = () => openLogDirectories(world, { paths: ["a", "b"], nodeId: nodeId(1), clusterId: null });
  const before = await open();
  await noteFailure(before, before.slots[1] as DirectorySlot);
  await before.each((one) => one.close(-1n));
  const logs = ["a/t-0", "b/t-1"];
  for (const log of logs) await world.disk.makeDirectory(log);

  const after = await open();
  expect(await Promise.all(logs.map((log) => world.disk.exists(`${log}/${SYNC_FAILED}`)))).toEqual([false, true]);
  await after.each((one) => one.close(-1n));
});

test("a directory that goes offline because of any file is marked itself, since the other disk may fail too", async () => {
  const worlds = await hostWorldFactory();
  onTestFinished(() => worlds.end());
  const world = await worlds.world({ disk: "d" });
  const directories = await openLogDirectories(world, { paths: ["a", "b"], nodeId: nodeId(1), clusterId: null });
  expect(directories.slots[1]?.absorbs(new DiskFault("failed", "b/t-1/0.index", "EIO"))).toBe(true);
  expect(await Promise.all(["a", "b"].map((path) => world.disk.exists(`${path}/${UNSYNCED}`)))).toEqual([false, true]);
  await directories.each((one) => one.close(-1n));
});
