/** Encodes responses and watch events as a header followed by the result. */
import { JuteWriter } from "../wire/jute.js";
import {
  ERRORS,
  OPCODES,
  writeChangeResult,
  writeMultiOutcome,
  writeWatchEvent,
  XIDS,
  type MultiOutcome,
  type WatchEvent,
  type ZkError,
} from "../wire/messages.js";

/** A function that writes the response body, or an error, which has no body. */
export type Response = ((out: JuteWriter) => void) | ZkError;

export const EMPTY: Response = () => undefined;

/**
 * Events carry no zxid, as before ZooKeeper 3.9. A client that recorded it as its last seen zxid could miss other
 * events of the same transaction.
 */
const NO_ZXID = -1n;

/** @param zxid the last transaction that this server has applied */
export function encodeResponse(xid: number, zxid: bigint, response: Response): Uint8Array {
  const out = new JuteWriter().int(xid).long(zxid);
  if (typeof response === "string") out.int(ERRORS[response]);
  else response(out.int(ERRORS.ok));
  return out.frame();
}

export function encodeEvent(event: WatchEvent): Uint8Array {
  return encodeResponse(XIDS.notification, NO_ZXID, (out) => writeWatchEvent(out, event));
}

/** @param opcodes the opcode of each operation in a multi */
export function changeResponse(opcode: number, outcome: MultiOutcome, opcodes: readonly number[]): Response {
  if (opcode === OPCODES.multi) return (out) => writeMultiOutcome(out, outcome, opcodes);
  if (!outcome.ok) return outcome.errors[0] ?? "system-error";
  return (out) => outcome.results.forEach((result) => writeChangeResult(out, opcode, result));
}
