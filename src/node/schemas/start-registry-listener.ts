/** Starts a node's schema registry listener. */
import type { BrokerServices } from "../../broker/server/api-handler-dependencies.js";
import type { HttpServer } from "../../platform/host/http/metrics-health-server.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Logger } from "../../platform/world/logger.js";
import { isLoopback } from "../parse-addresses.js";
import type { BrokerConfig } from "../config.js";
import { cannotListen, isEverywhere, isGuarded, ownNames } from "../http-listener-helpers.js";
import type { RegistryConfig } from "./registry-listener-config.js";
import { handleAtBroker, NOT_READY } from "./authenticate-registry-request.js";
import { serveRegistry } from "./registry-http-server.js";
import { SCHEMAS_LISTENER } from "./registry-enabled-check.js";

export interface NodeRegistry extends HttpServer {
  readonly url: string;
}

/** @param services null while the broker starts. @throws SettingsError if it cannot listen */
export async function serveNodeRegistry(
  { at, tls, listener }: RegistryConfig,
  node: BrokerConfig,
  services: () => BrokerServices | null,
  logger: Logger,
): Promise<NodeRegistry> {
  const server = await serveRegistry({
    at,
    tls,
    names: ownNames(node, at),
    respond(call, sender) {
      const running = services();
      return running === null ? Promise.resolve(NOT_READY) : handleAtBroker(running, listener, call, sender);
    },
  }).catch((error: unknown) => cannotListen(SCHEMAS_LISTENER, at, error));
  const host = isEverywhere(at.host) ? listener.advertised.host || node.machineName : at.host;
  const url = `${tls === null ? "http" : "https"}://${addressText({ host, port: server.port })}`;
  logger.info({ url, listener: listener.name }, "schema registry listening");
  if (!isGuarded(listener) && !isLoopback(at.host))
    logger.warn({ url }, "the cluster and its schema registry have no authentication");
  return { url, port: server.port, close: () => server.close() };
}
