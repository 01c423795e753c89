/** Describes nodes that cannot be reached, and why. */
import { addressText } from "./host-port-format.js";
import type { RpcAddress, RpcEnd } from "./rpc.js";

// Released builds export this constant from this module.
export { NO_CLUSTER_YET } from "../base/stable-error-message-phrases.js";

export interface MissingNode {
  readonly id: number;
  readonly address: RpcAddress;
  /** How the last attempt to connect ended; null if there was none. */
  readonly end: RpcEnd | null;
  /** Why the node that responded at this address cannot belong to the same cluster. */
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
      return "host name does not resolve";
    case "refused":
      return "connection refused";
    case "timed-out":
    case null:
      return "no response";
    case "unreachable":
      return "no route to host, or the node is not running as a controller yet";
    case "hung-up":
      return "the peer closed the plaintext connection: if the other nodes use TLS, check this node's TLS settings and its --config option";
    case "untrusted":
      return "TLS handshake failed because a certificate was rejected: see the logs of both nodes";
    case "closed":
    case "reset":
      return "the peer closed the connection: see its log";
  }
}
