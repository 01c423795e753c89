/** What a log needs to continue at an offset without having the records before it. */
import { asBuffer, concatBytes } from "../../platform/base/bytes.js";
import { crc32c } from "../../platform/base/crc32c.js";
import { segmentName } from "./files/file-names.js";
import { syncDerivedFile } from "./files/small-files.js";
import type { DerivedFiles } from "./files/derived-files.js";
import { type EpochStart, LeaderEpochCache } from "./leader-epoch-cache.js";
import type { LogState } from "./log-state.js";
import { encodeBatches, encodeSnapshot, readProducers } from "./producers/producer-snapshot.js";
import type { ProducerStateManager } from "./producers/producer-state-manager.js";
import {
  forAnotherClock,
  hasProducersAt,
  producersAt,
  rewind,
  rewindProducers,
  savedProducersAt,
} from "./producers/producers-at.js";
import { AwaitsRepair } from "./types.js";

export interface ResumePoint {
  readonly offset: number;
  /** The leader epochs that begin below `offset`. */
  readonly epochs: readonly EpochStart[];
  /** The two files of a producer snapshot of the batches that end below `offset`. Empty if there is none. */
  readonly snapshot: Uint8Array;
  readonly producers: Uint8Array;
}

/** A checksum, the offset, and the sizes of the epochs and the snapshot. */
const HEAD_BYTES = 20;

export function withoutProducers(offset: number, epochs: readonly EpochStart[] = []): ResumePoint {
  return { offset, epochs, snapshot: new Uint8Array(0), producers: new Uint8Array(0) };
}

export interface ResumeOptions {
  /** If false, and there is no snapshot at the offset, the state is derived from memory instead of the batches. */
  readonly mayReplay: boolean;
  /** Rejects an incomplete state even if no repair is expected. */
  readonly mustBeComplete?: boolean;
}

/** @throws LogError "closed" */
export async function resumePointAt(
  log: LogState,
  files: DerivedFiles,
  offset: number,
  { mayReplay }: ResumeOptions = { mayReplay: true },
): Promise<ResumePoint> {
  const own = await (mayReplay || files.hasSnapshot(offset)
    ? producersAt(log, files, offset)
    : rewindProducers(log, offset));
  return pointOf(log, offset, own);
}

/**
 * A point for another replica or the bucket, which will trust it.
 * @throws AwaitsRepair if this log lacks the state, LogError "closed"
 */
export async function completePointAt(log: LogState, files: DerivedFiles, offset: number): Promise<ResumePoint> {
  const saved = await savedProducersAt(log, files, offset);
  if (saved === null) throw new AwaitsRepair(log.key);
  return pointOf(log, offset, saved);
}

/**
 * A point for the log's own snapshot, which recovery will trust.
 * @returns null if the log has no producers, or lacks their state
 * @throws LogError "closed"
 */
export async function ownPointAt(log: LogState, files: DerivedFiles, offset: number): Promise<ResumePoint | null> {
  if (hasProducersAt(log, offset)) return log.producers.size === 0 ? null : resumePointAt(log, files, offset);
  const saved = await savedProducersAt(log, files, offset);
  return saved === null ? null : pointOf(log, offset, saved);
}

/** Derives a point from a later one. @returns null if that has no producer state */
export async function rewindPoint(log: LogState, later: ResumePoint, offset: number): Promise<ResumePoint | null> {
  const { clock, slices } = log.services.world;
  const slice = slices.task("loading producers");
  const steps = readProducers(later.snapshot, later.producers, clock.wallMs());
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) if (slice.isOver()) await slice.next();
  if (step.value === null) return null;
  return later.offset === offset ? later : pointOf(log, offset, await rewind(log, step.value, offset, true));
}

async function pointOf(log: LogState, offset: number, own: ProducerStateManager): Promise<ResumePoint> {
  const epochs = log.epochs.entries.filter(({ start }) => start < offset);
  const state = await forAnotherClock(log, own);
  return { offset, epochs, snapshot: encodeSnapshot(state), producers: encodeBatches(state) };
}

/** Durably stores the point's producer snapshot. @throws DiskFault "full" */
export async function saveResumePoint(log: LogState, files: DerivedFiles, point: ResumePoint): Promise<void> {
  const { disk } = log.services;
  const written = [
    { name: segmentName(point.offset, "producers"), bytes: point.producers },
    { name: segmentName(point.offset, "snapshot"), bytes: point.snapshot },
  ];
  await files.removeSnapshots((at) => at === point.offset); // it may be a hard link
  files.writeSnapshot(point.offset, written, log);
  for (const { name } of written) await syncDerivedFile(disk, files.path(name));
  await disk.syncDirectory(files.directory);
}

export function encodeResumePoint({ offset, epochs, snapshot, producers }: ResumePoint): Uint8Array {
  const text = new LeaderEpochCache(epochs).encode();
  const bytes = asBuffer(concatBytes([new Uint8Array(HEAD_BYTES), text, snapshot, producers]));
  bytes.writeBigInt64BE(BigInt(offset), 4);
  bytes.writeUInt32BE(text.length, 12);
  bytes.writeUInt32BE(snapshot.length, 16);
  bytes.writeUInt32BE(crc32c(bytes.subarray(4)));
  return bytes;
}

/** Copies the bytes. @returns null if they are corrupt */
export function decodeResumePoint(encoded: Uint8Array): ResumePoint | null {
  const bytes = Buffer.from(encoded);
  if (bytes.length < HEAD_BYTES || bytes.readUInt32BE() !== crc32c(bytes.subarray(4))) return null;
  const snapshotAt = HEAD_BYTES + bytes.readUInt32BE(12);
  const producersAt = snapshotAt + bytes.readUInt32BE(16);
  return {
    offset: Number(bytes.readBigInt64BE(4)),
    epochs: LeaderEpochCache.decode(bytes.subarray(HEAD_BYTES, snapshotAt))?.entries ?? [],
    snapshot: bytes.subarray(snapshotAt, producersAt),
    producers: bytes.subarray(producersAt),
  };
}
