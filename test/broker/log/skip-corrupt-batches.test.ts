/** Several batches of one segment are corrupt at the same time, so no single neighboring batch can be trusted. */
import assert from "node:assert/strict";
import { expect, test } from "vitest";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { skipCorruptBatches } from "../../../src/broker/log/recover/skip-corrupt-batches.js";
import { classifyBadBatch } from "../../../src/broker/log/recover/torn-tail-or-corruption.js";
import type { Segment } from "../../../src/broker/log/segment.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { FIELD_AT, leaderEpochAt, stampBase } from "../../../src/protocol/records/batch.js";
import { drawsFrom, type Draw } from "../../draws.js";
import { copy, damageIn, flipped, FOLDER, modelOf, opened, STOPS, type Batch } from "./flipped-logs.js";
import { MemoryDisk } from "./memory-disk.js";
import { batch as newBatch, Incarnation, openLog, synced } from "./world.js";

const bitOf = ({ position }: Batch, byte: number, bit: number) => (position + byte) * 8 + bit;
/** The low bytes of the base offset are chosen most often, because flips there give plausible values. */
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

test.each([
  ["in the last segment", 13, { 14: 100 }],
  ["at the end of a segment", 5, { 6: 100 }],
  ["before a wholly corrupt segment", 5, { 6: 100, 7: 100, 8: 100, 9: 100, 10: 100, 11: 100 }],
  ["before another raised epoch", 1, { 2: 12 }],
])("recovery finds a raised leader epoch that corrupt batches follow: %s", async (_, raised, others) => {
  const model = await modelOf("plain", "crash");
  const disk = model.disk.afterPowerLoss("everything");
  const damage = Object.entries({ [raised]: 13, ...others }); // bytes 12 to 15 are the leader epoch
  for (const [i, byte] of damage) {
    const { path, position } = model.batches[Number(i)] as Batch;
    const at = position + byte;
    disk.damage(path, (bytes) => bytes.fill((bytes[at] ?? 0) ^ 32, at, at + 1));
  }
  const { log, life } = await opened(model, disk);
  const corrupt = model.batches.flatMap(({ baseOffset }, i) =>
    log.repair.intactFrom(baseOffset) > baseOffset ? [i] : [],
  );
  expect(corrupt).toEqual(damage.map(([i]) => Number(i)));
  expect([log.end, log.lastEpoch]).toEqual([model.end, model.batches.at(-1)?.leaderEpoch]);
  life.kill();
});

const KINDS_AND_STOPS = (["plain", "compacted"] as const).flatMap((kind) => STOPS.map((stop) => [kind, stop] as const));

test.each(KINDS_AND_STOPS)(
  "a lowered leader epoch does not cause the loss of the preceding batch: %s, %s",
  async (kind, stop) => {
    const model = await modelOf(kind, stop);
    const failed: string[] = [];
    for (const [i, lowered] of model.batches.entries()) {
      const [earlier, before] = [model.batches[i - 2], model.batches[i - 1]];
      if (earlier === undefined || before === undefined) continue;
      const epochBit = bitOf(lowered, 15, Math.log2(lowered.leaderEpoch & -lowered.leaderEpoch));
      // The preceding batch is the first of its segment, or follows a corrupt batch.
      const others = earlier.path === lowered.path ? [bitOf(earlier, 100, 0)] : [];
      const { log, life } = await flipped(model, stop, lowered.path, epochBit, ...others);
      if (others.length > 0) await read(log, earlier.baseOffset);
      const served = await read(log, before.baseOffset);
      // Without a checkpoint, the epochs 8, 9, 8, 9 could also result from a raised second epoch, so only a repair can
      // decide.
      const bytes = served === null && stop === "crash" ? await log.repair.readDoubted(before.baseOffset) : served;
      if (bytes === null) failed.push(`batch ${i - 1} is corrupt`);
      else if (!bytes.equals(before.content)) failed.push(`batch ${i - 1} has epoch ${leaderEpochAt(bytes)}`);
      life.kill();
    }
    // In a compacted log, nothing confirms the base offset after a corrupt batch (batches 1 and 13). Epochs are also not
    // compared across a gap, so the epoch of batch 12 counts as raised.
    const limits = ["batch 1 is corrupt", "batch 12 has epoch 8", "batch 13 is corrupt"];
    expect(failed).toEqual(kind === "compacted" && stop === "crash" ? limits : []);
  },
);

