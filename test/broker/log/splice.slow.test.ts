/** A log whose corrupt ranges are replaced equals the log that was written, including everything derived from it. */
import { expect, test } from "vitest";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import type { CorruptRange } from "../../../src/broker/log/recover/corrupt-range.js";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import { stampBase } from "../../../src/protocol/records/batch.js";
import { buildMarker } from "../../../src/protocol/records/control-records.js";
import { copy, factsOf, FOLDER, modelOf, opened, readEverywhere, STOPS } from "./flipped-logs.js";
import type { Batch, Model } from "./flipped-logs.js";
import { MemoryDisk } from "./memory-disk.js";
import { batch as buildOne, Incarnation, NOW, openLog, readAll, synced, turns } from "./world.js";

type Damage = (disk: MemoryDisk, batch: Batch) => void;

const DAMAGES: Record<string, Damage> = {
  "a changed record": (disk, { path, position }) =>
    disk.damage(path, (bytes) => bytes.fill(~(bytes[position + 65] ?? 0), position + 65, position + 66)),
  "zeros across two batches": (disk, { path, position }) =>
    disk.damage(path, (bytes) => bytes.fill(0, position + 20, Math.min(bytes.length, position + 150))),
  "a file that ends at a batch": (disk, { path, position }) =>
    disk.damage(path, (bytes) => bytes.subarray(0, position)),
  "a file that ends within a header": (disk, { path, position }) =>
    disk.damage(path, (bytes) => bytes.subarray(0, position + 20)),
  "a file that lacks its last byte": (disk, { path }) => disk.damage(path, (bytes) => bytes.subarray(0, -1)),
  "a removed file": (disk, { path }) => disk.remove(path),
};

async function repair(log: PartitionLog, { batches }: Model, lacking: Batch | null = null): Promise<void> {
  async function* source({ base, next }: CorruptRange) {
    for (const batch of batches)
      if (batch.baseOffset >= base && batch.lastOffset < next && batch !== lacking)
        yield await Promise.resolve(batch.content);
  }
  const isLacking = ({ base, next }: CorruptRange) => base === lacking?.baseOffset && next === lacking.lastOffset + 1;
  for (let round = 0; round < 5; round++) {
    await log.repair.checkFiles();
    log.repair.mark(readEverywhere(log, batches) ?? log.end - 1);
    const segments = (await log.repair.locate()).filter(({ ranges }) => !ranges.every(isLacking));
    for (const { base } of segments) expect(await log.repair.splice(base, source)).toMatchObject({ isReadable: true });
    if (segments.length === 0) break;
  }
  await log.repair.replay();
  await log.repair.finish();
}

function expectAsWritten(log: PartitionLog, model: Model, where: string): void {
  expect(readAll(log), where).toEqual(Buffer.concat(model.batches.map(({ content }) => content)));
  expect(factsOf(log), where).toEqual(model.facts);
  expect(log.repair.isNeeded, where).toBe(false);
}

/** Corruption in the newest segment looks like a torn write, after which a replica fetches the rest as usual. */
const inClosedSegments = ({ batches }: Model) => batches.filter(({ path }) => path !== batches.at(-1)?.path);

for (const kind of ["plain", "transactional"] as const)
  test.each(STOPS)(`a ${kind} log is repaired after any corruption: %s`, async (stop) => {
    const model = await modelOf(kind, stop);
    for (const [name, damage] of Object.entries(DAMAGES))
      for (const batch of stop === "running" ? model.batches : inClosedSegments(model)) {
        const where = `${name}, at offset ${batch.baseOffset}`;
        const disk = model.disk.afterPowerLoss("everything");
        if (stop !== "running") damage(disk, batch);
        const { log, life } = await opened(model, disk);
        if (stop === "running") damage(disk, batch);
        await repair(log, model);
        expectAsWritten(log, model, where);
        expect(
          disk.names(FOLDER).filter((file) => /suspect|damaged|cleaned/.test(file)),
          where,
        ).toEqual([]);
        life.kill();
        expect([life.failures, life.halted, disk.violations], where).toEqual([[], null, []]);
        const again = await opened(model, disk.afterPowerLoss("nothing"));
        expectAsWritten(again.log, model, `${where}, after a power loss`);
        again.life.kill();
      }
  });

test("a batch that no replica supplies stays corrupt across a restart, and can be repaired later", async () => {
  const model = await modelOf("transactional", "clean stop");
  for (const batch of inClosedSegments(model)) {
    const where = `offset ${batch.baseOffset}`;
    const disk = model.disk.afterPowerLoss("everything");
    disk.remove(batch.path);
    const first = await opened(model, disk);
    await repair(first.log, model, batch);
    const lacking = [{ base: batch.baseOffset, next: batch.lastOffset + 1 }];
    expect(first.log.repair.ranges, where).toEqual(lacking);
    first.life.kill();
    const { log, life } = await opened(model, disk.afterPowerLoss("nothing"));
    expect(log.repair.ranges, where).toEqual(lacking);
    log.repair.isExpected = true;
    expect(() => factsOf(log), where).toThrow("unknown until its records have been repaired");
    await repair(log, model);
    expectAsWritten(log, model, where);
    life.kill();
  }
});

