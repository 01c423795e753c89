/** Several batches of one segment are damaged at once, so that no single neighbor can be trusted. */
import assert from "node:assert/strict";
import { expect, test } from "vitest";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { FIELD_AT } from "../../../src/protocol/records/batch.js";
import { drawsFrom, type Draw } from "../../draws.js";
import { damageIn, flipped, modelOf, STOPS, type Batch } from "./flipped-logs.js";

const bitOf = ({ position }: Batch, byte: number, bit: number) => (position + byte) * 8 + bit;
/** The low bytes of the base offset are the most frequent, because their flips give plausible values. */
const BYTES = [
  4,
  6,
  7,
  7,
  7,
  7,
  FIELD_AT.length + 3,
  FIELD_AT.magic,
  FIELD_AT.lastDelta + 3,
  FIELD_AT.count + 3,
  100,
  100,
  100,
];

/** Reads one batch, after the log has located all corruption that the read finds. Returns null if it is corrupt. */
async function read(log: PartitionLog, at: number): Promise<Buffer | null> {
  for (let attempt = 0; attempt < 3 && at < log.end; attempt++) {
    try {
      const lent = log.readNow(log.plan(offset(at), { maxBytes: 1, upTo: log.writtenEnd, wholeFirstBatch: true }));
      const bytes = Buffer.concat(lent.parts);
      lent.release();
      return bytes;
    } catch (error) {
      log.repair.mark(damageIn(error));
      await log.repair.locate();
    }
  }
  return null;
}

function drawDamage(draw: Draw, batches: readonly Batch[]): Map<Batch, number> {
  const { path } = batches[draw(batches.length)] as Batch;
  const damaged = batches.filter((batch) => batch.path === path && draw(5) < 3);
  return new Map(damaged.map((batch) => [batch, bitOf(batch, BYTES[draw(BYTES.length)] ?? 0, draw(8))]));
}

test.each(STOPS)("a log serves its intact batches, and no others, between corrupt ones: %s", async (stop) => {
  const model = await modelOf("plain", stop);
  const failed: string[] = [];
  for (let seed = 0; seed < 200; seed++) {
    const damage = drawDamage(drawsFrom(seed), model.batches);
    const path = [...damage.keys()][0]?.path;
    if (path === undefined) continue;
    const { log, life } = await flipped(model, stop, path, ...damage.values());
    for (const [i, batch] of model.batches.entries()) {
      const bytes = await read(log, batch.baseOffset);
      if (bytes === null ? !damage.has(batch) : !bytes.equals(batch.content)) failed.push(`seed ${seed}: batch ${i}`);
    }
    if (log.end > model.end) failed.push(`seed ${seed}: the log ends at ${log.end}`);
    life.kill();
  }
  expect(failed).toEqual([]);
});

test("the corrupt range of a compacted log begins at the first of two raised base offsets", async () => {
  const model = await modelOf("compacted", "running");
  const [before, first, second] = model.batches as [Batch, Batch, Batch];
  assert.deepEqual([first.baseOffset, second.baseOffset, model.batches[6]?.baseOffset], [1, 4, 24]);
  const { log, life } = await flipped(model, "running", first.path, bitOf(first, 7, 4), bitOf(second, 7, 4));
  log.repair.mark(second.baseOffset);
  expect((await log.repair.find())[0]?.base).toBe(before.lastOffset + 1);
  life.kill();
});
