/**
 * A node's configuration, parsed from its settings: identity, roles, listeners and peers. `BrokerConfig` is the part
 * that every broker needs, in both Raft and ZooKeeper mode.
 */
import type { EarlierData } from "../platform/base/earlier-data.js";
import { nodeId, type NodeId, type Uuid } from "../platform/base/branded-id-types.js";
import type { AccessConfig } from "../broker/server/acl-authorizer.js";
import type { OriginOf } from "../broker/server/per-client-advertised-host.js";
import type { ListenerImage } from "../controller/metadata/image-interfaces.js";
import type { PeerTls } from "../broker/replication/follower/replica-client.js";
import { isWildcard, readAddress, readListeners, type Address, type NamedAddress } from "./parse-addresses.js";
import { exposureOf, type Exposure } from "../protocol/security/unauthenticated-controller-check.js";
import type { ListenerSecurity, SecurityProtocol } from "../protocol/security/listener-security.js";
import type { BrokerListName } from "../controller/metadata/broker-settings.js";
import { readQuorum, type Voter } from "./quorum-config.js";
import { accessConfig, superUsersOf } from "./security/authorizer-settings.js";
import { interBrokerListener, listenerProtocols, listenerSecurity } from "./security/listener-security.js";
import {
  type NodeSecurity,
  nodesOnlyListeners,
  ownPrincipal,
  readNodeSecurity,
  readPeerTls,
  restrictToNodes,
} from "./security/inter-node-mtls.js";
import { SettingsError, type Settings } from "./settings.js";

export interface BrokerConfig {
  readonly nodeId: NodeId;
  /** The listeners for clients and followers. Empty without the broker role. */
  readonly listeners: readonly ListenerConfig[];
  readonly interBrokerListener: string;
  /** TLS identity for connections to other brokers. */
  readonly peerTls: PeerTls;
  /** The first of `dataDirectories`. */
  readonly dataDirectory: string;
  readonly dataDirectories: readonly string[];
  /** The host name to advertise if neither listeners nor advertised.listeners specifies a host. */
  readonly machineName: string;
  /** Finds the address that a client connected to, for listeners with `isDialled`. Absent in simulations. */
  readonly originOf?: OriginOf;
  readonly rack: string | null;
  /** The address for metrics and health checks, or null if disabled. */
  readonly http: Address | null;
  /** Null: there is no authorizer, and everything is allowed. */
  readonly access: AccessConfig | null;
  /** Takes a principal such as `User:admin`. Unlike `access`, it also applies without an authorizer. */
  readonly isSuperUser: (principal: string) => boolean;
  /** Set if clients could bypass ACLs or authentication at a port for nodes. */
  readonly exposure: Exposure | null;
  readonly settings: Settings;
  /**
   * The incarnation id of an earlier process whose registration this broker keeps. This is valid only if all of that
   * process's writes survived, so only tests that restore a snapshot set it.
   */
  readonly incarnation?: Uuid;
  /** What `findEarlierData` found before the node started. */
  readonly earlierData?: EarlierData | null;
}

/** A node of a cluster with a Raft quorum: a controller, a broker, or both. */
export interface NodeConfig extends BrokerConfig {
  readonly coordinator: "raft";
  readonly roles: { readonly broker: boolean; readonly controller: boolean };
  /** The initial voters. Once the cluster is bootstrapped, voters are in its metadata log. */
  readonly voters: readonly Voter[];
  /** The address of a node's controller; null if it is not in the settings. */
  readonly controllerAt: (id: NodeId) => Address | null;
  /** Whether this node may bootstrap a new cluster. If false, it waits to join an existing cluster. */
  readonly mayBootstrap: boolean;
  /** Where this node's rpc server listens; null without the controller role. */
  readonly controllerListener: Address | null;
  /** The security settings of the controller listener, to which brokers also connect. */
  readonly nodeSecurity: NodeSecurity | null;
  readonly metadataDirectory: string;
}

export interface ListenerConfig {
  readonly name: string;
  /** The bind address. An empty host means all interfaces. */
  readonly bind: Address;
  /** The advertised address. An empty host means the machine's name. */
  readonly advertised: ListenerImage;
  readonly security: ListenerSecurity;
  /** Advertise to each client the address that it connected to, if that is known. */
  readonly isDialled?: true;
}

const DIRECTORIES_MAX = 64;
/** In `cordoned.log.dirs`: all directories. */
export const ALL_DIRECTORIES = "*";

/**
 * @param machineName the host name by which other machines reach this node
 * @throws SettingsError with one line per problem
 */