test.each([
  ["a changed record", false],
  ["a removed file", false],
  ["zeros across two batches", true],
] as const)("a power loss at any step of a repair loses nothing: %s, partial: %s", async (name, isPartial) => {
  const model = await modelOf("transactional", "clean stop");
  const marker = model.batches[8] as Batch;
  let isInterrupted = true;
  for (let step = 1; isInterrupted; step++) {
    const disk = model.disk.afterPowerLoss("everything");
    DAMAGES[name]?.(disk, marker);
    const first = await opened(model, disk);
    disk.failAt = disk.steps + step;
    const isRepaired = repair(first.log, model, isPartial ? marker : null).then(
      () => true,
      () => false,
    );
    const isDown = async () => {
      while (disk.steps < disk.failAt && !first.life.view.dead) await turns(1);
      return false;
    };
    isInterrupted = !(await Promise.race([isRepaired, isDown()]));
    first.life.kill();
    for (const kept of ["nothing", "names", "half", "everything"] as const) {
      const { log, life } = await opened(model, disk.afterPowerLoss(kept));
      if (isPartial)
        expect(log.repair.ranges.at(-1)?.next ?? 0).toBeLessThanOrEqual((model.batches[9]?.lastOffset ?? 0) + 1);
      await repair(log, model);
      expectAsWritten(log, model, `step ${step}, keeping ${kept}`);
      life.kill();
    }
  }
});

const SETTINGS = { segmentBytes: 1000, fileDeleteDelayMs: 0 };
const plain = () => buildOne({ valueBytes: 380 });
const tx = () => buildOne({ valueBytes: 380, transactional: true, producer: { id: 7n, epoch: 0, sequence: 0 } });
const abort = () => buildMarker({ producerId: 7n, producerEpoch: 0, commit: false, coordinatorEpoch: 0 }, NOW);

test.each([/\.log$/, /\./])(
  "an aborted transaction stays aborted after the two oldest segments lose files %s and are repaired",
  async (kinds) => {
    const batches = [plain(), plain(), tx(), plain(), plain(), abort(), plain(), plain(), plain(), plain()];
    batches.forEach((one, i) => stampBase(one, 0, { offset: i, epoch: 1 }));
    const disk = new MemoryDisk();
    const life = new Incarnation(disk);
    const directory = await life.open();
    const first = await openLog(directory, SETTINGS);
    for (const one of batches) copy(first, one);
    await synced(first);
    await turns(200);
    await first.raiseStart(offset(2)); // as retention does
    const expected = first.producers.abortedIn(first.start, first.end);
    const bases = first.segments.map(({ base }) => base);
    await first.close().then(() => directory.close(-1n));
    life.kill();
    const after = disk.afterPowerLoss("everything");
    for (const name of after.names(FOLDER))
      if (parseInt(name) < (bases[2] ?? 0) && kinds.test(name)) after.remove(`${FOLDER}/${name}`);
    const log = await openLog(await new Incarnation(after).open(), SETTINGS);
    log.repair.isExpected = true;
    async function* source({ base, next }: CorruptRange) {
      for (const one of batches.slice(base, next)) yield await Promise.resolve(one);
    }
    for (let i = 0; i < 5; i++) for (const { base } of await log.repair.locate()) await log.repair.splice(base, source);
    await log.repair.replay();
    await log.repair.finish();
    expect(expected).toMatchObject([{ firstOffset: 2, lastOffset: 5 }]);
    expect(log.producers.abortedIn(log.start, log.end)).toEqual(expected);
  },
);

test("a flipped bit does not raise the end of a compacted log that was catching up", async () => {
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), { cleanupCompact: true });
  for (const at of [0, 4]) {
    const batch = plain();
    stampBase(batch, 0, { offset: at, epoch: 1 });
    log.appendAsFollower(batch, { fetchEpoch: epoch(1), nowMs: NOW, highWatermark: 1000 });
  }
  await synced(log);
  life.kill();
  disk.damage(`${FOLDER}/${"0".repeat(20)}.log`, (bytes) => bytes.fill(68, bytes.length / 2 + 7, bytes.length / 2 + 8));
  expect((await openLog(await new Incarnation(disk).open(), { cleanupCompact: true })).end).toBe(1);
});

async function afterInterruptedRepair() {
  const model = await modelOf("plain", "clean stop");
  const { path } = model.batches[0] as Batch;
  const disk = model.disk.afterPowerLoss("everything");
  disk.remove(path);
  const { log, life } = await opened(model, disk);
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield await Promise.reject(new Error("interrupted"));
  }
  await expect(log.repair.splice(0, failing)).rejects.toThrow("interrupted");
  return { model, path, disk, log, life };
}

test("an interrupted repair of the oldest segment resumes after a power loss", async () => {
  const { model, disk, life } = await afterInterruptedRepair();
  life.kill();
  const after = disk.afterPowerLoss("nothing");
  const again = await opened(model, after);
  await repair(again.log, model);
  expectAsWritten(again.log, model, "after the restart");
});

test.each([0, 100])("the log start passes a missing segment, whose file now has %i bytes", async (bytes) => {
  const { path, disk, log, life } = await afterInterruptedRepair();
  life.view.open(path, { create: true }).close();
  disk.damage(path, () => Buffer.alloc(bytes));
  await log.deleteBelow(offset(log.segments[1]?.base ?? 0));
  expect(disk.node(path) ? disk.file(path).length : "deleted").toBe(bytes === 0 ? "deleted" : bytes);
});
