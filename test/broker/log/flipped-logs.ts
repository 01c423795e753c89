/** Small logs with all kinds of batches, and the properties that must hold after a bit flips in one of their files. */
import assert from "node:assert/strict";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import { LogError, type PartitionLog } from "../../../src/broker/log/partition-log.js";
import { readBatchHeader, splitBatches, stampBase, type BatchHeader } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../src/protocol/records/control-records.js";
import { MemoryDisk } from "./memory-disk.js";
import { Incarnation, NOW, openLog, synced, turns } from "./world.js";

export const KINDS = ["plain", "compacted", "transactional"] as const;
export type Kind = (typeof KINDS)[number];

/**
 * "crash": no checkpoint covers any batch. "late crash": a checkpoint covers all batches, and recovery reads the last
 * segment.
 */
export const STOPS = ["clean stop", "crash", "late crash", "running"] as const;
export type Stop = (typeof STOPS)[number];

export const FOLDER = "data/t-0";
const COUNT = 18;
/** Leader epoch of each batch. Some epochs have no batch, and some have only one. */
const EPOCHS = [1, 1, 1, 1, 4, 4, 4, 4, 5, 8, 8, 8, 9, 9, 9, 9, 9, 12];
export const NEWEST_EPOCH = 13;

export interface Batch extends BatchHeader {
  readonly content: Buffer;
  readonly path: string;
  readonly position: number;
}

export interface Model {
  readonly kind: Kind;
  readonly disk: MemoryDisk;
  readonly batches: readonly Batch[];
  readonly end: number;
  readonly facts: unknown;
}

const settingsOf = (kind: Kind) => ({
  segmentBytes: 800,
  indexIntervalBytes: 200,
  cleanupCompact: kind === "compacted",
});

/** All batches except markers have 128 bytes, so that a flipped length can point to another batch. */
function batchesOf(kind: Kind): Uint8Array[] {
  let next = 0;
  let sequence = 0;
  return Array.from({ length: COUNT }, (_, i) => {
    const count = 1 + (i % 3);
    const timestamp = NOW + i * 1000;
    const producer = { id: 7n, epoch: 0, sequence };
    const isMarker = kind === "transactional" && i % 3 === 2;
    const build = (padding: number) =>
      buildBatch(
        Array.from({ length: count }, (_, j) => ({
          key: Buffer.from(`${(i + j) % 7}`),
          value: Buffer.alloc(j === 0 ? padding : 1, 97 + i),
          timestamp,
        })),
        kind === "transactional" ? { producer, transactional: true } : {},
      );
    const end = { producerId: 7n, producerEpoch: 0, commit: i % 2 === 0, coordinatorEpoch: 0 };
    let batch = build(60);
    for (let padding = 60; batch.length > 128; padding--) batch = build(padding);
    if (isMarker) batch = buildMarker(end, timestamp);
    else sequence += count;
    if (kind === "compacted" && i % 6 !== 0) next += [3, 0, 1, 8, 0][i % 5] ?? 0;
    stampBase(batch, 0, { offset: next, epoch: EPOCHS[i] ?? 0 });
    next += isMarker ? 1 : count;
    return batch;
  });
}

/** Returns the state that the log derives from its batches. */
export function factsOf(log: PartitionLog): unknown {
  const producers = [...log.producers.describe()].map(({ producerId, lastSequence, openSince }) => [
    producerId,
    lastSequence,
    openSince,
  ]);
  return { epochs: log.inspect().epochs, aborted: log.producers.abortedIn(log.start, log.end), producers };
}

export async function modelOf(kind: Kind, stop: Stop): Promise<Model> {
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  life.nowMs = COUNT * 1000; // files are no older than their records
  const directory = await life.open();
  const log = await openLog(directory, settingsOf(kind));
  for (const batch of batchesOf(kind)) copy(log, batch);
  await synced(log);
  await turns(100); // lets the indexes of closed segments be written
  const [end, facts] = [Number(log.end), factsOf(log)];
  if (stop === "late crash") await directory.checkpoint();
  if (stop === "clean stop" || stop === "running") await log.close().then(() => directory.close(-1n));
  life.kill();
  const batches = disk
    .names(FOLDER)
    .filter((name) => name.endsWith(".log"))
    .flatMap((name) => {
      const path = `${FOLDER}/${name}`;
      const bytes = disk.file(path);
      return splitBatches(bytes).spans.map(({ position, bytes: size }) => ({
        ...readBatchHeader(bytes, position),
        ...{ path, position, content: Buffer.from(bytes.subarray(position, position + size)) },
      }));
    });
  return { kind, disk, batches, end, facts };
}

