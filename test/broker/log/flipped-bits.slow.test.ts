/**
 * Flips every bit that no checksum covers: the base offset, length, leader epoch and magic of batches, and the derived
 * files. By default each bit is flipped once per kind of log and kind of shutdown, rotating through the batches.
 * KONTIKI_FLIPS=all flips it in every batch, which takes several minutes.
 */
import assert from "node:assert/strict";
import { describe, expect, test } from "vitest";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { decodeCheckpoint, encodeCheckpoint } from "../../../src/broker/log/directory/checkpoint-file.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { baseOffsetAt, leaderEpochAt } from "../../../src/protocol/records/batch.js";
import * as logs from "./flipped-logs.js";
import { FOLDER, KINDS, NEWEST_EPOCH, STOPS, type Batch, type Model, type Stop } from "./flipped-logs.js";
import { NOW, readAll, recordsOf } from "./world.js";

const ALL = process.env["KONTIKI_FLIPS"] === "all";
const LONG = { timeout: ALL ? 3_600_000 : 120_000 };
const UNCHECKED_BITS = 17 * 8;
const TOOLS = { keysMaxBytes: 1 << 16, pace: () => Promise.resolve(true) };

/** Recognizes the two kinds of bit flip that cannot be detected from this disk alone. See docs/operate/recovery.md. */
function isPlausible({ batches, kind }: Model, stop: Stop, i: number, bit: number): boolean {
  const [before, batch, after] = [batches[i - 1], batches[i] as Batch, batches[i + 1]];
  const bytes = Buffer.from(batch.content);
  bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
  const [base, epoch] = [baseOffsetAt(bytes), leaderEpochAt(bytes)];
  const isBelow = after === undefined ? base <= batch.lastOffset + 1 : base + batch.lastOffsetDelta < after.baseOffset;
  const staysInGap = base > (before?.lastOffset ?? -1) && isBelow;
  if (base !== batch.baseOffset) return kind === "compacted" && staysInGap;
  // The log cannot tell whether this epoch or the previous batch's is wrong, and treats the previous batch as corrupt.
  const isInOrder = epoch >= (batches[i - 2]?.leaderEpoch ?? 0) && epoch <= (after?.leaderEpoch ?? NEWEST_EPOCH);
  return epoch !== batch.leaderEpoch && stop === "crash" && isInOrder;
}

/** Operations that may run on a corrupt log before its repair. None may fail or make the repair impossible. */
const FIRST: readonly ((log: PartitionLog, model: Model, hurt: Batch) => Promise<unknown>)[] = [
  () => Promise.resolve(),
  (log, _, hurt) => log.truncateTo(offset(Math.min(log.intact.end, hurt.baseOffset))),
  (log, _, hurt) => log.truncateTo(offset(Math.min(log.intact.end, hurt.lastOffset + 1))),
  (log, { end }) => log.truncateTo(offset(Math.min(log.intact.end, end - 1))),
  (log) => {
    log.configure({ ...log.parts.state.settings, retentionMs: 3_600_000 });
    return log.maintain({ nowMs: NOW + 60_000, upTo: log.end });
  },
];

