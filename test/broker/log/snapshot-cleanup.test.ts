import { expect, test } from "vitest";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { snapshotFiles } from "../../../src/broker/log/files/derived-files.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, Incarnation, openLog, synced } from "./world.js";

test.each([
  [1, [7, 8]],
  [2, [2, 7, 8]],
  [3, [2, 7, 8]],
  [4, [4, 7, 8]],
])("the last snapshot at or below the log start offset %i is kept, besides the newest two", async (start, kept) => {
  const log = await openLog(await new Incarnation(new MemoryDisk()).open());
  for (let i = 0; i < 8; i++) append(log);
  await synced(log);
  await log.raiseStart(offset(start));
  const { files, state } = log.parts;
  for (const at of [2, 4, 6, 7, 8]) files.writeSnapshot(at, snapshotFiles(at, state.producers), state);
  expect(files.snapshots).toEqual(kept);
});
