/** The roles in which a node presents each of its certificates. */
import type { ListenerTls } from "../../protocol/security/listener-security.js";
import type { ProcessConfig } from "../process-config.js";

export interface CertificateUse {
  /** The listener's name. */
  readonly name: string;
  readonly tls: ListenerTls;
  /** The host name to which clients and nodes connect; null if it is unknown. */
  readonly host: string | null;
  /** Whether Kafka or HTTP clients connect to the listener. Their trust stores are unknown. */
  readonly servesClients: boolean;
  /** These depend on the cluster's size: a single node never presents its certificate to another node. */
  readonly nodeRoles: () => NodeRoles;
}

export interface NodeRoles {
  readonly isServer: boolean;
  readonly isClient: boolean;
}

/** The ids of the registered brokers; empty until the node has loaded the metadata. */
export type BrokerIds = () => readonly number[];

const NO_ROLES: NodeRoles = { isServer: false, isClient: false };

export function brokerUses(config: ProcessConfig, brokerIds: BrokerIds): readonly CertificateUse[] {
  const expectsPeers = config.coordinator === "raft" && config.roles.controller && hasOtherVoters(config);
  return config.listeners.flatMap(({ name, advertised, isDialled, security: { tls } }) => {
    if (tls === null) return [];
    const nodeRoles = () =>
      name === config.interBrokerListener && (expectsPeers || brokerIds().some((id) => id !== config.nodeId))
        ? { isServer: true, isClient: tls.clients !== "none" }
        : NO_ROLES;
    const host = isDialled ? null : advertised.host || config.machineName;
    return { name, tls, host, servesClients: true, nodeRoles };
  });
}

/** The controller listener or, with ZooKeeper, the RPC listener. */
export function nodePortUses(config: ProcessConfig, brokerIds: BrokerIds): readonly CertificateUse[] {
  const { nodeSecurity, nodeId, roles } = config;
  if (nodeSecurity === null) return [];
  const address = config.coordinator === "raft" ? config.controllerAt(nodeId) : config.rpc.advertised;
  const nodeRoles = (): NodeRoles => {
    if (nodeSecurity.dialling("") === null) return NO_ROLES; // nodes still connect in plaintext
    const hasOtherBrokers = brokerIds().some((id) => id !== nodeId);
    if (config.coordinator !== "raft") return { isServer: hasOtherBrokers, isClient: hasOtherBrokers };
    const isClient = hasOtherVoters(config);
    return { isServer: roles.controller && (isClient || hasOtherBrokers), isClient };
  };
  return [{ ...nodeSecurity.listener, host: address?.host || null, servesClients: false, nodeRoles }];
}

/** The certificate use of the console or the schema registry, unless it shares a Kafka listener's certificates. */
export function httpsUses(
  name: string,
  server: { readonly tls: ListenerTls | null; readonly listener: ProcessConfig["listeners"][number] } | null,
): readonly CertificateUse[] {
  if (server?.tls == null || server.tls === server.listener.security.tls) return [];
  return [{ name, tls: server.tls, host: null, servesClients: true, nodeRoles: () => NO_ROLES }];
}

const hasOtherVoters = (config: ProcessConfig) =>
  config.coordinator === "raft" && config.voters.some(({ id }) => id !== config.nodeId);
