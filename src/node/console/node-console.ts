/** The console that a node serves. It connects to the cluster through the node's own listener. */
import type { HttpServer } from "../../platform/host/http/metrics-health-server.js";
import { ownAddresses } from "../../platform/host/network/listener-bind-addresses.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Logger } from "../../platform/world/logger.js";
import { ANY, readEntry } from "../../protocol/security/acl/acl.js";
import { plainAddress } from "../../protocol/security/quotas/normalize-ip-address.js";
import { isLoopback } from "../parse-addresses.js";
import type { BrokerRole } from "../broker-role.js";
import type { BrokerConfig } from "../config.js";
import { cannotListen, isEverywhere, ownNames } from "../http-listener-helpers.js";
import type { ClusterAccess } from "./worker-message-types.js";
import { ApiThread } from "./api-thread.js";
import { type ConsoleConfig, LISTENER } from "./config.js";
import { serveConsole } from "./serve.js";
import { consoleProof } from "../../broker/server/audit/console-origin-proof.js";

type Broker = Pick<BrokerRole, "addresses" | "coordination">;

/** @param broker returns null while the broker is starting @throws SettingsError if the console cannot listen */
export async function serveNodeConsole(
  config: ConsoleConfig,
  node: BrokerConfig,
  broker: () => Broker | null,
  logger: Logger,
): Promise<HttpServer> {
  const { at, tls, urls, listener, allowsChanges, clusterName } = config;
  const { sasl } = listener.security;
  const mechanisms = sasl?.mechanisms ?? [];
  const settings = {
    mechanisms,
    subjectClaim: sasl?.tokens?.subjectClaim ?? "",
    allowsChanges,
    clusterName,
    hasCluster: true,
    fixed: {},
  };
  const access = accessOf(config, node);
  const server = await serveConsole({
    at,
    tls,
    urls,
    hasLogins: sasl !== null,
    names: ownNames(node, at),
    api: new ApiThread(settings, ({ level, fields, message }) => logger[level](fields, message)),
    cluster(browser) {
      const running = broker();
      if (running === null) return null;
      return { ...access(running), originProof: consoleProof(running.coordination, node.nodeId, browser) };
    },
  }).catch((error: unknown) => cannotListen(LISTENER, at, error));
  const host = isEverywhere(at.host) ? listener.advertised.host || node.machineName : at.host;
  const url = `${tls === null ? "http" : "https"}://${addressText({ host, port: server.port })}`;
  logger.info({ url, listener: listener.name, changes: allowsChanges }, "console listening");
  if (sasl === null && !isLoopback(at.host))
    logger.warn(
      { url },
      "the cluster and its console have no authentication: anyone who can reach the console can read all records",
    );
  return server;
}

function accessOf({ listener }: ConsoleConfig, { access }: BrokerConfig): (broker: Broker) => ClusterAccess {
  const {
    bind,
    security: { tls, sasl },
  } = listener;
  const affected = new WeakMap<MetadataImage, ReadonlySet<string>>();
  const affectedIn = (image: MetadataImage) => {
    const principals = affected.get(image) ?? principalsWithHostRules(image, ownAddresses());
    affected.set(image, principals);
    return principals;
  };
  return ({ addresses, coordination }) => {
    const { host, port } = addresses.find(({ name }) => name === listener.name) ?? listener.advertised;
    const bound = { host: isEverywhere(bind.host) ? "127.0.0.1" : bind.host, port: bind.port || port };
    return {
      bootstrap: [{ host, port }],
      clusterId: coordination.image.clusterId,
      own: { advertised: { host, port }, bound },
      ...(tls !== null && {
        tls: {
          authorities: tls.current().authorities,
          allowsPartialChains: tls.current().allowsPartialChains,
          versions: tls.versions,
          ciphers: tls.ciphers,
          checksNames: tls.checksNames,
        },
      }),
      ...(access !== null &&
        sasl !== null && { hostRules: { affected: affectedIn(coordination.image), superUsers: access.superUsers } }),
    };
  };
}

/**
 * Finds the principals that could bypass host-specific ACLs through the console, whose connections come from this
 * node's address instead of the browser's. An ACL that allows some other address is harmless, since it never matches.
 *
 * @param own this machine's addresses
 * @returns the principals with a deny ACL for any specific host, or an allow ACL for this machine
 */
export function principalsWithHostRules(
  image: Pick<MetadataImage, "config" | "configured">,
  own: readonly string[],
): ReadonlySet<string> {
  const principals = new Set<string>();
  for (const resource of image.configured("acl"))
    for (const text of image.config("acl", resource).keys()) {
      const entry = readEntry(text);
      if (entry === null || entry.host === ANY) continue;
      const host = plainAddress(entry.host) ?? entry.host;
      if (entry.permission === "deny" || isLoopback(host) || own.includes(host)) principals.add(entry.principal);
    }
  return principals;
}
