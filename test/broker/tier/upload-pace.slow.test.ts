import { expect, test } from "vitest";
import { BLOCK_BYTES } from "../../../src/broker/tier/object-formats.js";
import { uploadPauseMs } from "../../../src/broker/tier/upload-pause-ms.js";
import { TIERED, TieredStage } from "./tiered-stage.js";

const RECORD_BYTES = 1_000_000;
const SEGMENT_RECORDS = 12;

test.each([
  { isPacing: true, readBytes: 199, pauseMs: 0 },
  { isPacing: true, readBytes: 200, pauseMs: 32 },
  { isPacing: true, readBytes: 201, pauseMs: 32 },
  { isPacing: false, readBytes: 201, pauseMs: 0 },
])(
  "with pacing $isPacing, $readBytes bytes read and 100 appended, an upload pauses $pauseMs ms",
  ({ pauseMs, ...facts }) => {
    expect(uploadPauseMs(BLOCK_BYTES, { ...facts, newerBytes: 100 })).toBe(pauseMs);
  },
);

/** @returns the time between the first and the last data object of one segment */
async function uploadMs(newerRecords: number, idleMs: number): Promise<number> {
  const settings = { "remote.storage.enable": "false", "internal.segment.bytes": String(12.5 * RECORD_BYTES) };
  const stage = await TieredStage.make(settings, [1]);
  await stage.write(SEGMENT_RECORDS + newerRecords, { bytes: RECORD_BYTES });
  await stage.sim.sleep(idleMs);
  const times: number[] = [];
  stage.bucket.onRequest = ({ key }) => void (key.endsWith(".log") && times.push(stage.wallMs));
  await stage.alter(TIERED);
  await stage.offloaded();
  expect(times.length).toBeGreaterThan(2);
  return Math.max(...times) - Math.min(...times);
}

test("an upload next to a producer is spread over time", async () => {
  expect(await uploadMs(1, 0)).toBeGreaterThan(240);
});

test("an upload that is not well ahead of the partition's writes runs at full speed", async () => {
  expect(await uploadMs(7, 0)).toBeLessThan(120);
});

test("an upload without producers runs at full speed", async () => {
  expect(await uploadMs(1, 10_000)).toBeLessThan(120);
});