export function nodeConfig(settings: Settings, machineName = "localhost"): NodeConfig {
  const id = identity(settings);
  const roleNames = settings.list("process.roles");
  if (roleNames.length === 0)
    throw new SettingsError("process.roles is required: broker, controller, or broker,controller");
  if (new Set(roleNames).size !== roleNames.length) throw new SettingsError("process.roles: duplicate role");
  const roles = { broker: roleNames.includes("broker"), controller: roleNames.includes("controller") };
  const controllerNames = settings.list("controller.listener.names").map((name) => name.toUpperCase());
  if (controllerNames.length === 0)
    throw new SettingsError(
      "controller.listener.names is required: the name of the controller listener, for example CONTROLLER",
    );
  const given = readAllListeners(settings, controllerNames);
  const listening = roles.broker ? readBrokerListeners(settings, given, controllerNames) : NO_LISTENERS;
  const controllerListener = roles.controller
    ? (given.all.find((one) => controllerNames.includes(one.name)) ?? null)
    : null;
  if (roles.controller && controllerListener === null)
    throw new SettingsError(
      `listeners: add ${controllerNames[0] ?? "CONTROLLER"}://host:port, because the controller role requires a controller listener`,
    );
  const controllerName = controllerListener?.name ?? controllerNames[0] ?? "";
  const { voters, controllerAt } = readQuorum(settings, {
    id,
    controller: roles.controller,
    at: [...given.all, ...given.advertised].filter((one) => one.name === controllerListener?.name),
  });
  return {
    ...readCommon(settings, machineName, given),
    coordinator: "raft",
    nodeId: id,
    roles,
    voters,
    controllerAt,
    mayBootstrap: settings.flag("kontiki.quorum.found"),
    ...listening,
    controllerListener: controllerListener && { host: controllerListener.host, port: controllerListener.port },
    nodeSecurity: readNodeSecurity(settings, {
      name: controllerName,
      protocol: given.protocols.get(controllerName) ?? "PLAINTEXT",
      host: controllerListener?.host ?? null,
    }),
  };
}

/**
 * Parses the configuration of a broker without a Raft quorum. Controller settings are ignored.
 *
 * @param reserved the names of listeners that are not for clients
 * @throws SettingsError
 */
export function brokerConfig(
  settings: Settings,
  machineName = "localhost",
  reserved: readonly string[] = [],
): BrokerConfig {
  const nodeId = identity(settings);
  const given = readAllListeners(settings, reserved);
  return {
    nodeId,
    ...readBrokerListeners(settings, given, reserved),
    ...readCommon(settings, machineName, given),
  };
}

/** Parses the settings that Raft and ZooKeeper mode have in common. */
function readCommon(settings: Settings, machineName: string, { all }: Listeners) {
  const directories = readDirectories(settings);
  const listeners = all.map((one) => one.name);
  checkAmong(settings, "early.start.listeners", "listeners", listeners);
  return {
    ...directories,
    machineName,
    rack: settings.text("broker.rack") || null,
    http: readHttp(settings),
    access: accessConfig(settings),
    exposure: exposureOf((name) => settings.text(name)),
    settings,
  };
}

function identity(settings: Settings): NodeId {
  if (!settings.has("node.id") || settings.number("node.id") < 0)
    throw new SettingsError("node.id is required: a non-negative integer that is unique in the cluster");
  const [node, broker] = [settings.text("node.id"), settings.text("broker.id")];
  if (node !== broker) throw new SettingsError(`node.id and broker.id differ (${node} and ${broker}): keep node.id`);
  return nodeId(settings.number("node.id"));
}

interface Listeners {
  readonly all: readonly NamedAddress[];
  readonly advertised: readonly NamedAddress[];
  readonly protocols: ReadonlyMap<string, SecurityProtocol>;
}

/** All listeners of the node, including the controllers'. */
function readAllListeners(settings: Settings, controllerNames: readonly string[]): Listeners {
  const all = readListeners(settings.list("listeners"), "listeners");
  const twice = all.find(
    (one, i) => one.port !== 0 && all.findIndex((other) => other.port === one.port && other.host === one.host) < i,
  );
  if (twice !== undefined)
    throw new SettingsError(
      `listeners: ${twice.name} has the same port as another listener: use a different port for each listener`,
    );
  const advertised = readListeners(settings.list("advertised.listeners"), "advertised.listeners");
  const protocols = listenerProtocols(
    settings,
    all.map((one) => one.name),
    controllerNames,
  );
  return { all, advertised, protocols };
}

type Listening = Pick<BrokerConfig, "listeners" | "interBrokerListener" | "peerTls" | "isSuperUser">;

const NO_LISTENERS: Listening = { listeners: [], interBrokerListener: "", peerTls: null, isSuperUser: () => false };

