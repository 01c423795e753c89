/** A cluster inside the caller's process, for tests and embedding. */
import { openLog, type LogSink } from "../platform/host/logging/logger.js";
import { freePorts } from "../platform/host/network/free-ports.js";
import {
  makeTemporaryDirectory,
  removeDirectory,
  removeIfKilled,
} from "../platform/host/disk/temporary-directories.js";
import { RpcHub } from "../platform/host/rpc/rpc-hub.js";
import { makeWorld, type HostWorld } from "../platform/host/create-real-world.js";
import { addressText } from "../platform/world/host-port-format.js";
import { NetworkFault } from "../platform/world/network.js";
import { startBroker, type BrokerRole } from "./broker-role.js";
import { brokerCoordination } from "./select-raft-or-zookeeper.js";
import { COORDINATION, coordinatorIn } from "./coordination-mode-setting-checks.js";
import { checkDirectories, coordinatorBelow } from "./data-directory-checks.js";
import { checkBootstrap, findEarlierData, dataDirectoriesOf } from "./find-earlier-data.js";
import { startController, type ControllerRole } from "./controller-role.js";
import { jobs } from "./thread-jobs.js";
import { nodeSettings } from "./dev-settings.js";
import { nodeReports, processMeter } from "./describe-metrics-collector.js";
import type { OwnZooKeeper } from "./embedded-zookeeper.js";
import { processConfig, type ProcessConfig } from "./process-config.js";
import { quorumCoordination } from "./raft-mode-broker-session.js";
import type { NodeRegistry } from "./schemas/start-registry-listener.js";
import { hasRegistry, SCHEMAS_LISTENER } from "./schemas/registry-enabled-check.js";
import { watchBrokerCertificates, withControllerCertificates } from "./security/collect-certificate-status.js";
import { UntrustedPeerLog } from "./security/untrusted-peer-log.js";
import { readSettings, SettingsError } from "./settings.js";

export interface ClusterOptions {
  /**
   * Number of nodes: 1, 3 or 5. With three or more nodes, topics have three replicas and `min.insync.replicas=2`.
   * Default: 1.
   */
  readonly nodes?: number;
  /**
   * Client port of the first node, on loopback. The other nodes use consecutive ports, and each controller listens on
   * its node's client port plus 10,000. Default: free ports.
   */
  readonly port?: number;
  /**
   * Data directory for all nodes. Reuse the directory to keep topics and records across restarts. Default: a temporary
   * directory, which `close()` removes.
   */
  readonly data?: string;
  /**
   * Selects the metadata store. `"zookeeper"` uses the ensemble in the `zookeeper.connect` setting, or starts a
   * built-in server if that setting is absent. Default: `"raft"`.
   */
  readonly coordination?: "raft" | "zookeeper";
  /** Enables the schema registry, on a free loopback port unless `kontiki.schemas.listener` is set. Default: false. */
  readonly schemas?: boolean;
  /** Kafka settings for all nodes, such as `{ "num.partitions": 6 }`. */
  readonly settings?: { readonly [name: string]: string | number | boolean };
}

export interface Cluster {
  /** `host:port` of each node. */
  readonly bootstrap: readonly string[];
  /** The node addresses as a comma-separated string. */
  readonly bootstrapServers: string;
  /** URL of the schema registry. Empty if the registry is disabled. */
  readonly registry: string;
  /** Stops the cluster, and rejects if a node failed while the cluster was running. Safe to call repeatedly. */
  close(): Promise<void>;
}

interface RunningNode {
  /** Null in ZooKeeper mode. */
  readonly controller: ControllerRole | null;
  readonly broker: BrokerRole;
}

/** The resources that the nodes of one cluster share, and that are released when it closes. */
interface Surroundings {
  readonly log: LogSink;
  readonly onFault: (fault: unknown) => void;
  readonly hubs: RpcHub[];
  readonly worlds: HostWorld[];
  zookeeper: OwnZooKeeper | null;
  registry: NodeRegistry | null;
}

/** Startup is retried, because another process may take a free port before this cluster binds it. */
const PORT_TRIES = 5;

