/**
 * Proves that a connection belongs to a node's console, and names the browser's address. Any client can claim the
 * console's client id, so the node signs the address with the secret of its broker registration. The console sends the
 * proof as its software version, which older brokers ignore. A proof grants no permissions.
 */
import { timingSafeEqual } from "node:crypto";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";

type Signer = Pick<Coordination, "signature">;

const PROOF = /^console\.(\d{1,10})\.(.*)\.[0-9a-f]{64}$/;
const ADDRESS_MAX_LENGTH = 45;

/** Returns undefined until the broker has registered. */
export function consoleProof(signer: Signer, node: NodeId, browser: string): string | undefined {
  // A software version may contain only letters, digits, dots and hyphens.
  const claim = `console.${node}.${browser.slice(0, ADDRESS_MAX_LENGTH).replace(/[^a-z0-9.]/gi, "-")}`;
  const signature = signer.signature(node, claim);
  return signature === null ? undefined : `${claim}.${signature}`;
}

export function provenBrowser(signer: Signer, softwareVersion: string): string | undefined {
  const [, node, address] = PROOF.exec(softwareVersion) ?? [];
  if (address === undefined) return undefined;
  const expected = Buffer.from(consoleProof(signer, Number(node) as NodeId, address) ?? ""); // any id can be looked up
  const given = Buffer.from(softwareVersion);
  return given.length === expected.length && timingSafeEqual(given, expected)
    ? address.replaceAll("-", ":")
    : undefined;
}