const withoutEpoch = (batch: Buffer) => Buffer.from(batch).fill(0, FIELD_AT.magic - 4, FIELD_AT.magic);

test.each(KINDS_AND_STOPS)("a flipped leader epoch loses no records: %s, %s", async (kind, stop) => {
  const model = await modelOf(kind, stop);
  const failed: string[] = [];
  for (const [i, damaged] of model.batches.entries())
    for (const bit of [0, 1, 2, 3, 4]) {
      const { log, life } = await flipped(model, stop, damaged.path, bitOf(damaged, 15, bit));
      for (const [k, { baseOffset, content }] of model.batches.entries()) {
        const bytes = (await read(log, baseOffset)) ?? (await log.repair.readDoubted(baseOffset));
        if (bytes !== null && withoutEpoch(bytes).equals(withoutEpoch(content))) continue;
        const isSalvageable = bytes === null && (await log.repair.find()).every(({ isKept }) => isKept);
        failed.push(`batch ${i}, bit ${bit}: batch ${k} is ${isSalvageable ? "salvageable" : "lost"}`);
      }
      life.kill();
    }
  // The flip gives batch 8 the checkpoint's epoch for the preceding gap, which a wrong base offset would also explain.
  expect(failed).toEqual(kind === "compacted" && stop !== "crash" ? ["batch 8, bit 0: batch 8 is salvageable"] : []);
});

test.each(STOPS)(
  "a flipped base offset in a compacted log is not mistaken for a suspect leader epoch: %s",
  async (stop) => {
    const model = await modelOf("compacted", stop);
    const failed: string[] = [];
    for (const [i, damaged] of model.batches.entries())
      for (const bit of [0, 1, 2, 3, 4, 5]) {
        const { log, life } = await flipped(model, stop, damaged.path, bitOf(damaged, 7, bit));
        log.repair.mark(damaged.baseOffset);
        for (const { base } of (await log.repair.locate()).flatMap(({ ranges }) => ranges)) {
          const bytes = await log.repair.readDoubted(base);
          if (bytes !== null && !model.batches.some(({ content }) => content.equals(bytes)))
            failed.push(`${i}, ${bit}`);
        }
        life.kill();
      }
    expect(failed).toEqual([]);
  },
);

test("if a flipped bit fits two original leader epochs, the batch is restored with the later one", async () => {
  const model = await modelOf("plain", "crash");
  const first = model.batches[4] as Batch; // epochs 1, 4, 4 become 1, 5, 4
  const { log, life } = await flipped(model, "crash", first.path, bitOf(first, 15, 0));
  await log.repair.locate();
  expect(await log.repair.readDoubted(first.baseOffset)).toEqual(first.content);
  life.kill();
});

test("a batch with a suspect leader epoch is not reported as lost while its segment awaits another scan", async () => {
  const model = await modelOf("plain", "crash");
  const doubted = model.batches[1] as Batch;
  const { log, life } = await flipped(model, "crash", doubted.path, bitOf(doubted, 15, 4));
  await log.repair.locate();
  log.repair.mark((model.batches[4] as Batch).baseOffset);
  await expect(log.repair.readDoubted(doubted.baseOffset)).rejects.toMatchObject({ code: "closed" });
  await log.repair.locate();
  expect(await log.repair.readDoubted(doubted.baseOffset)).toEqual(doubted.content);
  life.kill();
});

