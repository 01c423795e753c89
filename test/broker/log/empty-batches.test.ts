/** Compaction leaves batches without records, and some readers cannot advance past such a batch. */
import { describe, expect, test } from "vitest";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { readBatchHeader, splitBatches } from "../../../src/protocol/records/batch.js";
import { MemoryDisk } from "./memory-disk.js";
import { Incarnation, NOW, append, batch, drawsFrom, emptyBatch, openLog, readAll, written } from "./world.js";

const SMALL = { segmentBytes: 2000, indexIntervalBytes: 200 };

function headersIn(bytes: Uint8Array) {
  return splitBatches(bytes).spans.map((span) => readBatchHeader(bytes, span.position));
}

function read(log: PartitionLog, from: number, upTo: number, maxBytes: number) {
  const plan = log.plan(offset(from), { maxBytes, upTo: offset(upTo), wholeFirstBatch: true, skipsEmpty: true });
  const lent = log.readNow(plan);
  const headers = headersIn(Buffer.concat(lent.parts));
  lent.release();
  return { plan, headers };
}

describe.each([1, 2, 3])("a read plan that skips empty batches, seed %i", (seed) => {
  test("starts at the first record from its offset, or returns the empty batches with a flag if no record follows", async () => {
    const draw = drawsFrom(seed);
    const disk = new MemoryDisk();
    const life = new Incarnation(disk);
    let log = await openLog(await life.open(), SMALL);
    for (let i = 0; i < 80; i++) {
      const count = 1 + draw(3);
      const next = draw(3) > 0 ? emptyBatch({ count }) : batch({ count, valueBytes: draw(300) });
      log.appendAsLeader(next, { epoch: epoch(1), nowMs: NOW, origin: "coordinator" });
    }
    await written(log);
    const all = headersIn(readAll(log));
    const check = () => {
      for (let from = 0; from < log.end; from++) {
        const upTo = draw(2) === 0 ? log.end : (all.find((one) => one.lastOffset >= from + draw(9))?.baseOffset ?? 0);
        if (upTo <= from) continue;
        const { plan, headers } = read(log, from, upTo, draw(2) === 0 ? 1 : 1000);
        const left = all.filter((one) => one.lastOffset >= from && one.baseOffset < upTo);
        const first = left.findIndex((one) => one.recordCount > 0);
        expect(plan.isEmpty).toBe(first < 0);
        expect(headers.length).toBeGreaterThan(0);
        expect(headers).toEqual(left.slice(Math.max(0, first)).slice(0, headers.length));
        expect(plan.begin).toBe(Math.max(from, headers[0]?.baseOffset ?? 0));
        if (first < 0) expect(plan.full).toBe(false);
      }
    };
    check();
    life.kill();
    log = await openLog(await new Incarnation(disk).open(), SMALL); // reopened, so that no batch is cached
    check();
  });
});

test("a read reports corruption if only empty batches precede it", async () => {
  const log = await openLog(await new Incarnation(new MemoryDisk()).open());
  log.appendAsLeader(emptyBatch(), { epoch: epoch(1), nowMs: NOW, origin: "coordinator" });
  for (let i = 0; i < 3; i++) append(log);
  await written(log);
  await log.markCorrupt(offset(1));
  expect(() => read(log, 0, log.end, 1000)).toThrow("corrupt from offset 1");
});
