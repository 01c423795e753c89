/** The batches that fill a gap in the offsets have no timestamp, so a segment's age counts from the next batch. */
import { expect, test } from "vitest";
import { emptyBatches } from "../../../src/broker/log/repair/empty-batches.js";
import { epoch } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { MemoryDisk } from "./memory-disk.js";
import { Incarnation, NOW, openLog, synced, turns } from "./world.js";

const SETTINGS = { cleanupCompact: true, cleanupDelete: false, segmentMs: 5000, maxCompactionLagMs: 1000 };

// The largest gap fills a segment of its own.
test.each([2e9, 4e9])("a log rolls and becomes overdue for compaction after a gap of %i offsets", async (next) => {
  const disk = new MemoryDisk();
  const directory = await new Incarnation(disk).open();
  let log = await openLog(directory, SETTINGS);
  const stamped = (timestamp: number) => buildBatch([{ key: Buffer.from("k"), value: Buffer.from("v"), timestamp }]);
  for (const batch of [...emptyBatches({ base: 0, next }, 0), stamped(NOW), stamped(NOW + 5001)])
    log.appendAsLeader(batch, { epoch: epoch(0), nowMs: NOW, origin: "coordinator" });
  await synced(log);
  await turns(100);
  const overdueMs = async () => {
    await log.compaction.loadTimes();
    return log.compaction.backlog({ nowMs: NOW + 6000, upTo: log.end, forgetBelow: log.end })?.overdueMs;
  };
  expect(await overdueMs()).toBe(5000);
  await log.close();
  await directory.close(1n);
  log = await openLog(await new Incarnation(disk).open(), SETTINGS);
  expect(await overdueMs()).toBe(5000);
});
