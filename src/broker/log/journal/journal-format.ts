/**
 * The on-disk format of a journal file. Each generation overwrites the previous one, so a frame is valid only if it
 * contains the random generation id of the header.
 *
 *   file    header frame frame … stale bytes of earlier generations
 *   header  generation id (16) · CRC-32C (4) of the other fields · version (4)
 *   frame   generation id (16) · CRC-32C (4) of the other fields · length of the entries (4) · entry entry …
 *   entry   name length (2) · partition directory name · segment base offset (8) · position (4) · length (4) · bytes
 *
 * The generation id consists of the generation number (6), the journal id (4), and random bytes (6). A journal has two
 * files ("halves") and version 2. Version 1, with a single file, is only read.
 */
import { assert } from "../../../platform/base/assert.js";
import { crc32c, wrongBytes } from "../../../platform/base/crc32c.js";
import { isIntact as isBatchIntact, splitBatches } from "../../../protocol/records/batch.js";
import { parsePartitionDirName, segmentName } from "../files/file-names.js";

export const GENERATION_ID_BYTES = 16;
/** The size of the file header, and also of a frame without its entries. */
export const HEAD_BYTES = 24;
const NUMBER_BYTES = 6;
export const JOURNAL_ID_BYTES = 4;
const CRC_AT = 16;
const LENGTH_AT = 20;
const VERSIONS = [1, 2] as const;
type JournalVersion = (typeof VERSIONS)[number];

/** A byte range of a segment, which is identified by its partition directory and base offset. */
export interface SegmentRange {
  readonly directory: string;
  readonly base: number;
  readonly position: number;
  readonly bytes: number;
}

