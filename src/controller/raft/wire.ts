/**
 * Messages as protobuf. The tables below match proto/raft.proto, which a test verifies, so that nothing is read from
 * disk or generated at run time. Incoming messages are checked for everything that the core relies on, since any client
 * that reaches the port can send them.
 */
import { Reader, Writer } from "protobufjs/minimal";
import { nodeId, uuid, type NodeId, type Uuid } from "../../platform/base/branded-id-types.js";
import type { Message } from "./core/messages.js";
import { ENTRY_KINDS, PAYLOAD_MAX_BYTES, type Entry } from "./types.js";

export const METHOD = "kontiki.raft.v1.Raft/Exchange";

export interface Hello {
  /** Empty before the node belongs to a cluster. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly starts: number;
  readonly expected: string;
  /** The newest entry version that the sender's state machine can read, or 0 if unknown. */
  readonly reads: number;
  /** Whether the sender can reassemble messages that are sent in parts. */
  readonly parts: boolean;
  /** The sender belongs to no cluster, but has the data of one, so no node may bootstrap. */
  readonly hasEarlierData?: true;
  /** The receiver runs on an older copy of its disk: the sender has seen this higher `starts` from it. */
  readonly startsSeen?: number;
}

export type Envelope =
  | { readonly hello: Hello }
  | { readonly message: Message }
  /** A part of a long message: envelope-reader.ts. */
  | { readonly part: { readonly last: boolean; readonly bytes: Uint8Array } };

export class WireError extends Error {
  override readonly name = "WireError";
}

type Scalar = "uint64" | "uint32" | "bool" | "string" | "bytes";
type Field = readonly [number: number, name: string, type: Scalar | "Entry[]"];

const TERM: Field = [1, "term", "uint64"];
const VOTE_RESPONSE_FIELDS: readonly Field[] = [TERM, [2, "granted", "bool"]];
const ENTRY: readonly Field[] = [
  [1, "index", "uint64"],
  [2, "term", "uint64"],
  [3, "kind", "uint32"],
  [4, "payload", "bytes"],
];

/** For each message kind: its field number in the envelope, its name in the proto file, and its fields. */
export const BODIES = {
  hello: [
    1,
    "Hello",
    [
      [1, "clusterId", "string"],
      [2, "nodeId", "uint32"],
      [3, "directoryId", "string"],
      [4, "starts", "uint64"],
      [5, "expected", "string"],
      [6, "reads", "uint32"],
      [7, "parts", "bool"],
      [8, "hasEarlierData", "bool"],
      [9, "startsSeen", "uint64"],
    ],
  ],
  "pre-vote": [2, "PreVote", [TERM, [2, "lastIndex", "uint64"], [3, "lastTerm", "uint64"]]],
  "pre-vote-answer": [3, "Answer", VOTE_RESPONSE_FIELDS],
  vote: [4, "Vote", [TERM, [2, "lastIndex", "uint64"], [3, "lastTerm", "uint64"], [4, "transfer", "bool"]]],
  "vote-answer": [5, "VoteAnswer", [...VOTE_RESPONSE_FIELDS, [3, "renewalMs", "uint32"]]],
  append: [
    6,
    "Append",
    [
      TERM,
      [2, "previousIndex", "uint64"],
      [3, "previousTerm", "uint64"],
      [4, "entries", "Entry[]"],
      [5, "commit", "uint64"],
      [6, "round", "uint64"],
      [7, "renewalMs", "uint32"],
    ],
  ],
  "append-answer": [
    7,
    "AppendAnswer",
    [
      TERM,
      [2, "ok", "bool"],
      [3, "previous", "uint64"],
      [4, "match", "uint64"],
      [5, "hintIndex", "uint64"],
      [6, "hintTerm", "uint64"],
      [7, "round", "uint64"],
    ],
  ],
  snapshot: [
    8,
    "Chunk",
    [
      TERM,
      [2, "index", "uint64"],
      [3, "indexTerm", "uint64"],
      [4, "position", "uint64"],
      [5, "total", "uint64"],
      [6, "chunk", "bytes"],
      [7, "round", "uint64"],
    ],
  ],
  "snapshot-answer": [
    9,
    "ChunkAnswer",
    [TERM, [2, "index", "uint64"], [3, "next", "uint64"], [4, "done", "bool"], [5, "round", "uint64"]],
  ],
  "timeout-now": [10, "TimeoutNow", [TERM]],
  part: [
    11,
    "Part",
    [
      [1, "last", "bool"],
      [2, "bytes", "bytes"],
    ],
  ],
} as const satisfies { readonly [kind: string]: readonly [number, string, readonly Field[]] };

