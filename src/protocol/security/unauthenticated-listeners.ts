/**
 * Finds the listeners through which a client can bypass authentication. It reads only settings, so that a starting node
 * and `kontiki check` reach the same result.
 */
import { ANONYMOUS, readSuperUsers } from "./principal.js";

/** A node's effective value of a setting, or null. */
export type SettingLookup = (name: SecuritySettingName) => string | null;

/** This layer cannot import the settings table. The compiler checks these names where a node passes its settings. */
export type SecuritySettingName =
  | "allow.everyone.if.no.acl.found"
  | "authorizer.class.name"
  | "control.plane.listener.name"
  | "controller.listener.names"
  | "controller.quorum.bootstrap.servers"
  | "controller.quorum.voters"
  | "inter.broker.listener.name"
  | "kontiki.controller.accepts"
  | "kontiki.coordination"
  | "kontiki.quorum.address"
  | "listener.security.protocol.map"
  | "listeners"
  | "process.roles"
  | "sasl.enabled.mechanisms"
  | "security.inter.broker.protocol"
  | "ssl.client.auth"
  | "super.users"
  | `listener.name.${string}.ssl.client.auth`;

export interface UnauthenticatedListener {
  readonly listener: string;
  /** What a client without credentials can do there, and how to prevent it. */
  readonly detail: string;
  /** The port is open, but the operator has declared that only nodes can reach it. */
  readonly isDeclaredPrivate?: true;
}

interface Listener {
  readonly name: string;
  readonly protocol: string;
}

const MAP = "listener.security.protocol.map";
const ACCEPTS = "kontiki.controller.accepts";
const FULL = "full permissions";
const QUORUM_ADDRESSES = [
  "controller.quorum.voters",
  "controller.quorum.bootstrap.servers",
  "kontiki.quorum.address",
] as const;
/** Matches `NAME://host:port`, `id@host:port` and `host:port`, in upper case. */
const LOOPBACK_ADDRESS = /(^|[/@])(LOCALHOST|127\.[^:A-Z]*(\{ID\})?|\[::1\]):[^:]*$/;
const PROCEDURE = 'see "Listeners that bypass authentication" in docs/operate/security.md';

/** Whether the node's settings show that the cluster authenticates clients. */
export function authenticatesClients(setting: SettingLookup): boolean {
  const listeners = brokerListeners(setting);
  if (listeners.length > 0) return listeners.some((listener) => authentication(setting, listener) !== "none");
  // A dedicated controller has no client listener, but often shares the brokers' security settings.
  return (
    items(setting, "sasl.enabled.mechanisms").some((mechanism) => mechanism !== "GSSAPI") ||
    (setting("ssl.client.auth") ?? "none") !== "none"
  );
}

/** The listeners that accept peers without credentials, whether or not another listener authenticates. */
export function unauthenticatedListeners(setting: SettingLookup): readonly UnauthenticatedListener[] {
  const open = brokerListeners(setting)
    .filter((listener) => authentication(setting, listener) !== "required")
    .map(({ name, protocol }) => {
      const fix =
        protocol === "SSL" ? `set ${clientAuthSetting(name)}=required` : "replace it with a SASL_SSL listener";
      return {
        listener: name,
        detail: `listener ${name} accepts clients without credentials, with ${anonymousPermissions(setting)}: ${fix}; ${PROCEDURE}`,
      };
    });
  return [...open, ...openNodePort(setting)];
}

/**
 * Explains why a node must not start, if other machines could bypass client authentication at a port that is meant for
 * nodes: the RPC port or the inter-broker listener.
 */
export function nodePortBypass(setting: SettingLookup): string | null {
  if (!authenticatesClients(setting) || items(setting, ACCEPTS).includes("PLAINTEXT")) return null;
  const inner = interBrokerListener(setting)?.name;
  const open = brokerListeners(setting)
    .filter((one) => authentication(setting, one) !== "required" && anonymousPermissions(setting) === FULL)
    .map(({ name }) => name)
    .filter((name) => isOnNetwork(setting, name));
  // A client listener that grants everything to everyone leaves nothing to bypass.
  if (open.some((name) => name !== inner)) return null;
  const rpc = openNodePort(setting)[0]?.listener;
  if (rpc !== undefined && isOnNetwork(setting, rpc)) {
    const port = rpc === inner ? `the RPC port next to listener ${rpc}` : `listener ${rpc}`;
    return `clients authenticate, but ${port} accepts anyone on the network as a node, who could then change users and passwords: use TLS on ${rpc}. If only nodes can reach it, or until you have secured a running cluster, set ${ACCEPTS}=PLAINTEXT; ${PROCEDURE}`;
  }
  if (open.length === 0) return null;
  return `clients authenticate, but the inter-broker listener ${inner} gives full permissions to anyone on the network: set inter.broker.listener.name to a listener that authenticates, and then remove ${inner}. Until you have secured a running cluster, set ${ACCEPTS}=${rpc === undefined ? "PLAINTEXT,SSL" : "PLAINTEXT"}; ${PROCEDURE}`;
}

