/** Validates record batches. An invalid batch crashes the node. */
import { crc32c } from "@node-rs/crc32";

export const batchBytes = (buffer, at) => 12 + buffer.readInt32BE(at + 8);
export const recordCount = (batch) => batch.readInt32BE(57);

export function checkCrc(batch) {
  if (batch[16] !== 2 || batchBytes(batch, 0) !== batch.length || crc32c(batch.subarray(21)) !== batch.readUInt32BE(17))
    throw new Error("corrupt batch");
}

let at = 0;

function varint(batch) {
  let value = 0;
  for (let shift = 0, byte = 128; byte >= 128; shift += 7) value |= ((byte = batch[at++]) & 127) << shift;
  return (value >>> 1) ^ -(value & 1);
}

function skipBytes(batch) {
  const length = varint(batch);
  if (length > 0) at += length;
}

/** Parses every field of every record. */
export function checkRecords(batch) {
  if ((batch[22] & 7) !== 0) throw new Error("the floor does not support compressed batches");
  at = 61;
  for (let i = 0, count = recordCount(batch); i < count; i++) {
    const end = varint(batch) + at;
    at++; // attributes
    varint(batch); // timestamp
    const delta = varint(batch);
    skipBytes(batch); // key
    skipBytes(batch); // value
    for (let strings = 2 * varint(batch); strings > 0 && at < end; strings--) skipBytes(batch); // headers
    if (delta !== i || at !== end) throw new Error("invalid record");
  }
  if (at !== batch.length) throw new Error("invalid batch");
}
