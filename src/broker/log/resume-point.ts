/** What a log needs to continue at an offset without having the records before it. */
import { asBuffer, concatBytes } from "../../platform/base/bytes.js";
import { crc32c } from "../../platform/base/crc32c.js";
import { segmentName } from "./files/file-names.js";
import { syncDerivedFile } from "./files/small-files.js";
import type { DerivedFiles } from "./files/snapshot-and-checkpoint-files.js";
import { type EpochStart, LeaderEpochCache } from "./leader-epoch-cache.js";
import type { LogState } from "./log-state.js";
import { encodeBatches, encodeSnapshot } from "./producers/producer-snapshot.js";
import { forAnotherClock, producersAt, rewindProducers } from "./producers/producers-at.js";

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
}

/** @throws LogError "closed" */
export async function resumePointAt(
  log: LogState,
  files: DerivedFiles,
  offset: number,
  { mayReplay }: ResumeOptions = { mayReplay: true },
): Promise<ResumePoint> {
  const epochs = log.epochs.entries.filter(({ start }) => start < offset);
  const own = await (mayReplay || files.hasSnapshot(offset)
    ? producersAt(log, files, offset)
    : rewindProducers(log, offset));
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
