/** Messages between followers and the leader. The first byte is their type. */
import { asBuffer, concatBytes } from "../../../platform/base/bytes.js";

export const MEMBERS = "kontiki.zookeeper.v1.Ensemble/Follow";

export type ToLeader =
  /** Client requests, encoded as in the log. */
  | { readonly kind: "requests"; readonly bytes: Uint8Array }
  /** Sessions that were active since the last report. */
  | { readonly kind: "active"; readonly sessions: readonly bigint[] }
  | { readonly kind: "sync"; readonly id: number };

export type FromLeader =
  | { readonly kind: "accepted" }
  /** The index that was committed at the time of the request. */
  | { readonly kind: "synced"; readonly id: number; readonly index: number };

const REQUESTS = 1;
const ACTIVE = 2;
const SYNC = 3;
const ACCEPTED = 4;
const SYNCED = 5;

export function encodeRequests(requests: readonly Uint8Array[]): Uint8Array {
  return concatBytes([Uint8Array.of(REQUESTS), ...requests]);
}

export function encodeActive(sessions: readonly bigint[]): Uint8Array {
  const out = Buffer.allocUnsafe(1 + 8 * sessions.length);
  out[0] = ACTIVE;
  sessions.forEach((id, i) => out.writeBigInt64BE(id, 1 + 8 * i));
  return out;
}

export function encodeSync(id: number): Uint8Array {
  const out = Buffer.allocUnsafe(5);
  out[0] = SYNC;
  out.writeUInt32BE(id, 1);
  return out;
}

export function encodeAccepted(): Uint8Array {
  return Uint8Array.of(ACCEPTED);
}

export function encodeSynced(id: number, index: number): Uint8Array {
  const out = Buffer.allocUnsafe(13);
  out[0] = SYNCED;
  out.writeUInt32BE(id, 1);
  out.writeDoubleBE(index, 5);
  return out;
}

/** Null for an unknown message. */
export function decodeToLeader(message: Uint8Array): ToLeader | null {
  const bytes = asBuffer(message);
  switch (bytes[0]) {
    case REQUESTS:
      return { kind: "requests", bytes: bytes.subarray(1) };
    case ACTIVE: {
      if (bytes.length % 8 !== 1) return null;
      const sessions: bigint[] = [];
      for (let at = 1; at < bytes.length; at += 8) sessions.push(bytes.readBigInt64BE(at));
      return { kind: "active", sessions };
    }
    case SYNC:
      return bytes.length === 5 ? { kind: "sync", id: bytes.readUInt32BE(1) } : null;
    default:
      return null;
  }
}

export function decodeFromLeader(message: Uint8Array): FromLeader | null {
  const bytes = asBuffer(message);
  if (bytes[0] === ACCEPTED) return { kind: "accepted" };
  if (bytes[0] !== SYNCED || bytes.length !== 13) return null;
  return { kind: "synced", id: bytes.readUInt32BE(1), index: bytes.readDoubleBE(5) };
}