/**
 * Starts a cluster in this process with its data on disk, and resolves when the cluster is ready for clients. If
 * startup fails, all resources are released.
 *
 * @throws SettingsError for an invalid option or setting, and NetworkFault "address-in-use" if a port is in use
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const count = options.nodes ?? 1;
  if (!Number.isSafeInteger(count) || count < 1)
    throw new SettingsError(`nodes: ${String(count)} is not a valid node count: use 1, 3 or 5`);
  if (typeof (options.schemas ?? false) !== "boolean") throw new SettingsError("schemas: must be true or false");
  const mayRetry = options.port === undefined && options.data === undefined;
  for (let tries = 1; ; tries++) {
    try {
      return await startOnce(options, count);
    } catch (error) {
      const isTaken = error instanceof NetworkFault && error.code === "address-in-use";
      if (!isTaken || !mayRetry || tries === PORT_TRIES) throw error;
    }
  }
}

async function startOnce(options: ClusterOptions, count: number): Promise<Cluster> {
  const directory = options.data ?? (await makeTemporaryDirectory("kontiki-"));
  const endWatch = options.data === undefined ? removeIfKilled(directory) : null;
  const faults: unknown[] = [];
  let failStart: (fault: unknown) => void = () => undefined;
  const halted = new Promise<never>((_, reject) => (failStart = reject)); // a halted role's promises never settle
  const shared: Surroundings = {
    log: openLog({ level: "silent" }),
    onFault: (fault) => (faults.push(fault), failStart(fault)),
    hubs: [],
    worlds: [],
    zookeeper: null,
    registry: null,
  };
  const release = async (): Promise<void> => {
    for (const world of shared.worlds) world.halt("closed");
    for (const hub of shared.hubs) hub.close();
    await shared.registry?.close();
    await shared.zookeeper?.close();
    if (options.data === undefined) await removeDirectory(directory);
    await endWatch?.();
  };
  const nodes = await Promise.race([startNodes(options, count, directory, shared), halted]).catch(
    async (error: unknown) => {
      await release();
      throw error;
    },
  );
  const stopRoles = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.broker.close()));
    // Skip the leadership transfer, which takes a second, since the data is discarded.
    if (options.data === undefined) return;
    await Promise.all(nodes.flatMap(({ controller }) => (controller === null ? [] : [controller.close()])));
  };
  const close = async (): Promise<void> => {
    await Promise.race([halted, stopRoles()]).finally(release);
    if (faults.length > 0) throw faults[0];
  };
  const bootstrap = nodes.flatMap((node) => node.broker.addresses.map(addressText));
  let closed: Promise<void> | null = null;
  const registry = shared.registry?.url ?? "";
  return { bootstrap, bootstrapServers: bootstrap.join(","), registry, close: () => (closed ??= close()) };
}

async function startNodes(
  options: ClusterOptions,
  count: number,
  directory: string,
  shared: Surroundings,
): Promise<readonly RunningNode[]> {
  const more = Object.entries(options.settings ?? {}).map(([name, value]) => [name, String(value)] as const);
  const coordination = options.coordination ?? coordinatorIn(String(options.settings?.[COORDINATION]));
  const before = coordinatorBelow(directory);
  if (before !== null && before !== coordination)
    throw new SettingsError(
      `data: ${directory} belongs to a cluster that is coordinated by ${before}: set coordination: "${before}", or use another directory`,
    );
  const ports =
    options.port === undefined
      ? await freePorts(2 * count)
      : Array.from({ length: 2 * count }, (_, i) => (options.port as number) + (i < count ? i : 10_000 + i - count));
  const zookeeper = coordination === "zookeeper" ? await ownZooKeeper(options, directory, shared) : null;
  shared.zookeeper = zookeeper;
  const configs = Array.from({ length: count }, (_, index) => {
    const given = nodeSettings({
      index,
      count,
      ports: ports.slice(0, count),
      controllerPorts: ports.slice(count),
      data: directory,
      zookeeper: coordination === "zookeeper" ? (zookeeper === null ? "" : addressText(zookeeper)) : null,
    });
    // The default refers to the listeners that were overridden.
    if (options.settings?.["listeners"] !== undefined) given.delete("advertised.listeners");
    if (options.schemas === true) given.set(SCHEMAS_LISTENER, "127.0.0.1:0");
    const config = processConfig(readSettings(new Map([...given, ...more])).settings);
    const earlierData = findEarlierData(dataDirectoriesOf(config));
    return { ...config, earlierData };
  });
  for (const config of configs) checkDirectories(config);
  if (coordination === "raft") checkBootstrap(configs.map(dataDirectoriesOf));
  let first: BrokerRole | null = null;
  for (const config of configs.slice(0, 1).filter(hasRegistry))
    shared.registry = await startRegistry(config, () => first, shared);
  const neighbours = new Map<string, RpcHub>();
  const prepared: { readonly config: ProcessConfig; readonly hub: RpcHub }[] = [];
  for (const config of configs) {
    const security = new UntrustedPeerLog().watching(config.nodeSecurity);
    // grpc-js uses the global timers, which a test may fake, so it is bypassed unless the nodes authenticate each
    // other.
    const hub = await RpcHub.start({ ...hubOptions(config), security, ...(security === null ? { neighbours } : {}) });
    shared.hubs.push(hub);
    prepared.push({ config, hub });
  }
  const nodes = await Promise.all(prepared.map(({ config, hub }) => startNode(config, hub, shared)));
  await Promise.all(nodes.map((node) => new Promise<void>((resolve) => node.broker.onReady(resolve))));
  first = nodes[0]?.broker ?? null;
  return nodes;
}

/** Serves the registry from one listener. That is enough, because the nodes of this cluster all stop together. */
async function startRegistry(
  config: ProcessConfig,
  broker: () => BrokerRole | null,
  { log }: Surroundings,
): Promise<NodeRegistry> {
  const { registryConfig } = await import("./schemas/registry-listener-config.js");
  const { serveNodeRegistry } = await import("./schemas/start-registry-listener.js");
  return serveNodeRegistry(registryConfig(config), config, () => broker()?.services ?? null, log.logger({}, null));
}