type Kind = keyof typeof BODIES;
const KIND_OF: ReadonlyMap<number, Kind> = new Map(
  (Object.keys(BODIES) as Kind[]).map((kind) => [BODIES[kind][0], kind]),
);
type Plain = { readonly [name: string]: unknown };

/** The default values of omitted fields. */
const ABSENT = { uint64: 0, uint32: 0, bool: false, string: "", bytes: new Uint8Array(0) } as const;
/** Larger than any valid message: an append has one entry, or a smaller batch. */
export const MESSAGE_MAX_BYTES = PAYLOAD_MAX_BYTES + (1 << 20);
const ENTRIES_MAX = 100_000;

// ---- encoding

export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const [kind, plain]: readonly [Kind, Plain] =
    "hello" in envelope
      ? ["hello", envelope.hello as unknown as Plain]
      : "part" in envelope
        ? ["part", envelope.part]
        : [envelope.message.kind, plainOf(envelope.message)];
  const [field, , fields] = BODIES[kind];
  const writer = Writer.create();
  writer.uint32((field << 3) | 2).fork();
  write(writer, fields, plain);
  return writer.ldelim().finish();
}

/** Flattens a message to the fields in `BODIES`. The most frequent messages avoid the cost of an object spread. */
function plainOf(message: Message): Plain {
  switch (message.kind) {
    case "pre-vote":
    case "vote":
      return { ...message, lastIndex: message.last.index, lastTerm: message.last.term };
    case "append": {
      const { term, previous, entries, commit, round, renewalMs } = message;
      return { term, previousIndex: previous.index, previousTerm: previous.term, entries, commit, round, renewalMs };
    }
    case "append-answer": {
      const { term, ok, previous, match, hint, round } = message;
      return { term, ok, previous, match, hintIndex: hint.index, hintTerm: hint.term, round };
    }
    case "snapshot":
      return { ...message, index: message.point.index, indexTerm: message.point.term };
    default:
      return message;
  }
}

function write(writer: Writer, fields: readonly Field[], plain: Plain): void {
  for (const [number, name, type] of fields) {
    const value = plain[name];
    if (type === "Entry[]") {
      for (const { index, term, kind, payload } of value as readonly Entry[]) {
        writer.uint32((number << 3) | 2).fork();
        write(writer, ENTRY, { index, term, kind: ENTRY_KINDS.indexOf(kind), payload });
        writer.ldelim();
      }
    } else if (type === "bytes") {
      if ((value as Uint8Array).length > 0) writer.uint32((number << 3) | 2).bytes(value as Uint8Array);
    } else if (type === "string") {
      if (value !== "") writer.uint32((number << 3) | 2).string(String(value));
    } else if (type === "bool") {
      if (value === true) writer.uint32(number << 3).bool(true);
    } else if (value !== 0 && value !== undefined) {
      writer.uint32(number << 3);
      if (type === "uint64") writer.uint64(Number(value));
      else writer.uint32(Number(value));
    }
  }
}

// ---- decoding

/** @throws WireError for invalid bytes */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  if (bytes.length > MESSAGE_MAX_BYTES) throw new WireError(`invalid raft message size: ${bytes.length} bytes`);
  try {
    const reader = Reader.create(bytes);
    const tag = reader.uint32();
    const kind = KIND_OF.get(tag >>> 3);
    if (kind === undefined || (tag & 7) !== 2) throw new WireError(`unknown raft message ${tag >>> 3}`);
    const length = reader.uint32();
    if (length !== reader.len - reader.pos) throw new WireError("more than one raft message in an envelope");
    const plain = read(reader, BODIES[kind][2], reader.len);
    if (kind === "hello") return { hello: helloOf(plain) };
    if (kind === "part") return { part: { last: plain["last"] === true, bytes: viewOf(plain["bytes"] as Uint8Array) } };
    return { message: messageOf(kind, plain) };
  } catch (error) {
    if (error instanceof WireError) throw error;
    throw new WireError("invalid raft message", { cause: error });
  }
}