async function flipInBatch(model: Model, stop: Stop, i: number, bit: number): Promise<void> {
  const { batches } = model;
  const hurt = batches[i] as Batch;
  const { log, life, disk } = await logs.flipped(model, stop, hurt.path, hurt.position * 8 + bit);
  const impossible = log.repair.dropEpochsAbove(NEWEST_EPOCH); // as a leader does
  if (impossible !== null) await log.markCorrupt(impossible);
  if (model.kind === "compacted" && log.recovery.cutBytes > 0) {
    // After a gap, the end offset of the last batches cannot be verified, so they are quarantined and reported.
    assert.ok(i >= batches.length - 2 && log.recovery.lostBelowDurable);
    assert.ok(disk.names(FOLDER).some((name) => name.endsWith(".damaged")));
    return logs.repair(log, model);
  }
  assert.equal(log.recovery.cutBytes, 0);
  if (model.kind !== "compacted") assert.equal(log.end, model.end);
  const readable = batches.filter(({ lastOffset }) => lastOffset < log.end);
  const at = logs.readEverywhere(log, readable, bit) ?? (log.intact.end < log.end ? log.intact.end : null);
  assert.ok(at !== null && at <= hurt.lastOffset, `the damage is said to be at ${at}`);
  await logs.search(log, batches, batches.slice(Math.max(0, i - 1), i + 2));

  const turn = (bit + i) % (FIRST.length + 2);
  if (turn === FIRST.length) await giveUp(log, model, hurt, at);
  else if (turn > FIRST.length && model.kind === "compacted") await compact(log, model);
  else {
    await FIRST[turn]?.(log, model, hurt);
    await logs.repair(log, model);
  }
  life.kill();
  assert.deepEqual([life.failures, life.halted, disk.violations], [[], null, []]);
}

/**
 * Repairs the log as the only replica. The checksummed bytes are intact, so little is lost and no record changes its
 * offset.
 */
async function giveUp(log: PartitionLog, { batches, kind }: Model, hurt: Batch, at: number): Promise<void> {
  log.repair.mark(at);
  const lost = (await log.repair.find()).filter(({ isKept }) => !isKept);
  await log.repair.giveUp();
  const written = recordsOf(Buffer.concat(batches.map(({ content }) => content)));
  const isLost = (one: { offset: number }) => lost.some(({ base, next }) => one.offset >= base && one.offset < next);
  assert.deepEqual(
    recordsOf(readAll(log)),
    written.filter((one) => !isLost(one) && one.offset < log.end),
  );
  if (kind === "transactional")
    assert.ok(lost.every(({ base, next }) => base <= hurt.lastOffset + 1 && next >= hurt.baseOffset));
  if (kind === "plain" && log.recovery.damagedAt === null) assert.deepEqual(lost, []);
  assert.equal(log.intact.end, log.end);
}

/** A compaction pass stops at the corruption or copies it unchanged. It never changes a record's offset. */
async function compact(log: PartitionLog, { batches }: Model): Promise<void> {
  await log.compaction.run({ nowMs: NOW, upTo: log.end, forgetBelow: log.end }, TOOLS);
  const written = new Map(
    recordsOf(Buffer.concat(batches.map((one) => one.content))).map((one) => [one.offset, one.value]),
  );
  for (const { baseOffset } of batches.filter((one) => one.baseOffset < log.end)) {
    try {
      const lent = log.readNow(log.plan(offset(baseOffset), { maxBytes: 1, upTo: log.end, wholeFirstBatch: true }));
      for (const one of recordsOf(Buffer.concat(lent.parts))) assert.equal(one.value, written.get(one.offset));
      lent.release();
    } catch (error) {
      logs.damageIn(error);
    }
  }
}

/** @returns the cases that failed */
async function failures(cases: readonly (readonly [name: string, run: () => Promise<void>])[]): Promise<string[]> {
  const failed: string[] = [];
  for (const [name, run] of cases)
    await run().catch((error: unknown) => failed.push(`${name}: ${String(error).replace(/\s+/g, " ")}`));
  return failed.length > 5 ? [...failed.slice(0, 5), `${failed.length} in all`] : failed;
}

describe.each(KINDS)("a %s log", (kind) => {
  test.each(STOPS)(
    "serves no batch with a flipped bit outside its checksum, and is repaired: %s",
    LONG,
    async (stop) => {
      const model = await logs.modelOf(kind, stop);
      expect(new Set(model.batches.map(({ path }) => path)).size).toBe(3);
      const shift = KINDS.indexOf(kind) * STOPS.length + STOPS.indexOf(stop);
      const cases = model.batches.flatMap((_, i) =>
        Array.from({ length: UNCHECKED_BITS }, (_, bit) => bit)
          .filter((bit) => (ALL || (bit * 5 + shift) % model.batches.length === i) && !isPlausible(model, stop, i, bit))
          .map(
            (bit) => [`batch ${i}, byte ${bit >> 3}, bit ${bit & 7}`, () => flipInBatch(model, stop, i, bit)] as const,
          ),
      );
      expect(cases.length).toBeGreaterThan(120);
      expect(await failures(cases)).toEqual([]);
    },
  );
});

