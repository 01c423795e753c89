/**
 * The configuration of `kontiki node`, with a Raft quorum or with ZooKeeper. With ZooKeeper any broker may be elected
 * controller, and connects to the others by RPC.
 */
import { readConnectString } from "../controller/zookeeper/client/connect-string.js";
import type { ZooKeeperConfig } from "../controller/zookeeper/client/session.js";
import type { BrokerListName } from "../controller/metadata/broker-settings.js";
import { isWildcard, readListeners, type Address } from "./parse-addresses.js";
import { brokerConfig, nodeConfig, type BrokerConfig, type NodeConfig } from "./config.js";
import { listenerProtocols } from "./security/listener-security.js";
import { type NodeSecurity, readNodeSecurity } from "./security/inter-node-mtls.js";
import { SettingsError, type Settings } from "./settings.js";

export type ProcessConfig = NodeConfig | ZooKeeperNodeConfig;

export interface ZooKeeperNodeConfig extends BrokerConfig {
  readonly coordinator: "zookeeper";
  readonly roles: { readonly broker: true; readonly controller: false };
  readonly zookeeper: ZooKeeperConfig;
  readonly rpc: RpcListener;
  /** The security settings of the RPC listener. */
  readonly nodeSecurity: NodeSecurity | null;
  /** Whether several metadata changes are batched into one ZooKeeper transaction. */
  readonly batched: boolean;
}

/** The RPC listener to which the active controller connects. */
export interface RpcListener {
  /** Port 0 selects any free port. */
  readonly listen: Address;
  /** The address for other nodes. An empty host means the machine's name, and port 0 means the port of `listen`. */
  readonly advertised: Address;
}

const CONNECT = "zookeeper.connect";
const CONTROL = "control.plane.listener.name";

/**
 * @param machineName the host name by which other machines reach this node
 * @throws SettingsError with one line per problem
 */
export function processConfig(settings: Settings, machineName = "localhost"): ProcessConfig {
  if (settings.coordinator === "raft") return nodeConfig(settings, machineName);
  const control = settings.text(CONTROL)?.toUpperCase() ?? null;
  const broker = brokerConfig(settings, machineName, control === null ? [] : [control]);
  return {
    coordinator: "zookeeper",
    roles: { broker: true, controller: false },
    ...broker,
    zookeeper: readEnsemble(settings),
    ...(control === null ? besideBrokers(broker) : controlListener(settings, control)),
    batched: settings.flag("kontiki.zookeeper.batch"),
  };
}

/** Separate from `processConfig`, with which commands also read a running node's settings. @throws SettingsError */
export function requireClosedNodePorts({ exposure }: ProcessConfig): void {
  if (exposure?.isRejected === true) throw new SettingsError(exposure.why);
}

function readEnsemble(settings: Settings): ZooKeeperConfig {
  const text = settings.text(CONNECT);
  if (text === null)
    throw new SettingsError(
      `${CONNECT} is required: host:port of each ZooKeeper server, separated by commas, followed by a /path if several clusters share an ensemble`,
    );
  const found = readConnectString(text);
  if ("wrong" in found) throw new SettingsError(`${CONNECT}=${text}: ${found.wrong}`);
  return {
    ...found,
    sessionMs: settings.number("zookeeper.session.timeout.ms"),
    inFlightMax: settings.number("zookeeper.max.in.flight.requests"),
  };
}

type Reached = Pick<ZooKeeperNodeConfig, "rpc" | "nodeSecurity">;

/** Derives the RPC listener from the inter-broker listener. If that listener uses TLS, RPC uses mutual TLS. */
function besideBrokers({ listeners, interBrokerListener, settings }: BrokerConfig): Reached {
  const own = listeners.find((one) => one.name === interBrokerListener);
  const host = own?.bind.host ?? "";
  const protocol = own?.security.tls === null ? "PLAINTEXT" : "SSL";
  return {
    rpc: { listen: { host, port: 0 }, advertised: { host: own?.advertised.host ?? "", port: 0 } },
    nodeSecurity: readNodeSecurity(settings, { name: interBrokerListener, protocol, host }),
  };
}

function controlListener(settings: Settings, name: string): Reached {
  const called = (setting: BrokerListName): Address | undefined =>
    readListeners(settings.list(setting), setting).find((one) => one.name === name);
  const listen = called("listeners");
  if (listen === undefined)
    throw new SettingsError(`${CONTROL}: ${name} is not in listeners: add ${name}://host:port there`);
  const { host, port } = called("advertised.listeners") ?? listen;
  const protocol = listenerProtocols(settings, [], [name]).get(name) ?? "PLAINTEXT";
  return {
    rpc: {
      listen: { host: listen.host, port: listen.port },
      advertised: { host: isWildcard(host) ? "" : host, port },
    },
    nodeSecurity: readNodeSecurity(settings, { name, protocol, host: listen.host }),
  };
}
