/**
 * The schema registry of a test cluster. One real port serves all calls and forwards each to a running broker's thread.
 */
import { SCHEMAS_TOPIC } from "../../broker/schemas/registry-interfaces.js";
import type { BrokerServices } from "../../broker/server/api-handler-dependencies.js";
import { registryConfig } from "../../node/schemas/registry-listener-config.js";
import { handleAtBroker } from "../../node/schemas/authenticate-registry-request.js";
import { serveRegistry } from "../../node/schemas/registry-http-server.js";
import { registryError, type RegistryResponse } from "../../protocol/schemas/registry-request-types.js";
import type { TestNode } from "./node.js";
import { clientAddress } from "./node-settings.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import type { TestClusterOptions } from "./types.js";

export interface TestRegistry {
  readonly url: string;
  close(): Promise<void>;
}

/**
 * Starts the registry with the brokers' bind address, authentication and TLS settings.
 * @throws NetworkFault "address-in-use"
 */
export async function serveTestRegistry(
  nodes: SimulatedNodes,
  { schemasPort = 0 }: TestClusterOptions,
): Promise<TestRegistry> {
  const { config } = nodes.all[0] as TestNode; // a cluster has at least one node
  const { tls, listener } = registryConfig(config);
  const server = await serveRegistry({
    at: { host: listener.bind.host, port: schemasPort },
    tls,
    names: [listener.advertised.host.toLowerCase()],
    unref: true,
    respond: (call, sender) => atBroker(nodes, (services) => handleAtBroker(services, listener, call, sender)),
  });
  const address = clientAddress(config, 0).replace(/\d+$/, String(server.port));
  return { url: `${tls === null ? "http" : "https"}://${address}`, close: () => server.close() };
}

/** Runs a registry call on the leader of `_schemas` if it is ready, and otherwise on any ready broker. */
export function atBroker(
  nodes: SimulatedNodes,
  ask: (services: BrokerServices) => Promise<RegistryResponse>,
): Promise<RegistryResponse> {
  const leader = nodes.image.topic(SCHEMAS_TOPIC)?.partition(0)?.leader;
  const ready = nodes.running.filter(({ broker }) => broker?.isReady() === true);
  const node = ready.find(({ id }) => id === leader) ?? ready[0];
  const [life, services] = [node?.brokerLife, node?.broker?.services];
  if (life == null || services === undefined)
    return Promise.resolve(registryError(50004, `Leader not known: ${nodes.trouble()}`));
  return new Promise((resolve) => {
    const forget = life.keep(() =>
      resolve(registryError(50003, `Broker ${services.nodeId} stopped during the request`)),
    );
    const run = () => services.world.own(ask(services).then(resolve).finally(forget), "a call of the schema registry");
    nodes.runner.post(life.thread, () => life.run(run));
  });
}
