/**
 * `log.<zxid>` of Apache ZooKeeper: its transactions from that zxid on, then the zeros that it has allocated ahead.
 *
 *   file    ZKLG, version, id │ entry │ entry │ zeros
 *   entry   Adler-32 as 8 bytes, length │ session, xid, zxid, time, type │ body │ from 3.6: a digest │ 0x42
 */
import { JuteError, JuteReader } from "../../../controller/zookeeper/wire/jute.js";
import { adler32 } from "./adler32.js";
import { skipAcl } from "./snapshot-file.js";

const MAGIC = 0x5a4b4c47;
const FILE_HEADER_BYTES = 16;
const ENTRY_HEADER_BYTES = 12;
const TRANSACTION_HEADER_BYTES = 32;
const END_OF_ENTRY = 0x42;

const TYPES = {
  error: -1,
  createSession: -10,
  closeSession: -11,
  create: 1,
  delete: 2,
  setData: 5,
  setAcl: 7,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  createContainer: 19,
  deleteContainer: 20,
  createTtl: 21,
} as const;

export type TreeChange =
  | { readonly kind: "create"; readonly path: string; readonly data: Uint8Array; readonly owner: bigint }
  | { readonly kind: "set"; readonly path: string; readonly data: Uint8Array; readonly version: number }
  | { readonly kind: "delete"; readonly path: string }
  | { readonly kind: "close"; readonly session: bigint };

export interface Transaction {
  readonly zxid: bigint;
  readonly changes: readonly TreeChange[];
}

/**
 * A partially written last entry was never acknowledged, and ends the log.
 * @throws JuteError for any other corruption, or an unknown transaction type
 */
export function* decodeLog(bytes: Uint8Array): Generator<Transaction> {
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const usedEnd = endOfNonZeros(file);
  if (usedEnd <= FILE_HEADER_BYTES) return;
  if (file.readInt32BE(0) !== MAGIC) throw new JuteError("the file is not a transaction log");
  for (let at = FILE_HEADER_BYTES; at < usedEnd;) {
    const entry = entryAt(file, at);
    if (entry === null && !hasEntryAfter(file, at, usedEnd)) return;
    if (entry?.isIntact !== true) throw new JuteError(`the entry at byte ${at} is corrupt`);
    yield readTransaction(new JuteReader(entry.body));
    at += ENTRY_HEADER_BYTES + entry.body.length + 1;
  }
}

const ZEROS = Buffer.alloc(64 * 1024);

function endOfNonZeros(file: Buffer): number {
  let end = file.length;
  while (end >= ZEROS.length && ZEROS.equals(file.subarray(end - ZEROS.length, end))) end -= ZEROS.length;
  while (end > 0 && file[end - 1] === 0) end--;
  return end;
}

/** Returns null unless a completely written entry starts at `at`. */
function entryAt(file: Buffer, at: number): { readonly body: Buffer; readonly isIntact: boolean } | null {
  const start = at + ENTRY_HEADER_BYTES;
  if (start > file.length) return null;
  const length = file.readInt32BE(at + 8);
  if (length < TRANSACTION_HEADER_BYTES || file[start + length] !== END_OF_ENTRY) return null;
  const body = file.subarray(start, start + length);
  return { body, isIntact: file.readUInt32BE(at) === 0 && file.readUInt32BE(at + 4) === adler32(body) };
}

function hasEntryAfter(file: Buffer, torn: number, usedEnd: number): boolean {
  for (let at = torn + 1; at < usedEnd; at++) if (entryAt(file, at)?.isIntact === true) return true;
  return false;
}

function readTransaction(from: JuteReader): Transaction {
  const session = from.long();
  from.int();
  const zxid = from.long();
  from.long();
  return { zxid, changes: readChanges(from.int(), from, session) };
}

function readChanges(type: number, from: JuteReader, session: bigint): TreeChange[] {
  const data = () => from.buffer() ?? new Uint8Array(0);
  switch (type) {
    case TYPES.create:
    case TYPES.create2: {
      const node = { path: from.text(), data: data() };
      skipAcl(from);
      return [{ kind: "create", ...node, owner: from.bool() ? session : 0n }];
    }
    case TYPES.createContainer:
    case TYPES.createTtl:
      return [{ kind: "create", path: from.text(), data: data(), owner: 0n }];
    case TYPES.setData:
    case TYPES.reconfig:
      return [{ kind: "set", path: from.text(), data: data(), version: from.int() }];
    case TYPES.delete:
    case TYPES.deleteContainer:
      return [{ kind: "delete", path: from.text() }];
    case TYPES.closeSession:
      return [{ kind: "close", session }];
    case TYPES.multi: {
      // A failed multi is logged too, including the operations that preceded the failure.
      const parts = from.list(() => ({ type: from.int(), body: data() }));
      if (parts.some((part) => part.type === TYPES.error)) return [];
      return parts.flatMap((part) => readChanges(part.type, new JuteReader(part.body), session));
    }
    case TYPES.error:
    case TYPES.createSession:
    case TYPES.setAcl:
    case TYPES.check:
      return [];
    default:
      throw new JuteError(`a transaction has the unknown type ${type}`);
  }
}