test.each(["clean stop", "late crash"] as const)(
  "a flipped bit in an index, a snapshot or a checkpoint changes nothing that is served: %s",
  LONG,
  async (stop) => {
    const model = await logs.modelOf("transactional", stop);
    const paths = [FOLDER, "data"].flatMap((folder) =>
      model.disk
        .names(folder)
        .filter((name) => /index$|txnsum$|snapshot$|producers$|checkpoint$/.test(name))
        .map((name) => `${folder}/${name}`),
    );
    const flip = async (path: string, bit: number) => {
      const { log, life } = await logs.flipped(model, stop, path, bit);
      const impossible = log.repair.dropEpochsAbove(NEWEST_EPOCH);
      assert.deepEqual([log.start, log.end], [0, model.end]);
      const damaged = logs.readEverywhere(log, model.batches, bit);
      const refused = await logs.search(
        log,
        model.batches,
        model.batches.filter((_, i) => (i + bit) % 3 === 0),
      );
      assert.deepEqual([impossible, damaged, refused, logs.factsOf(log)], [null, null, 0, model.facts]);
      await log.truncateTo(offset(1 + (bit % (model.end - 1))));
      await logs.repair(log, model);
      life.kill();
      assert.deepEqual([life.failures, life.halted], [[], null]);
    };
    const cases = paths.flatMap((path, i) =>
      Array.from({ length: model.disk.file(path).length * 8 }, (_, bit) => bit)
        .filter((bit) => ALL || (bit + i) % 37 === 0)
        .map((bit) => [`${path}, byte ${bit >> 3}, bit ${bit & 7}`, () => flip(path, bit)] as const),
    );
    expect(cases.length).toBeGreaterThan(100);
    expect(await failures(cases)).toEqual([]);
  },
);

test("no flipped bit raises a log start offset, and a file that an older build has rewritten is read", async () => {
  const model = await logs.modelOf("plain", "clean stop");
  const { log, life } = await logs.opened(model, model.disk);
  await log.raiseStart(offset(12));
  life.kill();
  const bytes = model.disk.file("data/log-start-offset-checkpoint");
  expect(decodeCheckpoint(bytes)).toEqual(new Map([["t-0", 12]]));
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const changed = Buffer.from(bytes);
    changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    expect(decodeCheckpoint(changed)?.get("t-0") ?? 12).toBe(12);
  }
  const [, sum] = /~crc32c 0 (\d+)/.exec(bytes.toString()) ?? [];
  const rewritten = encodeCheckpoint(
    new Map([
      ["t-0", 14],
      ["~crc32c-0", Number(sum)],
    ]),
  );
  expect(decodeCheckpoint(rewritten)).toEqual(new Map([["t-0", 14]]));
});

test("checksums are verified for batches that may have left the page cache", async () => {
  const model = await logs.modelOf("plain", "clean stop");
  const { log } = await logs.opened(model, model.disk);
  await log.truncateTo(offset(0));
  expect(log.parts.state.checkedFrom).toBe(0); // the same state as in the process that created the log
  await logs.repair(log, model);
  const last = model.batches.at(-1) as Batch;
  model.disk.damage(last.path, (bytes) => bytes.fill(0, last.position + 70, last.position + 71));
  for (let round = 0; round < 2; round++) await log.maintain({ nowMs: NOW, upTo: log.end });
  expect(logs.readEverywhere(log, model.batches)).toBe(last.baseOffset);
});
