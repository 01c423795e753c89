/**
 * The bytes of a journal. Each lap overwrites the one before, so a frame counts only if it has the random id in the header.
 *
 *   file    header frame frame … whatever an earlier lap has left
 *   header  lap id (16) · CRC-32C (4) of all else · version (4)
 *   frame   lap id (16) · CRC-32C (4) of all else · length of the entries (4) · entry entry …
 *   entry   length of the folder's name (2) · that name · segment's base offset (8) · position (4) · length (4) · bytes
 */
import { assert } from "../../base/assert.js";
import { crc32c } from "../../base/crc32c.js";
import { parseFolderName, segmentName } from "../files/file-names.js";

export const LAP_ID_BYTES = 16;
/** Of the header, and of a frame without its entries. */
export const HEAD_BYTES = 24;
const CRC_AT = 16;
const LENGTH_AT = 20;
const VERSION = 1;

/** Bytes of a segment. */
export interface SegmentRange {
  readonly folder: string;
  readonly base: number;
  readonly position: number;
  readonly bytes: number;
}

/** A write to repeat. */
export interface Redo {
  /** Below the log directory. */
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface FoundJournal {
  /** In the order of their writing. */
  readonly redos: readonly Redo[];
  /** Position after the last intact frame. */
  readonly end: number;
  /** The header, or a frame before the last, is unreadable. A power loss does not do that: each was synced before the next was written. */
  readonly isDamaged: boolean;
}

export function encodeHeader(lap: Uint8Array): Buffer {
  const header = Buffer.alloc(HEAD_BYTES);
  seal(header, lap, VERSION);
  return header;
}

export function entryBytes({ folder, bytes }: SegmentRange): number {
  return 18 + folder.length + bytes;
}

/** Writes all of an entry but its bytes. @returns where these go */
export function beginEntry(frame: Buffer, at: number, { folder, base, position, bytes }: SegmentRange): number {
  let next = frame.writeUInt16BE(folder.length, at);
  next += frame.write(folder, next, "latin1");
  next = frame.writeBigUInt64BE(BigInt(base), next);
  next = frame.writeUInt32BE(position, next);
  return frame.writeUInt32BE(bytes, next);
}

/** @param frame has its entries, from HEAD_BYTES to its end */
export function sealFrame(frame: Buffer, lap: Uint8Array): void {
  seal(frame, lap, frame.length - HEAD_BYTES);
}

function seal(bytes: Buffer, lap: Uint8Array, length: number): void {
  bytes.set(lap, 0);
  bytes.writeUInt32BE(length, LENGTH_AT);
  bytes.writeUInt32BE(checksumOf(bytes), CRC_AT);
}

/** @param from the `end` of an earlier call, for the frames since */
export function decodeJournal(file: Buffer, from = HEAD_BYTES): FoundJournal {
  const header = file.subarray(0, HEAD_BYTES);
  if (header.length < HEAD_BYTES || file.every((byte) => byte === 0)) return { redos: [], end: from, isDamaged: false }; // its creation was interrupted
  if (!isIntact(header)) return { redos: [], end: from, isDamaged: true };
  assert(header.readUInt32BE(LENGTH_AT) === VERSION, "the journal was written by a newer build: run that one");
  const lap = header.subarray(0, LAP_ID_BYTES);
  const redos: Redo[] = [];
  let end = from;
  let isDamaged = false;
  for (let at = file.indexOf(lap, from); at >= 0 && at + HEAD_BYTES <= file.length;) {
    const frame = file.subarray(at, at + HEAD_BYTES + file.readUInt32BE(at + LENGTH_AT));
    const counts = isIntact(frame);
    if (counts) {
      isDamaged ||= at > end;
      end = at + frame.length;
      readEntries(frame, redos);
    }
    at = file.indexOf(lap, counts ? end : at + 1);
  }
  return { redos, end, isDamaged };
}

function isIntact(bytes: Buffer): boolean {
  return bytes.readUInt32BE(CRC_AT) === checksumOf(bytes);
}

function checksumOf(bytes: Buffer): number {
  return crc32c(bytes.subarray(LENGTH_AT), crc32c(bytes.subarray(0, LAP_ID_BYTES)));
}

function readEntries(frame: Buffer, into: Redo[]): void {
  for (let at = HEAD_BYTES; at < frame.length;) {
    const numbers = at + 2 + frame.readUInt16BE(at);
    const folder = frame.toString("latin1", at + 2, numbers);
    assert(parseFolderName(folder) !== null, "an entry of the journal names a partition");
    at = numbers + 16 + frame.readUInt32BE(numbers + 12);
    into.push({
      path: `${folder}/${segmentName(Number(frame.readBigUInt64BE(numbers)), "log")}`,
      position: frame.readUInt32BE(numbers + 8),
      bytes: frame.subarray(numbers + 16, at),
    });
  }
}
