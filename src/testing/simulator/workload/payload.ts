/**
 * Record payloads, which contain a writer number, a counter and a checksum, so that consumers can detect incomplete or
 * foreign records.
 */
import { asBuffer } from "../../../platform/base/bytes.js";
import { crc32c } from "../../../platform/base/crc32c.js";
import type { NewRecord } from "../../../protocol/records/build-batch.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { counterOf, FOREIGN, valueOf, type Write, writerOf } from "../oracle/client-operation-history.js";

const MARK = 0x4b746b69;
const HEAD_BYTES = 16;
/** The key of the header that carries a tombstone's payload, because a tombstone has no value. */
export const identityHeader = "is";

/** Layout: magic u32 | writer u32 | counter u32 | checksum u32 of all other bytes | padding */
export function payload(value: number, bytes: number): Uint8Array {
  const counter = counterOf(value);
  const buffer = Buffer.allocUnsafe(Math.max(HEAD_BYTES, bytes)).fill((counter % 251) + 1);
  buffer.writeUInt32BE(MARK, 0);
  buffer.writeUInt32BE(writerOf(value), 4);
  buffer.writeUInt32BE(counter, 8);
  buffer.writeUInt32BE(checksum(buffer), 12);
  return buffer;
}

/**
 * Builds the records of a batch. Records for compacted topics have keys, and tombstones carry their payload in a
 * header.
 */
export function recordsOf(
  { writer, index, count, keys }: Write,
  bytes: number,
  timestamp: number,
): readonly NewRecord[] {
  return Array.from({ length: count }, (_, i) => {
    const value = payload(valueOf(writer.number, index * writer.perBatch + i), bytes);
    const keyed = keys?.[i];
    const key = keyed === undefined ? null : Buffer.from(keyed.key);
    return keyed?.tombstone === true
      ? { key, value: null, timestamp, headers: [{ key: identityHeader, value }] }
      : { key, value, timestamp };
  });
}

/** Randomly selects the keys of a batch, and which records are tombstones. */
export function drawKeys(
  draws: SeededRandom,
  count: number,
  { keys, deleted }: { readonly keys: number; readonly deleted: number },
): NonNullable<Write["keys"]> {
  return Array.from({ length: count }, () => ({ key: `k${draws.below(keys)}`, tombstone: draws.chance(deleted) }));
}

/** @returns FOREIGN for bytes that are incomplete, or not from the simulator's clients */
export function valueIn(bytes: Uint8Array | null): number {
  if (bytes === null || bytes.length < HEAD_BYTES) return FOREIGN;
  const buffer = asBuffer(bytes);
  if (buffer.readUInt32BE(0) !== MARK || buffer.readUInt32BE(12) !== checksum(buffer)) return FOREIGN;
  return valueOf(buffer.readUInt32BE(4), buffer.readUInt32BE(8));
}

function checksum(buffer: Buffer): number {
  return crc32c(buffer.subarray(HEAD_BYTES), crc32c(buffer.subarray(0, 12)));
}
