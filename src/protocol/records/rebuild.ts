/**
 * Re-encodes a client's batch if the topic has another compression, or if the offsets within it are not 0, 1, 2 … The other bytes of a record are copied
 * unchanged, so that unknown fields survive.
 */
import { CODECS, type BatchHeader, type CodecName } from "./batch.js";
import { assembleBatch, Section, varintBytes } from "./builder.js";
import { compress } from "./codecs.js";
import { RecordCursor } from "./record.js";

export interface Rebuild {
  readonly codec: CodecName;
  /** Whether the offsets are 0, 1, 2 … already. */
  readonly gapless: boolean;
  /** The codec bits are replaced. */
  readonly attributes: number;
  readonly maxTimestamp: number;
}

/** @param section decompressed, well-formed records */
export function rebuild(section: Uint8Array, header: BatchHeader, wanted: Rebuild): Uint8Array {
  const records = wanted.gapless ? section : renumber(section, header.recordCount);
  return assembleBatch(compress(wanted.codec, records), {
    ...header,
    baseOffset: 0,
    leaderEpoch: -1,
    attributes: (wanted.attributes & ~7) | CODECS.indexOf(wanted.codec),
    lastOffsetDelta: header.recordCount - 1,
    maxTimestamp: wanted.maxTimestamp,
  });
}

function renumber(section: Uint8Array, count: number): Uint8Array {
  const out = new Section(section.length + 16);
  const cursor = new RecordCursor(section, count);
  while (cursor.next()) {
    const rest = section.subarray(cursor.restAt, cursor.recordEnd);
    const head = 1 + varintBytes(cursor.timestampDelta);
    out.varint(head + varintBytes(cursor.index) + rest.length);
    out.byte(section[cursor.bodyAt] ?? 0);
    out.varint(cursor.timestampDelta);
    out.varint(cursor.index);
    out.raw(rest);
  }
  return out.view();
}