/** A segment write that recovery replays. */
export interface Redo {
  /** The segment's path, relative to the log directory. */
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface FoundJournal {
  /** The writes to replay, in the order in which they were journaled. */
  readonly redos: readonly Redo[];
  /** The positions of corrupt bytes that were corrected: at most one in the header and one in each frame. */
  readonly corrected: readonly number[];
  /** Position after the last intact frame. */
  readonly end: number;
  /**
   * The header, or a frame before the last, is unreadable. A power loss cannot cause this, because each frame is synced
   * before the next is written.
   */
  readonly isCorrupt: boolean;
  /** An unreadable frame follows `end`. That frame is either torn or corrupt. */
  readonly isTorn: boolean;
  /** Orders the two halves: the newer generation has the greater number. -1 if the file has no readable header. */
  readonly generationNumber: number;
  /** Null if the file has no readable header. */
  readonly journalId: string | null;
}

/** Builds a generation id from the generation number, the journal id and GENERATION_ID_BYTES random bytes. */
export function generationId(number: number, journalId: string, random: Uint8Array): Buffer {
  const id = Buffer.from(random);
  id.writeUIntBE(number, 0, NUMBER_BYTES);
  id.write(journalId, NUMBER_BYTES, JOURNAL_ID_BYTES, "hex");
  return id;
}

/**
 * Whether any half is corrupt. A torn last frame also means corruption if a newer half has frames, because the last
 * frame of one half is synced before the first frame of the next is written.
 */
export function isAnyCorrupt(halves: readonly FoundJournal[]): boolean {
  const isFollowed = ({ generationNumber }: FoundJournal) =>
    halves.some((other) => other.generationNumber > generationNumber && (other.redos.length > 0 || other.isTorn));
  return halves.some((half) => half.isCorrupt || (half.isTorn && isFollowed(half)));
}

export function encodeHeader(generation: Uint8Array, version: JournalVersion = 2): Buffer {
  const header = Buffer.alloc(HEAD_BYTES);
  seal(header, generation, version);
  return header;
}

export function entryBytes({ directory, bytes }: SegmentRange): number {
  return 18 + directory.length + bytes;
}

/** Writes an entry's header into the frame. @returns the position for the entry's data */
export function beginEntry(frame: Buffer, at: number, { directory, base, position, bytes }: SegmentRange): number {
  let next = frame.writeUInt16BE(directory.length, at);
  next += frame.write(directory, next, "latin1");
  next = frame.writeBigUInt64BE(BigInt(base), next);
  next = frame.writeUInt32BE(position, next);
  return frame.writeUInt32BE(bytes, next);
}

/** Fills in the header of a frame whose entries are already in place after HEAD_BYTES. */
export function sealFrame(frame: Buffer, generation: Uint8Array): void {
  seal(frame, generation, frame.length - HEAD_BYTES);
}

function seal(bytes: Buffer, generation: Uint8Array, length: number): void {
  bytes.set(generation, 0);
  bytes.writeUInt32BE(length, LENGTH_AT);
  bytes.writeUInt32BE(checksumOf(bytes), CRC_AT);
}

/** Decodes a journal file. @param from the `end` of an earlier result, to decode only the frames after it */
export function decodeJournal(file: Buffer, from = HEAD_BYTES): FoundJournal {
  const redos: Redo[] = [];
  const corrected: number[] = [];
  let isCorrupt = false;
  const orCorrected = (at: number, found: Buffer, guesses: () => readonly Buffer[]): Buffer | null => {
    if (isIntact(found)) return found;
    const [right, other] = guesses();
    isCorrupt ||= other !== undefined;
    if (right === undefined || other !== undefined) return null;
    corrected.push(at + right.findIndex((byte, i) => byte !== file[at + i]));
    return right;
  };
  const empty = { redos, corrected, end: from, isTorn: false, generationNumber: -1, journalId: null };
  // A crash interrupted the creation of the file.
  if (file.length < HEAD_BYTES || file.every((byte) => byte === 0)) return { ...empty, isCorrupt: false };
  const head = file.subarray(0, HEAD_BYTES);
  const header = orCorrected(0, head, () => singleByteCorrections(head).filter(isKnown)) ?? untornHeader(file);
  if (header === null) return { ...empty, isCorrupt: true };
  assert(isKnown(header), "the journal was written by a newer build: start that build to replay it");
  const generation = header.subarray(0, GENERATION_ID_BYTES);
  let [end, isTorn] = [from, false];
  for (let at = from; at >= 0 && at + HEAD_BYTES <= file.length;) {
    const rest = file.subarray(at);
    const isOfGeneration = generation.filter((byte, i) => byte !== rest[i]).length <= 1;
    const frame = isOfGeneration ? orCorrected(at, frameAt(rest), () => guessFrames(rest)) : null;
    if (isOfGeneration) isTorn = frame === null;
    if (frame !== null) {
      isCorrupt ||= at > end;
      end = at + frame.length;
      readEntries(frame, redos);
    }
    at = frame === null ? file.indexOf(generation, at + 1) : end;
  }
  // The file may also end within a frame's header. Zeros or stale bytes could imitate the generation number alone.
  const last = file.subarray(end, end + GENERATION_ID_BYTES);
  isTorn ||= last.length >= NUMBER_BYTES + JOURNAL_ID_BYTES && last.equals(generation.subarray(0, last.length));
  const journalId = generation.toString("hex", NUMBER_BYTES, NUMBER_BYTES + JOURNAL_ID_BYTES);
  return {
    redos,
    corrected,
    end,
    isCorrupt,
    isTorn,
    generationNumber: generation.readUIntBE(0, NUMBER_BYTES),
    journalId,
  };
}

/**
 * Repairs a header that a power loss tore while a new header was overwriting it. That write was never synced, so either
 * header is correct. The old header is reconstructed from the first frame. Corruption cannot imitate such a tear,
 * because it would have to reproduce part of a checksum.
 */
function untornHeader(file: Buffer): Buffer | null {
  if (file.length < 2 * HEAD_BYTES) return null;
  const [head, first] = [file.subarray(0, HEAD_BYTES), frameAt(file.subarray(HEAD_BYTES))];
  const version = VERSIONS.find((known) => known === head.readUInt32BE(LENGTH_AT));
  const generationsLater = head.readUIntBE(0, NUMBER_BYTES) - first.readUIntBE(0, NUMBER_BYTES);
  if (version === undefined || !isIntact(first) || generationsLater < 1 || generationsLater > 2) return null;
  const before = encodeHeader(first.subarray(0, GENERATION_ID_BYTES), version);
  const after = encodeHeader(head.subarray(0, GENERATION_ID_BYTES), version);
  for (let tear = CRC_AT; tear < LENGTH_AT; tear++)
    if (head.equals(Buffer.concat([after.subarray(0, tear), before.subarray(tear)])))
      return tear === CRC_AT ? before : after;
  return null;
}

const isKnown = (header: Buffer): boolean => VERSIONS.some((known) => known === header.readUInt32BE(LENGTH_AT));

const frameAt = (rest: Buffer): Buffer => rest.subarray(0, HEAD_BYTES + rest.readUInt32BE(LENGTH_AT));

/**
 * Returns the valid frames that differ from this frame in one byte. This distinguishes a bit flip in the last frame
 * from a torn write, which is missing whole sectors: only the original bytes match the checksums of both the frame and
 * all its batches. A torn write that is missing a single byte is completed, which is harmless.
 */
function guessFrames(rest: Buffer): readonly Buffer[] {
  const stated = rest.subarray(LENGTH_AT, HEAD_BYTES);
  const guesses = [...singleByteCorrections(frameAt(rest))];
  for (const { end } of entriesOf(rest)) {
    const length = Buffer.alloc(stated.length);
    length.writeUInt32BE(end - HEAD_BYTES);
    if (length.filter((byte, i) => byte !== stated[i]).length !== 1) continue;
    guesses.push(Buffer.concat([rest.subarray(0, LENGTH_AT), length, rest.subarray(HEAD_BYTES, end)]));
  }
  return guesses.filter((frame) => isIntact(frame) && isWellFormed(frame));
}

/** Copies of a header or frame that have the right checksum, each with one byte changed. */
function singleByteCorrections(bytes: Buffer): readonly Buffer[] {
  const difference = Buffer.alloc(LENGTH_AT - CRC_AT);
  difference.writeInt32BE(bytes.readUInt32BE(CRC_AT) ^ checksumOf(bytes));
  const changes = wrongBytes(difference.readUInt32BE(), bytes.length - difference.length).map(({ position, mask }) => ({
    position: position < CRC_AT ? position : position + difference.length,
    mask,
  }));
  const inChecksum = [...difference].flatMap((mask, i) => (mask === 0 ? [] : { position: CRC_AT + i, mask }));
  return [...changes, ...(inChecksum.length === 1 ? inChecksum : [])].map(({ position, mask }) => {
    const copy = Buffer.from(bytes);
    copy.writeUInt8(copy.readUInt8(position) ^ mask, position);
    return copy;
  });
}

function isWellFormed(frame: Buffer): boolean {
  const entries = [...entriesOf(frame)];
  const isWhole = ({ bytes }: Redo) => {
    const { spans, end } = splitBatches(bytes);
    return end.reason === "end" && spans.every((span) => isBatchIntact(bytes, span.position, span.bytes));
  };
  const end = HEAD_BYTES + frame.readUInt32BE(LENGTH_AT);
  return end === frame.length && entries.at(-1)?.end === end && entries.every(({ redo }) => isWhole(redo));
}

function isIntact(bytes: Buffer): boolean {
  return bytes.readUInt32BE(CRC_AT) === checksumOf(bytes);
}

function checksumOf(bytes: Buffer): number {
  return crc32c(bytes.subarray(LENGTH_AT), crc32c(bytes.subarray(0, GENERATION_ID_BYTES)));
}

function readEntries(frame: Buffer, into: Redo[]): void {
  let read = HEAD_BYTES;
  for (const { redo, end } of entriesOf(frame)) {
    into.push(redo);
    read = end;
  }
  assert(read === frame.length, "each entry of the journal is whole, and names a partition");
}

/** Iterates over a frame's entries, and stops at the first malformed entry. */
function* entriesOf(frame: Buffer): Iterable<{ readonly redo: Redo; readonly end: number }> {
  for (let at = HEAD_BYTES; at + 2 <= frame.length;) {
    const numbers = at + 2 + frame.readUInt16BE(at);
    if (numbers + 16 > frame.length) return;
    const directory = frame.toString("latin1", at + 2, numbers);
    at = numbers + 16 + frame.readUInt32BE(numbers + 12);
    if (at > frame.length || parsePartitionDirName(directory) === null) return;
    const path = `${directory}/${segmentName(Number(frame.readBigUInt64BE(numbers)), "log")}`;
    const redo = { path, position: frame.readUInt32BE(numbers + 8), bytes: frame.subarray(numbers + 16, at) };
    yield { redo, end: at };
  }
}
