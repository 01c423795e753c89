/** Encodes responses and events: a header, and the result behind it. */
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

/** Writes what follows the header; or an error, which is all of the response. */
export type Response = ((out: JuteWriter) => void) | ZkError;

export const EMPTY: Response = () => undefined;

/** Events have no zxid, as before ZooKeeper 3.9: a client that took it for the last one it has seen would miss other events of the same transaction. */
const NO_ZXID = -1n;

/** @param zxid of the last transaction that is applied here */
export function encodeResponse(xid: number, zxid: bigint, response: Response): Uint8Array {
  const out = new JuteWriter().int(xid).long(zxid);
  if (typeof response === "string") out.int(ERRORS[response]);
  else response(out.int(ERRORS.ok));
  return out.frame();
}

export function encodeEvent(event: WatchEvent): Uint8Array {
  return encodeResponse(XIDS.notification, NO_ZXID, (out) => writeWatchEvent(out, event));
}

/** @param opcodes of a multi's operations */
export function changeResponse(opcode: number, outcome: MultiOutcome, opcodes: readonly number[]): Response {
  if (opcode === OPCODES.multi) return (out) => writeMultiOutcome(out, outcome, opcodes);
  if (!outcome.ok) return outcome.errors[0] ?? "system-error";
  return (out) => outcome.results.forEach((result) => writeChangeResult(out, opcode, result));
}