function read(reader: Reader, fields: readonly Field[], end: number): Plain {
  const plain: { [name: string]: unknown } = {};
  for (const [, name, type] of fields) plain[name] = type === "Entry[]" ? [] : ABSENT[type];
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = fields.find(([number]) => number === tag >>> 3);
    if (field === undefined) {
      reader.skipType(tag & 7);
      continue;
    }
    const [, name, type] = field;
    if ((tag & 7) !== (type === "uint64" || type === "uint32" || type === "bool" ? 0 : 2))
      throw new WireError(`${name} has the wrong type`);
    if (type === "uint64") plain[name] = count(reader.uint64() as unknown as LongOrNumber, name);
    else if (type === "uint32") plain[name] = reader.uint32();
    else if (type === "bool") plain[name] = reader.bool();
    else if (type === "string") plain[name] = reader.string();
    else if (type === "bytes") plain[name] = reader.bytes();
    else {
      const length = reader.uint32();
      const list = plain[name] as Plain[];
      if (length > end - reader.pos || list.length >= ENTRIES_MAX) throw new WireError("too many entries");
      list.push(read(reader, ENTRY, reader.pos + length));
    }
  }
  if (reader.pos !== end) throw new WireError("a field longer than its message");
  return plain;
}

/** protobufjs returns a Long if that package is loaded, and has no declared type for it here. */
type LongOrNumber = number | { toNumber(): number };

function count(value: LongOrNumber, name: string): number {
  const n = typeof value === "number" ? value : value.toNumber();
  if (!Number.isSafeInteger(n) || n < 0) throw new WireError(`${name} is out of range`);
  return n;
}

function helloOf(plain: Plain): Hello {
  const { clusterId, expected } = plain;
  const directoryId = String(plain["directoryId"]);
  const id = Number(plain["nodeId"]);
  if (!/^[A-Za-z0-9_-]{22}$/.test(directoryId) || id > 0x7fffffff)
    throw new WireError("raft handshake has invalid ids");
  if (String(clusterId).length > 64 || String(expected).length > 4096)
    throw new WireError("raft handshake is too long");
  return {
    clusterId: String(clusterId),
    nodeId: nodeId(id),
    directoryId: uuid(directoryId),
    starts: Number(plain["starts"]),
    expected: String(expected),
    reads: Number(plain["reads"]),
    parts: plain["parts"] === true,
    ...(plain["hasEarlierData"] === true && { hasEarlierData: true }),
    ...(plain["startsSeen"] !== 0 && { startsSeen: Number(plain["startsSeen"]) }),
  };
}

function messageOf(kind: Exclude<Kind, "hello" | "part">, plain: Plain): Message {
  const number = (name: string) => Number(plain[name]);
  const flag = (name: string) => plain[name] === true;
  const term = number("term");
  const renewal = number("renewalMs") > 0 ? { renewalMs: number("renewalMs") } : {};
  switch (kind) {
    case "pre-vote":
      return { kind, term, last: { index: number("lastIndex"), term: number("lastTerm") } };
    case "vote":
      return { kind, term, last: { index: number("lastIndex"), term: number("lastTerm") }, transfer: flag("transfer") };
    case "pre-vote-answer":
    case "vote-answer":
      return { kind, term, granted: flag("granted"), ...renewal };
    case "append": {
      const previous = { index: number("previousIndex"), term: number("previousTerm") };
      const entries = (plain["entries"] as readonly Plain[]).map((entry, i) => entryOf(entry, previous.index + 1 + i));
      const terms = [previous.term, ...entries.map((entry) => entry.term), term];
      if (terms.some((one, i) => i > 0 && one < (terms[i - 1] ?? 0)))
        throw new WireError("entries with decreasing terms");
      return { kind, term, previous, entries, commit: number("commit"), round: number("round"), ...renewal };
    }
    case "append-answer":
      return {
        kind,
        term,
        ok: flag("ok"),
        previous: number("previous"),
        match: number("match"),
        hint: { index: number("hintIndex"), term: number("hintTerm") },
        round: number("round"),
      };
    case "snapshot":
      return {
        kind,
        term,
        point: { index: number("index"), term: number("indexTerm") },
        position: number("position"),
        total: number("total"),
        chunk: viewOf(plain["chunk"] as Uint8Array),
        round: number("round"),
      };
    case "snapshot-answer":
      return { kind, term, index: number("index"), next: number("next"), done: flag("done"), round: number("round") };
    case "timeout-now":
      return { kind, term };
  }
}

/** The same bytes as a plain Uint8Array. */
function viewOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

function entryOf(plain: Plain, index: number): Entry {
  const kind = ENTRY_KINDS[Number(plain["kind"])];
  const payload = plain["payload"] as Uint8Array;
  if (kind === undefined) throw new WireError("unknown kind of entry");
  if (Number(plain["index"]) !== index) throw new WireError("entries are not consecutive");
  if (payload.length > PAYLOAD_MAX_BYTES) throw new WireError("an entry that is too large");
  // Copied, since it outlives the message.
  return { index, term: Number(plain["term"]), kind, payload: new Uint8Array(payload) };
}