function readBrokerListeners(
  settings: Settings,
  { all, advertised, protocols }: Listeners,
  controllerNames: readonly string[],
): Listening {
  const own = all.filter((one) => !controllerNames.includes(one.name));
  if (own.length === 0)
    throw new SettingsError("listeners: a broker requires a client listener, for example PLAINTEXT://:9092");
  for (const one of advertised) {
    if (!all.some((listener) => listener.name === one.name))
      throw new SettingsError(`advertised.listeners: ${one.name} is not in listeners`);
    if (isWildcard(one.host))
      throw new SettingsError(`advertised.listeners: clients cannot connect to ${one.host}: use a host name`);
  }
  if (settings.has("advertised.listeners") && !advertised.some((one) => !controllerNames.includes(one.name))) {
    throw new SettingsError("advertised.listeners: a client listener is required, for example PLAINTEXT://host:9092");
  }
  const nodesOnly = nodesOnlyListeners(settings, protocols);
  const listeners = own.map((one): ListenerConfig => {
    const shown = advertised.find((other) => other.name === one.name) ?? one;
    const isDialled =
      settings.flag("kontiki.advertise.dialled") && [one, shown].every(({ host }) => host === "" || isWildcard(host));
    if (isWildcard(shown.host) && !isDialled)
      throw new SettingsError(
        `listeners: clients cannot connect to ${one.host}: add advertised.listeners=${one.name}://HOST:${one.port} with the name of this machine`,
      );
    const protocol = protocols.get(one.name) ?? "PLAINTEXT";
    const security = listenerSecurity(settings, one.name, protocol);
    return {
      name: one.name,
      bind: { host: one.host, port: one.port },
      advertised: { name: one.name, host: isDialled ? "" : shown.host, port: shown.port, protocol },
      security: nodesOnly.includes(one.name) ? restrictToNodes(settings.of(one.name), security) : security,
      ...(isDialled ? { isDialled } : {}),
    };
  });
  const inner = interBrokerListener(settings, listeners);
  const peerTls = readPeerTls(
    settings,
    listeners.find((one) => one.name === inner),
  );
  const superUsers = superUsersOf(settings);
  // With mTLS, commands on a node and the chart's backups authenticate with the node's certificate.
  const isSuperUser = (principal: string) =>
    superUsers.has(principal) ||
    listeners.some(({ name, security: { tls } }) => tls !== null && ownPrincipal(settings.of(name), tls) === principal);
  return { listeners, interBrokerListener: inner, peerTls, isSuperUser };
}

function readDirectories(
  settings: Settings,
): Pick<NodeConfig, "dataDirectory" | "dataDirectories" | "metadataDirectory"> {
  const directories = [...new Set(settings.list(settings.has("log.dirs") ? "log.dirs" : "log.dir"))];
  const dataDirectory = directories[0] ?? "";
  const metadataDirectory = settings.text("metadata.log.dir") || dataDirectory;
  for (const path of [dataDirectory, ...directories.slice(1)]) checkDirectory("log.dirs", path);
  checkApart(directories);
  checkDirectory("metadata.log.dir", metadataDirectory);
  checkAmong(settings, "cordoned.log.dirs", "log.dirs", [...directories, ALL_DIRECTORIES]);
  return { dataDirectory, dataDirectories: directories, metadataDirectory };
}

function checkApart(directories: readonly string[]): void {
  if (directories.length > DIRECTORIES_MAX)
    throw new SettingsError(`log.dirs has ${directories.length} directories: the maximum is ${DIRECTORIES_MAX}`);
  for (const outer of directories) {
    const inner = directories.find((path) => path.startsWith(`${outer}/`) || path.startsWith(`${outer}\\`));
    if (inner !== undefined)
      throw new SettingsError(`log.dirs: ${inner} is inside ${outer}: log directories must not be nested`);
  }
}

/** Rejects paths that show typical properties file mistakes, such as quotes or unescaped backslashes. */
function checkDirectory(setting: string, path: string): void {
  if (path === "") throw new SettingsError(`${setting} is required: the directory for this node's data`);
  if (/[\u0000-\u001f]/.test(path))
    throw new SettingsError(
      `${setting}: ${JSON.stringify(path)} contains a control character: in a settings file a backslash is written as \\\\`,
    );
  if (/(^|\/)(["']).*\2$/.test(path))
    throw new SettingsError(`${setting}: ${path}: the quotes would be part of the path: remove them`);
}

function checkAmong(settings: Settings, name: BrokerListName, other: string, known: readonly string[]): void {
  const strange = settings.list(name).find((one) => !known.some((item) => item.toUpperCase() === one.toUpperCase()));
  if (strange !== undefined) throw new SettingsError(`${name}: ${strange} is not in ${other}`);
}

export function readHttp(settings: Settings): Address | null {
  const text = settings.text("kontiki.http.listener") ?? "";
  return text === "" ? null : readAddress(text.replace(/^http:\/\//, ""), "kontiki.http.listener");
}
