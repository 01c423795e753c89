/** Finds certificates that Kafka accepts but Kontiki does not, before Kafka is stopped. */
import type { NodeConfig } from "../../../node/config.js";
import { EXPIRES_SOON_MS, noHandshake, trustStoreWarnings } from "../../../node/security/certificate-defects.js";
import { PARTIAL_CHAINS, withoutIssuer } from "../../../node/security/tls-material.js";
import { testIdentity } from "../../../platform/host/tls/handshake-self-test.js";
import type { ListenerTls } from "../../../protocol/security/listener-security.js";
import { FindingsBuilder } from "../plan/findings-builder.js";
import type { Findings } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";

export interface CertificateCheck {
  /** A single node makes no TLS connection to itself. */
  readonly hasPeers: boolean;
  /** False if a dry run has a different host name than the node will have, as in the Helm chart. */
  readonly checksNames: boolean;
  readonly nowMs: number;
}

/** How other nodes see a listener's certificate. */
interface Use {
  readonly name: string;
  readonly tls: ListenerTls;
  readonly host: string;
  readonly isServer: boolean;
  readonly isClient: boolean;
}

/** Assumes that the other nodes have the same trust store as this one. */
export async function checkCertificates(config: NodeConfig, check: CertificateCheck): Promise<Findings> {
  const findings = new FindingsBuilder();
  for (const { name, tls, host, isServer, isClient } of usesOf(config)) {
    const reject = (text: string) => findings.reject("certificate", `listener ${name}: ${text}`);
    const result = await testIdentity(tls, check.checksNames && tls.checksNames && host !== "" ? host : null);
    const store = `listener.name.${name.toLowerCase()}.ssl.keystore.location`;
    if ("failure" in result) reject(noHandshake(result.failure));
    else if (check.hasPeers && isServer && result.asServer !== null)
      reject(
        `other nodes would not connect to this node, because ${result.asServer}. Configure a different certificate in ${store}`,
      );
    else if (check.hasPeers && isClient && result.asClient !== null)
      reject(
        `other nodes would reject this node, because ${result.asClient}. Nodes also present their certificates as clients (mTLS): set ${store} to a trusted certificate with extendedKeyUsage=serverAuth,clientAuth`,
      );
    const isForClients = config.listeners.some((listener) => listener.name === name);
    const checksPeers = (check.hasPeers && (isServer || isClient)) || (isForClients && tls.clients !== "none");
    if (checksPeers && tls.current().trustsKeyIssuers === true)
      reject(
        "the trust store is a key store. Kafka trusts only the key's own certificate, but Kontiki would accept every certificate from the same CA. Set ssl.truststore.location to a PEM file with exactly the certificates to trust",
      );
    for (const subject of checksPeers && !config.settings.of(name).has(PARTIAL_CHAINS)
      ? withoutIssuer(tls.current())
      : [])
      findings.rejectFor(
        `"${subject}"`,
        "certificate",
        (names) =>
          `the trust store has ${names} without the root CA, which Kontiki requires and Kafka does not. Set ${PARTIAL_CHAINS}=true to trust every certificate in the store, or false if no client or node depends on these certificates`,
      );
    for (const warning of checksPeers ? trustStoreWarnings(tls.current(), check.nowMs) : [])
      findings.noteFor(name, (names) => `on ${names}, ${warning}`);
    const { untilMs } = tls.state();
    if (untilMs !== null && untilMs - check.nowMs < EXPIRES_SOON_MS)
      findings.noteFor(
        name,
        (names) =>
          `the key store of ${names} expires at ${new Date(untilMs).toISOString()}: renew it, or ${WARNING.nodeWillNotStart} after that`,
      );
  }
  return findings.build();
}

function usesOf(config: NodeConfig): readonly Use[] {
  const uses = config.listeners.flatMap(({ name, advertised: { host }, security: { tls } }): Use[] => {
    const isServer = name === config.interBrokerListener;
    return tls === null ? [] : [{ name, tls, host, isServer, isClient: isServer && tls.clients !== "none" }];
  });
  const { nodeSecurity, roles, nodeId } = config;
  if (nodeSecurity?.dialling("") == null) return uses;
  const host = config.controllerAt(nodeId)?.host ?? "";
  return [...uses, { ...nodeSecurity.listener, host, isServer: roles.controller, isClient: true }];
}
