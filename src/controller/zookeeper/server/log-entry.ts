/**
 * The format of a log entry: the leader's time, and the raw client requests of one event loop iteration. Followers
 * forward requests in the same format, so the leader need not decode them.
 *
 *     entry: time │ request, request, ...      request: length │ connection │ session │ opcode │ body
 */
import { asBuffer, concatBytes } from "../../../platform/base/bytes.js";
import { JuteError } from "../wire/jute.js";
import { CHANGE_KINDS, OPCODES } from "../wire/messages.js";
import type { ConnectionKey } from "./session-expiry.js";

/**
 * Requests that a server issues on a client's behalf. `openSession` is ZooKeeper's opcode, `resumeSession` Kontiki's.
 */
export const MEMBER_OPCODES = { openSession: -10, resumeSession: -12 } as const;

/** Requests that change the state, and so are written to the log. */
export const CHANGES: ReadonlySet<number> = new Set([...CHANGE_KINDS.keys(), OPCODES.multi, OPCODES.closeSession]);

/** The connection key of the leader's own requests, which close expired sessions. */
export const NO_CONNECTION: ConnectionKey = 0;

export interface LoggedRequest {
  /** The connection that receives the outcome. */
  readonly connection: ConnectionKey;
  /** 0 for a new session. */
  readonly sessionId: bigint;
  readonly opcode: number;
  /** As on the wire, without the header. */
  readonly body: Uint8Array;
}

const TIME_BYTES = 8;
const HEAD_BYTES = 24;

export function encodeRequest({ connection, sessionId, opcode, body }: LoggedRequest): Uint8Array {
  const out = Buffer.allocUnsafe(HEAD_BYTES + body.length);
  out.writeInt32BE(out.length, 0);
  out.writeDoubleBE(connection, 4);
  out.writeBigInt64BE(sessionId, 12);
  out.writeInt32BE(opcode, 20);
  out.set(body, HEAD_BYTES);
  return out;
}

export function encodeEntry(timeMs: number, requests: readonly Uint8Array[]): Uint8Array {
  const time = Buffer.allocUnsafe(TIME_BYTES);
  time.writeDoubleBE(timeMs);
  return concatBytes([time, ...requests]);
}

/** Requests are decoded lazily, while earlier ones are executed; their bodies are views. */
export function readEntry(payload: Uint8Array): {
  readonly timeMs: number;
  readonly requests: Iterable<LoggedRequest>;
} {
  const bytes = asBuffer(payload);
  return { timeMs: bytes.readDoubleBE(0), requests: requestsIn(bytes.subarray(TIME_BYTES)) };
}

function* requestsIn(bytes: Buffer): Iterable<LoggedRequest> {
  for (let at = 0; at < bytes.length;) {
    const length = bytes.readInt32BE(at);
    if (length < HEAD_BYTES || at + length > bytes.length) throw new JuteError("a log entry ends within a request");
    yield {
      connection: bytes.readDoubleBE(at + 4),
      sessionId: bytes.readBigInt64BE(at + 12),
      opcode: bytes.readInt32BE(at + 20),
      body: bytes.subarray(at + HEAD_BYTES, at + length),
    };
    at += length;
  }
}