async function ownZooKeeper(
  { settings }: ClusterOptions,
  directory: string,
  { log, onFault }: Surroundings,
): Promise<OwnZooKeeper | null> {
  if (settings?.["zookeeper.connect"] !== undefined) return null;
  const { startOwnZooKeeper } = await import("./embedded-zookeeper.js");
  return startOwnZooKeeper({ root: directory, log, onFault });
}

async function startNode(config: ProcessConfig, hub: RpcHub, shared: Surroundings): Promise<RunningNode> {
  const world = (role: "controller" | "broker") => {
    const made = makeWorld({
      awaitsDescriptors: true,
      root: config.dataDirectory,
      syncClass: role === "controller" ? "raft" : "data",
      rpc: hub,
      log: shared.log,
      logFields: { node: config.nodeId, role },
      jobs,
      onHalt: (halt) => void (halt.cause !== undefined && shared.onFault(halt.cause)),
    });
    shared.worlds.push(made);
    return made;
  };
  const brokerWorld = world("broker"); // created before any await, so that cleanup after a failed start sees it
  const controller =
    config.coordinator === "raft"
      ? await withControllerCertificates(world("controller"), config, startController)
      : null;
  // Avoid a dynamic import in Raft mode: after jest.resetModules(), it would load duplicate copies of classes.
  const coordination =
    config.coordinator === "raft"
      ? quorumCoordination(brokerWorld, config)
      : await brokerCoordination(brokerWorld, config, hub.self);
  const certificates = await watchBrokerCertificates(brokerWorld, config, coordination);
  const broker = await startBroker(brokerWorld, config, coordination);
  broker.services.reporting.certificates = certificates;
  broker.services.reporting.reports = nodeReports({
    world: brokerWorld,
    coordination,
    thread: null,
    meter: processMeter(),
    rack: config.rack,
  });
  return { controller, broker };
}

function hubOptions(config: ProcessConfig): Parameters<typeof RpcHub.start>[0] {
  if (config.coordinator === "zookeeper") return { listen: config.rpc.listen, self: config.rpc.advertised };
  const own = config.controllerAt(config.nodeId);
  if (config.controllerListener === null || own === null) throw new Error("every node of this cluster is a controller");
  return { listen: config.controllerListener, self: { host: own.host, port: own.port } };
}