/** Whether other machines can reach a listener. A broker judges the controllers' listener by their addresses. */
function isOnNetwork(setting: SettingLookup, listener: string): boolean {
  const own = items(setting, "listeners").filter((one) => one.startsWith(`${listener}://`));
  const addresses = own.length > 0 ? own : QUORUM_ADDRESSES.flatMap((name) => items(setting, name));
  return !addresses.every((address) => LOOPBACK_ADDRESS.test(address));
}

/** The names of the broker listeners without TLS. */
export function unencryptedListeners(setting: SettingLookup): readonly string[] {
  return brokerListeners(setting).flatMap(({ name, protocol }) => (protocol.endsWith("SSL") ? [] : name));
}

/** The port for RPC between nodes: the controller listener or, with ZooKeeper, the control plane. */
function openNodePort(setting: SettingLookup): readonly UnauthenticatedListener[] {
  const reserved = nodeListenerNames(setting);
  const name = listenerNames(setting).find((one) => reserved.includes(one)) ?? reserved[0];
  // In ZooKeeper mode without a control plane listener, RPC uses TLS if the inter-broker listener does.
  const port = name === undefined ? interBrokerListener(setting) : { name, protocol: protocolOf(setting, name) };
  if (port === undefined) return [];
  const accepts = items(setting, ACCEPTS);
  const isMigrating = accepts.includes("PLAINTEXT") && accepts.includes("SSL");
  if (!isMigrating && port.protocol.endsWith("SSL")) return [];
  const subject = name === undefined ? `the RPC port next to listener ${port.name}` : `listener ${name}`;
  if (!isMigrating && accepts.includes("PLAINTEXT")) {
    const detail = `${subject} accepts any peer as a node of the cluster, and is only declared private by ${ACCEPTS}=PLAINTEXT: make sure that a firewall protects it, or enable TLS; ${PROCEDURE}`;
    return [{ listener: port.name, detail, isDeclaredPrivate: true }];
  }
  const fix = isMigrating
    ? `once all nodes use TLS on this listener, set ${ACCEPTS}=SSL`
    : `enable TLS on ${port.name}, or set ${ACCEPTS}=PLAINTEXT if only nodes can reach it`;
  return [
    { listener: port.name, detail: `${subject} accepts any peer as a node of the cluster: ${fix}; ${PROCEDURE}` },
  ];
}

/** `none`, `requested` or `required`, as in `ssl.client.auth`. */
function authentication(setting: SettingLookup, { name, protocol }: Listener): string {
  if (protocol.startsWith("SASL")) return "required";
  if (protocol !== "SSL") return "none";
  return setting(clientAuthSetting(name)) ?? setting("ssl.client.auth") ?? "none";
}

function anonymousPermissions(setting: SettingLookup): string {
  const principal = `${ANONYMOUS.type}:${ANONYMOUS.name}`;
  const superUsers = readSuperUsers(setting("super.users") ?? "");
  const isSuperUser = !("wrong" in superUsers) && superUsers.has(principal);
  if ((setting("authorizer.class.name") ?? "") === "" || isSuperUser) return FULL;
  return setting("allow.everyone.if.no.acl.found") === "true"
    ? "full permissions on every resource without ACLs"
    : `the permissions that ACLs grant to ${principal} or User:*`;
}

function brokerListeners(setting: SettingLookup): readonly Listener[] {
  if (items(setting, "process.roles").join() === "CONTROLLER") return [];
  const reserved = nodeListenerNames(setting);
  return listenerNames(setting)
    .filter((name) => !reserved.includes(name))
    .map((name) => ({ name, protocol: protocolOf(setting, name) }));
}

function interBrokerListener(setting: SettingLookup): Listener | undefined {
  const listeners = brokerListeners(setting);
  const [protocol = "PLAINTEXT"] = items(setting, "security.inter.broker.protocol");
  const [name = protocol] = items(setting, "inter.broker.listener.name");
  return (
    listeners.find((one) => one.name === name) ?? listeners.find((one) => one.protocol === protocol) ?? listeners[0]
  );
}

function nodeListenerNames(setting: SettingLookup): readonly string[] {
  const usesZooKeeper = items(setting, "kontiki.coordination").includes("ZOOKEEPER");
  return items(setting, usesZooKeeper ? "control.plane.listener.name" : "controller.listener.names");
}

function listenerNames(setting: SettingLookup): readonly string[] {
  return items(setting, "listeners").map((listener) => listener.split(":")[0] ?? "");
}

function protocolOf(setting: SettingLookup, listener: string): string {
  const pairs = items(setting, MAP).map((pair) => pair.split(":"));
  return (
    pairs.findLast(([name]) => name === listener)?.[1] ?? (/^(SSL|SASL_.*)$/.test(listener) ? listener : "PLAINTEXT")
  );
}

function clientAuthSetting(listener: string): SecuritySettingName {
  return `listener.name.${listener.toLowerCase()}.ssl.client.auth`;
}

function items(setting: SettingLookup, name: SecuritySettingName): readonly string[] {
  const text = (setting(name) ?? "").toUpperCase().replace(/\s/g, "");
  return text.split(",").filter((item) => item !== "");
}