test.each(STOPS)("a flipped base offset after destroyed bytes loses only its own batch: %s", async (stop) => {
  const model = await modelOf("plain", stop);
  const failed: string[] = [];
  // Batches 6 to 11 are a sealed segment.
  const path = model.batches[6]?.path;
  assert.deepEqual(
    [5, 11, 12].map((i) => model.batches[i]?.path === path),
    [false, true, false],
  );
  for (const found of [8, 9, 10, 11])
    for (const changed of [found, found + 1].filter((i) => i <= 11))
      for (const mask of changed === 11 ? [1, 2, 4, 8, 16, 32] : [1, 2, 3, 4, 7, 8, 16, 32]) {
        const [first, batch] = [model.batches[found] as Batch, model.batches[changed] as Batch];
        const disk = model.disk.afterPowerLoss("everything");
        const at = batch.position + 7;
        const damage = () =>
          disk.damage(batch.path, (bytes) =>
            bytes.fill(0, 0, first.position).fill((bytes[at] ?? 0) ^ mask, at, at + 1),
          );
        if (stop !== "running") damage();
        const { log, life } = await opened(model, disk);
        if (stop === "running") damage();
        for (const [i, { baseOffset, content }] of model.batches.entries()) {
          const bytes = await read(log, baseOffset);
          const isDamaged = i === changed || (i >= 6 && i < found);
          if (bytes === null ? !isDamaged : !bytes.equals(content))
            failed.push(`${found}, ${changed} ^ ${mask}: batch ${i}`);
        }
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

/** A closed segment whose one-record batches have these offsets, and a second segment. */
async function withGaps(bases: readonly number[]) {
  const disk = new MemoryDisk();
  const batches = [...bases, 1000].map((base) => {
    const bytes = newBatch({ valueBytes: 200 });
    stampBase(bytes, 0, { offset: base, epoch: 1 });
    return Buffer.from(bytes);
  });
  const size = batches[0]?.length ?? 0;
  const settings = { cleanupCompact: true, segmentBytes: bases.length * size, indexIntervalBytes: 200 };
  const writer = new Incarnation(disk);
  const directory = await writer.open();
  const written = await openLog(directory, settings);
  for (const one of batches) copy(written, one);
  await synced(written);
  await written.close().then(() => directory.close(-1n));
  writer.kill();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), settings);
  const flip = (index: number, byte: number, bit: number) =>
    disk.damage(`${FOLDER}/00000000000000000000.log`, (bytes) => {
      const at = index * size + byte;
      return bytes.fill((bytes[at] ?? 0) ^ (1 << bit), at, at + 1);
    });
  return { life, log, batches, size, flip };
}

test.each([false, true])(
  "a read serves no batch whose corrupt base offset overlaps later batches; approximate read: %s",
  async (roughNext) => {
    const { life, log, batches, size, flip } = await withGaps(Array.from({ length: 40 }, (_, i) => 2 * i));
    for (const index of [1, 2]) flip(index, 7, 4); // offsets 2 and 4 become 18 and 20
    const options = { maxBytes: 20 * size, roughNext, upTo: log.writtenEnd, wholeFirstBatch: true };
    const served: Buffer[] = [];
    for (let from = 0, attempt = 0; attempt < 4; attempt++) {
      try {
        const lent = log.readNow(log.plan(offset(from), options));
        served.push(Buffer.concat(lent.parts));
        lent.release();
        from = 1;
      } catch (error) {
        log.repair.mark(damageIn(error)); // the reader retries before the scan has located the range
      }
    }
    expect(served.map((bytes) => bytes.length)).toEqual([batches[0]?.length]);
    life.kill();
  },
);

test("batches with offset gaps after a corrupt batch count as intact, even if no compaction is recorded", async () => {
  const { life, log, size, flip } = await withGaps([0, 1, 5, 6, 9]);
  flip(1, 100, 0);
  const { services, segments } = log.parts.state;
  const bad = { file: (segments[0] as Segment).file, position: size, base: 1, size: 5 * size };
  const known = { following: { base: 10, epoch: 1 }, durable: 10, cacheIsWhole: true, compactedTo: 0 };
  expect(await classifyBadBatch(services.buffers, bad, known)).toMatchObject({ next: 5, position: 2 * size });
  life.kill();
});

test("guessing the length of a batch reads a bad sector in it only once more", async () => {
  const { life, log, size } = await withGaps(Array.from({ length: 40 }, (_, i) => i));
  const { file } = log.parts.state.segments[0] as Segment;
  const read = file.read.bind(file);
  let failures = 0;
  file.read = (at, into) => {
    if (at > 100 || at + into.length <= 100) return read(at, into);
    failures++;
    return read(at, into.subarray(0, 100 - at));
  };
  const skipped = await skipCorruptBatches({ file, position: 0, base: 0, size: 40 * size }, null);
  expect([skipped, failures]).toMatchObject([{ intact: { position: size } }, 2]);
  life.kill();
});
