/** Reads and corrupts the segment files of running nodes. */
import { closeSync, openSync, readdirSync, readFileSync, rmSync, truncateSync, writeSync } from "node:fs";
import { join } from "node:path";
import { isIntact, readBatchHeader, splitBatches } from "../../src/protocol/records/batch.js";
import type { SeededRandom } from "../../src/testing/sim-host/seeded-random.js";

export const DAMAGE_KINDS = ["flip", "shorten", "remove"] as const;
/** The checksum of a batch does not cover its first bytes. In a compacted log, a change there is undetectable. */
const UNCHECKED_BYTES = 16;

export interface Batch {
  readonly base: number;
  readonly last: number;
  readonly at: number;
  readonly end: number;
}

export interface Segment {
  readonly path: string;
  readonly bytes: Buffer;
  /** The batches with a valid checksum. */
  readonly batches: readonly Batch[];
}

export interface Damage {
  readonly description: string;
  /** The base offsets of the batches that this corruption destroys. */
  readonly destroys: readonly number[];
  /** @returns false if the broker has removed the file in the meantime */
  inflict(): boolean;
}

/** The segments of a partition directory, oldest first. */
export function readSegments(directory: string): readonly Segment[] {
  const names = readdirSync(directory).filter((name) => name.endsWith(".log"));
  return names.sort().flatMap((name) => {
    const path = join(directory, name);
    const bytes = unlessMissing(() => readFileSync(path));
    return bytes === null ? [] : { path, bytes, batches: batchesIn(bytes) };
  });
}

export function drawDamage(
  seeded: SeededRandom,
  kind: (typeof DAMAGE_KINDS)[number],
  { path, bytes, batches }: Segment,
  isCompacted: boolean,
): Damage {
  const batch = seeded.pick(batches);
  const from = batch.at + (isCompacted ? UNCHECKED_BYTES : 0);
  const position = from + seeded.below(seeded.chance(0.3) ? 2 * UNCHECKED_BYTES : batch.end - from);
  const size = seeded.chance(0.5) ? batch.at : position;
  const flipped = Buffer.of(bytes.readUInt8(position) ^ (1 << seeded.below(8)));
  const { description, destroys, act } = {
    flip: { description: `flip at ${position}`, destroys: [batch], act: () => overwrite(path, position, flipped) },
    shorten: {
      description: `shorten to ${size}`,
      destroys: batches.filter(({ end }) => end > size),
      act: () => truncateSync(path, size),
    },
    remove: { description: "remove", destroys: batches, act: () => rmSync(path) },
  }[kind];
  return {
    description: `${path}: ${description}`,
    destroys: destroys.map(({ base }) => base),
    inflict: () => unlessMissing(act) !== null,
  };
}

function batchesIn(bytes: Buffer): readonly Batch[] {
  return splitBatches(bytes).spans.flatMap(({ position, bytes: size }) => {
    const { baseOffset, lastOffset } = readBatchHeader(bytes, position);
    return isIntact(bytes, position, size)
      ? { base: baseOffset, last: lastOffset, at: position, end: position + size }
      : [];
  });
}

function overwrite(path: string, position: number, bytes: Buffer): void {
  const file = openSync(path, "r+");
  try {
    writeSync(file, bytes, 0, bytes.length, position);
  } finally {
    closeSync(file);
  }
}

/** Compaction and repairs replace files at any time. */
function unlessMissing<T>(act: () => T): T | null {
  try {
    return act();
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return null;
    throw error;
  }
}
