/**
 * Tells a rejected node the reason after the TLS handshake, in a GOAWAY frame (RFC 9113, 6.8) that replaces the HTTP/2
 * server's initial SETTINGS frame. Plaintext clients never receive it.
 */
import type { NetworkFault } from "../../world/network.js";
import { subjectOfChain } from "../tls/certificate-subject-names.js";

const HEADER_BYTES = 9;
const FIXED_BYTES = 8;
const GOAWAY = 7;
const INADEQUATE_SECURITY = 0xc;
const REASON_MAX_BYTES = 500;

/** A fault's message without its code, which the log line already has. */
export function reasonOf({ detail }: NetworkFault): string {
  return detail;
}

/** Why a trusted certificate is not accepted, and what to do. @param own  this node's certificate chain */
export function notANodeReason(subject: string | null, own: string | undefined): string {
  if (subject === "")
    return "the certificate has an empty subject, and its subject alternative names do not match a node: if it belongs to a node, add User:DNS:NAME with its DNS name to super.users on all nodes";
  const ours = own === undefined ? "" : `, ${subjectOfChain(own)}`;
  return `${subject ?? "a peer without a certificate"} is not a node of this cluster: use the same subject for all nodes${ours}, or add each subject to super.users`;
}

export function rejectionFrame(reason: string): Buffer {
  const text = Buffer.from(reason, "utf8").subarray(0, REASON_MAX_BYTES);
  const frame = Buffer.alloc(HEADER_BYTES + FIXED_BYTES);
  frame.writeUIntBE(FIXED_BYTES + text.length, 0, 3);
  frame.writeUInt8(GOAWAY, 3);
  frame.writeUInt32BE(INADEQUATE_SECURITY, HEADER_BYTES + 4);
  return Buffer.concat([frame, text]);
}

/**
 * Null if the connection begins normally. Unprintable characters are replaced, since the text comes from another
 * machine.
 */
export function reasonIn(opening: Uint8Array): string | null {
  if (opening[3] !== GOAWAY) return null;
  const text = Buffer.from(opening.subarray(HEADER_BYTES + FIXED_BYTES, HEADER_BYTES + FIXED_BYTES + REASON_MAX_BYTES));
  return text.toString("latin1").replace(/[^ -~]/g, "?") || "no reason given";
}