export function copy(log: PartitionLog, batch: Uint8Array): void {
  log.appendAsFollower(batch, { fetchEpoch: epoch(NEWEST_EPOCH), nowMs: NOW });
}

export async function opened({ kind }: Model, disk: MemoryDisk) {
  const life = new Incarnation(disk);
  return { life, log: await openLog(await life.open(), settingsOf(kind)) };
}

/** A copy of the model's log with bits of one file flipped, before or after it is opened. */
export async function flipped(model: Model, stop: Stop, path: string, ...bits: number[]) {
  const disk = model.disk.afterPowerLoss("everything");
  const flip = () => {
    for (const bit of bits)
      disk.damage(path, (bytes) => bytes.fill((bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7)), bit >> 3, (bit >> 3) + 1));
  };
  if (stop !== "running") flip();
  const { life, log } = await opened(model, disk);
  if (stop === "running") flip();
  return { disk, life, log };
}

export function damageIn(error: unknown): number {
  if (!(error instanceof LogError && error.code === "corrupt-batch" && error.at !== undefined)) throw error;
  return error.at;
}

const READERS = [
  { maxBytes: 1 },
  { maxBytes: 400, roughNext: true, skipsEmpty: true },
  { maxBytes: 700, roughNext: true },
  { maxBytes: 1 << 20, skipsEmpty: true },
] as const;

/**
 * Reads from each batch, as consumers and followers do. Each read must fail or return the batches unchanged.
 * @returns the lowest offset that was reported as corrupt
 */
export function readEverywhere(log: PartitionLog, batches: readonly Batch[], turn = 0): number | null {
  let lowest = Infinity;
  for (const [i, { lastOffset }] of batches.entries()) {
    const from = (i + turn) % 2 === 0 ? (batches[i - 1]?.lastOffset ?? -1) + 1 : lastOffset;
    const reader = READERS[(i + (turn >> 1)) % READERS.length] as (typeof READERS)[number];
    try {
      const lent = log.readNow(log.plan(offset(from), { ...reader, upTo: log.writtenEnd, wholeFirstBatch: true }));
      const bytes = Buffer.concat(lent.parts);
      lent.release();
      assert.ok(bytes.length > 0, `nothing at ${from}`);
      for (let at = 0, k = i; at < bytes.length; k++) {
        const { content } = batches[k] as Batch;
        assert.ok(
          content.equals(bytes.subarray(at, (at += content.length))),
          `a read from ${from} has another batch ${k}`,
        );
      }
    } catch (error) {
      lowest = Math.min(lowest, damageIn(error));
    }
  }
  return lowest === Infinity ? null : lowest;
}

/** Each search by timestamp must fail or be correct. @returns the number of failed searches */
export async function search(log: PartitionLog, batches: readonly Batch[], wanted: readonly Batch[]): Promise<number> {
  const last = batches.at(-1) as Batch;
  const hits = await Promise.allSettled([
    ...wanted.map(({ maxTimestamp }) => log.timestamps.find(maxTimestamp, log.end)),
    log.timestamps.findMax(log.end),
  ]);
  for (const [i, { maxTimestamp, baseOffset, leaderEpoch }] of [...wanted, last].entries()) {
    const hit = hits[i];
    if (hit?.status === "rejected") damageIn(hit.reason);
    else assert.deepEqual(hit?.value, { timestampMs: maxTimestamp, offset: baseOffset, epoch: leaderEpoch });
  }
  return hits.filter(({ status }) => status === "rejected").length;
}

/**
 * Repairs the log like a follower, which detects the corruption at the latest when it reads. Then checks that the log
 * is fully restored.
 */
export async function repair(log: PartitionLog, { batches, facts }: Model): Promise<void> {
  for (let round = 0; ; round++) {
    assert.ok(round < 3, "it is never whole");
    if (log.intact.end < log.end) await log.truncateTo(log.intact.end);
    for (const { baseOffset, content } of batches) if (baseOffset >= log.end) copy(log, content);
    await synced(log);
    const at = readEverywhere(log, batches);
    if (at === null) break;
    await log.markCorrupt(offset(at));
  }
  assert.deepEqual(factsOf(log), facts);
}
