/** A truncation keeps the producers of deleted batches, or notes that it lacks them. */
import { expect, test, vi } from "vitest";
import { snapshotFiles } from "../../../src/broker/log/files/derived-files.js";
import { segmentName } from "../../../src/broker/log/files/file-names.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { withoutProducers } from "../../../src/broker/log/resume-point.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { DiskFault } from "../../../src/platform/world/disk.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, Incarnation, openLog, synced } from "./world.js";

const RETRIED = { producer: { id: 1n, epoch: 0, sequence: 0 } };
const FIRST = 2;
const END = 6;

/** The only batch of a producer is deleted, and the snapshot of the first segment is corrupt. */
async function withCorruptSnapshot({ start = FIRST, hasLaterSnapshot = false }) {
  const disk = new MemoryDisk();
  let process = new Incarnation(disk);
  const log = await openLog(await process.open());
  append(log, RETRIED);
  append(log);
  await log.closeSegment();
  while (log.end < END) append(log);
  await synced(log);
  await log.deleteBelow(offset(start));
  const complete = await log.resumePoint(start);
  await log.saveForCheckpoint();
  if (hasLaterSnapshot)
    log.parts.files.writeSnapshot(END, snapshotFiles(END, log.parts.state.producers), log.parts.state);
  disk.damage(`data/t-0/${segmentName(FIRST, "snapshot")}`, (bytes) => Buffer.alloc(bytes.length));
  const restart = async () => {
    process.kill();
    process = new Incarnation(disk);
    return openLog(await process.open());
  };
  return { disk, log, complete, restart };
}

function failNextSnapshot(log: PartitionLog): void {
  vi.spyOn(log.parts.files, "writeSnapshot").mockImplementationOnce(() => {
    throw new DiskFault("full", "snapshot", "no space");
  });
}

test.each([FIRST, FIRST + 1])("an incomplete log that is emptied at %i still asks for its producers", async (start) => {
  const { complete, restart } = await withCorruptSnapshot({ start });
  let log = await restart();
  const wake = (log.repair.onCorrupt = vi.fn());
  await log.truncateTo(offset(start));
  expect([log.end, log.repair.lacksProducers, wake.mock.calls.length]).toEqual([start, true, 1]);
  log = await restart();
  expect(log.repair.lacksProducers).toBe(true);
  await log.repair.restoreSnapshot(() => Promise.resolve(complete));
  await log.repair.replay();
  expect([log.repair.isNeeded, append(log, RETRIED)]).toEqual([false, 0]);
});

test.each([FIRST, FIRST + 1])("a truncation to %i keeps the producers if it cannot save them", async (to) => {
  const { log } = await withCorruptSnapshot({});
  failNextSnapshot(log);
  await log.truncateTo(offset(to));
  expect(log.repair.lacksProducers).toBe(true);
  await log.repair.restoreSnapshot(() => Promise.resolve("absent"));
  await log.repair.replay();
  expect([log.repair.isNeeded, append(log, RETRIED)]).toEqual([false, 0]);
});

test.each([FIRST, FIRST + 2])("a truncation at the corrupt batch %i saves the producers first", async (at) => {
  const { disk, restart } = await withCorruptSnapshot({ hasLaterSnapshot: true });
  disk.damage(`data/t-0/${segmentName(FIRST, "log")}`, (bytes) => {
    const position = ((at - FIRST) * bytes.length) / (END - FIRST) + 70;
    return Buffer.from(bytes).fill(0, position, position + 5);
  });
  disk.put("data/t-0/suspect", new Uint8Array(0));
  let log = await restart();
  expect(log.repair.lacksProducers).toBe(true);
  await log.truncateTo(offset(at));
  log = await restart();
  expect([log.end, log.repair.isNeeded, append(log, RETRIED)]).toEqual([at, false, 0]);
});

test.each(["reset", "restart"])("a log is complete after a %s without producers, even if truncated", async (how) => {
  const log = await (await withCorruptSnapshot({})).restart();
  await (how === "reset" ? log.resetTo(offset(10)) : log.restartAt(withoutProducers(10)));
  append(log);
  append(log, RETRIED);
  await synced(log);
  failNextSnapshot(log);
  await log.truncateTo(offset(11));
  expect(log.repair.isNeeded).toBe(false);
});
