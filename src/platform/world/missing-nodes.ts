/** Describes nodes that cannot be reached, and why. */
import { addressText } from "./address.js";
import type { RpcAddress, RpcEnd } from "./rpc.js";

export interface MissingNode {
  readonly id: number;
  readonly address: RpcAddress;
  /** How the last attempt to connect ended; null if there was none. */
  readonly end: RpcEnd | null;
  /** In words: why the node that answered there cannot be in the same cluster. */
  readonly conflict?: string | null;
}

export function missingNodesText(absent: readonly MissingNode[]): string {
  return [...absent]
    .sort((a, b) => a.id - b.id)
    .map(({ id, address, end, conflict }) => `node ${id} at ${addressText(address)} (${conflict ?? reason(end)})`)
    .join(", ");
}

function reason(end: RpcEnd | null): string {
  switch (end) {
    case "unresolved":
      return "its name does not resolve";
    case "refused":
      return "connection refused";
    case "timed-out":
    case null:
      return "no answer";
    case "unreachable":
      return "no route, or the node there is not a controller (yet)";
    case "hung-up":
      return "it closes our plaintext connection: if the other nodes use TLS, this one lacks the settings for it, perhaps because of a missing --config";
    case "untrusted":
      return "TLS handshake failed, its certificate or ours is not accepted: see the logs of both nodes";
    case "closed":
    case "reset":
      return "it closes our connections: see its log";
  }
}
