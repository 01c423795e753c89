/**
 * Decodes messages of the quorum (proto/raft.proto) independently of the tested code. Most are heartbeats, so decoding
 * creates only one flat object.
 */
export interface RaftMessage {
  readonly kind: (typeof KINDS)[number];
  readonly term: number;
  /** Fields 2 to 5 of the body if they are numbers or flags; 0 if absent. */
  readonly two: number;
  readonly three: number;
  readonly four: number;
  readonly five: number;
  /** The log entries, if this is an append message. */
  readonly entries: readonly {
    readonly index: number;
    readonly term: number;
    readonly kind: number;
    readonly payload: Uint8Array;
  }[];
}

const KINDS = [
  "hello",
  "pre-vote",
  "pre-vote-answer",
  "vote",
  "vote-answer",
  "append",
  "append-answer",
  "snapshot",
  "snapshot-answer",
  "timeout-now",
] as const;
const NO_ENTRIES: RaftMessage["entries"] = [];

const kindOf = (bytes: Uint8Array) => KINDS[((bytes[0] ?? 0) >>> 3) - 1];
/** Whether this message only opens a connection. */
export const isHello = (bytes: Uint8Array): boolean => kindOf(bytes) === "hello";
export const isPreVote = (bytes: Uint8Array): boolean => kindOf(bytes) === "pre-vote";

/** @returns null for unknown or empty messages */
export function readRaftMessage(bytes: Uint8Array): RaftMessage | null {
  const reading = { bytes, at: 0 };
  const tag = varint(reading);
  const kind = KINDS[(tag >>> 3) - 1];
  if (kind === undefined || (tag & 7) !== 2) return null;
  const end = varint(reading) + reading.at;
  const numbers = [0, 0, 0, 0, 0, 0];
  let entries: RaftMessage["entries"] = NO_ENTRIES;
  while (reading.at < end && end <= bytes.length) {
    const field = varint(reading);
    const number = field >>> 3;
    if ((field & 7) === 0) {
      const value = varint(reading);
      if (number <= 5) numbers[number] = value;
    } else if ((field & 7) === 2) {
      const size = varint(reading);
      if (kind === "append" && number === 4) entries = [...entries, readEntry(bytes, reading.at, reading.at + size)];
      reading.at += size;
    } else return null;
  }
  const [, term = 0, two = 0, three = 0, four = 0, five = 0] = numbers;
  return { kind, term, two, three, four, five, entries };
}

function readEntry(bytes: Uint8Array, from: number, end: number): RaftMessage["entries"][number] {
  const reading = { bytes, at: from };
  const numbers = [0, 0, 0, 0];
  let payload = bytes.subarray(end, end);
  while (reading.at < end) {
    const field = varint(reading);
    if ((field & 7) === 0) numbers[field >>> 3] = varint(reading);
    else {
      const size = varint(reading);
      payload = bytes.subarray(reading.at, reading.at + size);
      reading.at += size;
    }
  }
  const [, index = 0, term = 0, kind = 0] = numbers;
  return { index, term, kind, payload };
}

/** Reads a varint. The result is exact up to 2^53. */
function varint(reading: { readonly bytes: Uint8Array; at: number }): number {
  const { bytes } = reading;
  let value = 0;
  let scale = 1;
  for (;;) {
    const byte = bytes[reading.at++] ?? 0;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
    scale *= 128;
  }
}
