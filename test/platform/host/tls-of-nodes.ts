/** Mutual TLS with one certificate for all nodes. */
import type { RpcSecurity } from "../../../src/platform/host/rpc/mutual-tls-authentication.js";
import { Authority } from "../../protocol/security/certificates.js";

export function tlsOfNodes(): RpcSecurity {
  const authority = Authority.create("nodes");
  const { key, chain } = authority.issue({ subject: "CN=node" });
  const shown = { own: { key, chain }, authorities: authority.certificate };
  const identity = { current: () => shown, versions: ["TLSv1.3"] as const, ciphers: null };
  return {
    accepts: { plaintext: false, tls: true },
    serving: { ...identity, clients: "required" },
    dialling: (host) => ({ ...identity, name: host }),
    isNode: () => true,
    onUntrusted: () => undefined,
  };
}
