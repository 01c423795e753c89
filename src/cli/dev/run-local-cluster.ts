/** `kontiki dev`: runs a local cluster with one process per node, and prints a line for each event. */

import { defaultProfile, NONE } from "../connect/profile-store.js";
import type { Coordinator } from "../../node/coordination-mode-setting-checks.js";
import { nodeSettings } from "../../node/dev-settings.js";
import { coordinatorBelow, OWN_ZOOKEEPER } from "../../node/data-directory-checks.js";
import { checkBootstrap } from "../../node/find-earlier-data.js";
import { REGISTRY_PORT, SCHEMAS_LISTENER } from "../../node/schemas/registry-enabled-check.js";
import { lockFile } from "../../platform/host/disk/exclusive-file-lock.js";
import { isPortFree } from "../../platform/host/network/free-ports.js";
import {
  absolutePath,
  deadline,
  environment,
  exit,
  exportLine,
  onNpmGone,
  onOutputClosed,
  onStopSignal,
  print,
  readTextFile,
  uptimeMs,
} from "../../platform/host/process/args-env-stdio.js";
import { NodeLogSummarizer } from "../../platform/host/process/node-log-summarizer.js";
import {
  listDirectory,
  makeTemporaryDirectory,
  removeDirectory,
} from "../../platform/host/disk/temporary-directories.js";
import { counted } from "../../platform/base/plurals.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { ProcessSupervisor } from "./process-supervisor.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";
import { note } from "../output/stderr-messages.js";
import { reviveCommand, serveRevive } from "./revive-node-command.js";

export interface DevOptions {
  readonly nodes: number;
  readonly port: number;
  readonly data: string;
  readonly ephemeral?: boolean;
  /** Cluster files to apply before the cluster is reported as ready. */
  readonly file?: readonly string[];
  readonly coordination: Coordinator;
  /** The `zookeeper.connect` string of a running ensemble. If omitted, a server is started when needed. */
  readonly zookeeper?: string;
  /** The delay in milliseconds before a killed node restarts. If omitted, nodes are not restarted. */
  readonly restartAfter?: number | "never";
  /** The console's port, or false to disable the console. */
  readonly console?: number | false;
  /** The schema registry's port, or false to disable the registry. */
  readonly schemas?: number | false;
}

/** Controller ports, and the port of a ZooKeeper server, are this far above the client ports. */
const COORDINATION_OFFSET = 1_000;
/** The default of --bootstrap-server. */
const DEFAULT_PORT = 9092;
const HOST = "127.0.0.1";
const DUPLICATE_SIGNAL_MS = 1_000;

export async function runDev(options: DevOptions): Promise<void> {
  const { nodes, port, coordination } = options;
  checkOptions(options);
  const file =
    options.file === undefined
      ? null
      : (await import("./apply-cluster-file.js")).fileAtStart(options.file, nodes, {
          hasRegistry: options.schemas !== false,
        });
  if (!options.ephemeral) await checkDataDirectory(options);
  const ports = Array.from({ length: nodes }, (_, i) => port + i);
  const above = ports.map((one) => one + COORDINATION_OFFSET);
  const own = { host: HOST, port: port + COORDINATION_OFFSET };
  const startsZooKeeper = coordination === "zookeeper" && options.zookeeper === undefined;
  await checkPorts(ports, coordination === "raft" ? above : startsZooKeeper ? [own.port] : [], options.data);
  if (options.zookeeper !== undefined) await checkZooKeeper(options.zookeeper);
  const data = options.ephemeral ? await makeTemporaryDirectory("kontiki-dev-") : absolutePath(options.data);
  const zookeeper = coordination === "raft" ? null : (options.zookeeper ?? addressText(own));

  let stopRequestedMs = 0;
  onOutputClosed(() => undefined); // keep the nodes running if stdout is closed
  const showReady = ([url, registry]: readonly [string | null, string | null]) =>
    print(readyText(ports, processes, options, { data, zookeeper, url, registry }));
  const ready = () => void Promise.all([consoleUrl, registryUrl]).then(showReady);
  const processes: ProcessSupervisor = new ProcessSupervisor(
    new NodeLogSummarizer(print, (ms, then) => void deadline(ms, then)),
    {
      onReady: () => (file === null ? ready() : file.apply(`${HOST}:${port}`, processes, ready)),
      onEnd: (well) => void end(options.ephemeral ? data : null, well && file?.hasFailed !== true ? 0 : 1),
    },
    { afterMs: typeof options.restartAfter === "number" ? options.restartAfter : null, revive: reviveCommand(port) },
  );
  if (startsZooKeeper) processes.startZooKeeper(own, data);
  const settings = ports.map(
    (_, index) =>
      nodeSettings({ index, count: nodes, ports, controllerPorts: above, data, zookeeper })
        .set("kontiki.controller.accepts", "PLAINTEXT") // safe because the controllers bind only to loopback
        .set(SCHEMAS_LISTENER, options.schemas === false ? "" : `${HOST}:0`)
        .set("kontiki.console.listener", ""), // otherwise all nodes would inherit one address from the environment
  );
  processes.startNodes(settings);
  const taken = import("./reserved-node-ports.js").then(({ httpPorts }) => [
    ...ports,
    ...above,
    ...httpPorts(settings, environment()),
  ]);
  const consoleUrl = taken.then((all) => startConsole(options, ports, all));
  const registryUrl = consoleUrl.then(async () => startRegistry(options, await taken, processes));
  const stop = () => {
    stopRequestedMs = uptimeMs();
    processes.stop();
  };
  onNpmGone(() => {
    if (!processes.stopping) stop();
  });
  onStopSignal(() => {
    // Under npm, one Ctrl-C may arrive twice, from the terminal and from npm. Only a later signal kills the nodes.
    if (processes.stopping && uptimeMs() - stopRequestedMs >= DUPLICATE_SIGNAL_MS) processes.kill();
    if (processes.stopping) return;
    print("\nstopping\n");
    stop();
  });
  if (!(await serveRevive(ports, (ids, waitMs) => processes.revive(ids, waitMs))))
    note('"kontiki revive" cannot reach this cluster: check whether another "kontiki dev" uses the same --port');
}

/** Loads and starts the console while the nodes are starting. @returns its URL */
async function startConsole(
  options: DevOptions,
  ports: readonly number[],
  taken: readonly number[],
): Promise<string | null> {
  if (options.console === false) return null;
  const { startDevConsole } = await import("./serve-web-console.js");
  return startDevConsole(
    options.console,
    ports.map((port) => ({ host: HOST, port })),
    options.console === undefined && typeof options.schemas === "number" ? [...taken, options.schemas] : taken,
  );
}

/** @param taken the ports of the nodes, which may not be listening yet @returns the registry's URL */
async function startRegistry(
  { schemas: wanted }: DevOptions,
  taken: readonly number[],
  processes: ProcessSupervisor,
): Promise<string | null> {
  if (wanted === false) return null;
  const { startDevRegistry } = await import("./schema-registry-proxy.js");
  const first = wanted ?? REGISTRY_PORT;
  const port = await startDevRegistry(taken.includes(first) ? [0] : [first, 0], () => processes.registryPorts);
  if (port === null) return null;
  const url = `http://${HOST}:${port}`;
  if (wanted !== undefined && wanted !== 0 && port !== wanted)
    note(`--schemas: port ${wanted} is in use, so the registry is at ${url}`);
  return url;
}

function checkOptions({ nodes, port, coordination, zookeeper, ephemeral }: DevOptions): void {
  if (![1, 3, 5].includes(nodes))
    throw new UsageError(`--nodes ${nodes}: must be 1, 3 or 5; an even number of nodes adds no fault tolerance`);
  if (port < 1 || port + COORDINATION_OFFSET + nodes > 65_536)
    throw new UsageError(`--port ${port}: must be from 1 to ${65_535 - COORDINATION_OFFSET - nodes}`);
  if (zookeeper !== undefined && coordination !== "zookeeper")
    throw new UsageError("--zookeeper: add --coordination zookeeper");
  if (zookeeper !== undefined && ephemeral)
    throw new UsageError(
      "--ephemeral: the external ZooKeeper (--zookeeper) would keep metadata for topics whose records are deleted on exit: remove one of the two options",
    );
}

/** @param above ports of the controllers or the ZooKeeper server. @throws UserError */
async function checkPorts(ports: readonly number[], above: readonly number[], data: string): Promise<void> {
  for (const one of [...ports, ...above]) {
    const use = ports.includes(one)
      ? ""
      : ` (the nodes use ports ${COORDINATION_OFFSET} above --port for coordination)`;
    if (!(await isPortFree(ports.includes(one) ? "localhost" : HOST, one)))
      throw new UserError(
        `port ${one} is in use${use}: stop the process that is using it, or choose another --port (if a running cluster uses ${data}, also choose another --data, or --ephemeral)`,
      );
  }
}

/** Checks the ZooKeeper connection up front, because the nodes would only log the error and wait. @throws UsageError */
async function checkZooKeeper(connect: string): Promise<void> {
  const [{ checkZooKeeper }, { inWorld }] = await Promise.all([
    import("../../testing/lab/zookeeper-connectivity-check.js"),
    import("../run-cluster-command.js"),
  ]);
  const wrong = await inWorld((world) => checkZooKeeper(world, connect));
  if (wrong !== null) throw new UsageError(`--zookeeper: ${wrong}`);
}

/**
 * The data directory must be empty, or belong to a stopped cluster with as many nodes and the same coordination.
 * @throws UserError
 */
async function checkDataDirectory({ data: given, nodes, coordination, zookeeper }: DevOptions): Promise<void> {
  const directory = absolutePath(given);
  const names = listDirectory(directory) ?? [];
  const present = names.filter((name) => /^node-\d+$/.test(name));
  const clusters = new Set(
    present.flatMap(
      (name) => /^cluster\.id=(.+)$/m.exec(readTextFile(`${directory}/${name}/meta.properties`) ?? "")?.[1] ?? [],
    ),
  );
  const isFounded = clusters.size > 0; // an interrupted first start can leave empty directories for some nodes
  if (isFounded) checkNodeCount(given, present, nodes);
  if (clusters.size > 1)
    throw new UserError(
      `${given} holds nodes of different clusters, ${[...clusters].join(" and ")}: choose another directory with --data`,
    );
  // Check every node's lock, because a killed node's directory is unlocked while the rest of its cluster runs.
  for (const name of present) {
    const lock = await lockFile(`${directory}/${name}/.lock`);
    if (lock === null)
      throw new UserError(
        `${given} is in use by a running cluster: stop it, or choose another directory with --data or --ephemeral`,
      );
    lock.release();
  }
  const before = coordinatorBelow(directory);
  if (before !== null && before !== coordination)
    throw new UserError(
      `${given} belongs to a cluster that is coordinated by ${before}: start it with --coordination ${before}, or choose another directory with --data`,
    );
  const paths = present.map((name) => `${directory}/${name}`);
  if (coordination === "raft")
    checkBootstrap(paths.map((path) => ({ logDirectories: [path], quorum: `${path}/quorum` })));
  const isElsewhere = coordination === "zookeeper" && isFounded && !names.includes(OWN_ZOOKEEPER);
  if (isElsewhere && zookeeper === undefined)
    throw new UserError(
      `${given} belongs to a cluster that uses an external ZooKeeper: specify its address with --zookeeper, or choose another directory with --data`,
    );
}

/** @param present the names of the nodes' directories. @throws UserError */
function checkNodeCount(data: string, present: readonly string[], nodes: number): void {
  const all = ["node-1", "node-2", "node-3", "node-4", "node-5"];
  const highest = all.findLastIndex((name) => present.includes(name)) + 1;
  const size = highest % 2 === 0 ? highest + 1 : highest;
  const missing = all.slice(0, size).filter((name) => !present.includes(name));
  if (missing.length > 0) {
    const replace = missing.length === 1 && size > 1 ? ", create it empty to refill it from the other replicas" : "";
    throw new UserError(
      `${data} lacks ${missing.join(" and ")}: restore ${missing.length === 1 ? "that directory" : "those directories"}${replace}, or choose another directory with --data`,
    );
  }
  if (size !== nodes)
    throw new UserError(
      `${data} belongs to a cluster of ${counted(size, "node")}: start it with --nodes ${size}, or choose another directory with --data`,
    );
}

/** @param temporary a temporary directory to remove before exiting */
async function end(temporary: string | null, code: number): Promise<void> {
  if (temporary !== null) await removeDirectory(temporary);
  exit(code);
}

interface Started {
  readonly nodes: readonly { readonly pid?: number | undefined }[];
  readonly zookeeper: { readonly pid?: number | undefined } | null;
}

/** Returns the startup banner. Its example commands list all nodes, so that they work while one node is down. */
export function readyText(
  ports: readonly number[],
  { nodes: children, zookeeper: server }: Started,
  options: Pick<DevOptions, "ephemeral" | "data">,
  {
    data,
    zookeeper,
    url = null,
    registry = null,
  }: {
    readonly data: string;
    readonly zookeeper: string | null;
    readonly url?: string | null;
    readonly registry?: string | null;
  },
): string {
  const nodes = children.length;
  const servers = ports.map((port) => `${HOST}:${port}`).join(",");
  const replicas = nodes >= 3 ? "topics have 3 replicas, 2 of which must be in sync" : "topics have 1 replica";
  const coordinated =
    zookeeper === null ? "" : `\nzookeeper: ${zookeeper}${server === null ? "" : `, process ${server.pid}`}`;
  const hasProfile = defaultProfile() !== NONE;
  const reason = `for kontiki's own commands${hasProfile ? ", which otherwise use your current profile" : ""}`;
  const address =
    ports[0] === DEFAULT_PORT && !hasProfile ? "" : `\n  ${exportLine("KONTIKI_BOOTSTRAP", servers)}   # ${reason}`;
  return `
kontiki is ready: ${nodes === 1 ? "one node" : `${nodes} nodes`} in ${Math.round(uptimeMs())} ms, ${replicas}
data: ${options.ephemeral ? `${data} (removed on exit)` : options.data}
processes: ${children.map((child) => child.pid).join(", ")}${coordinated}${url === null ? "" : `\nconsole: ${url}`}${registry === null ? "" : `\nschema registry: ${registry}`}

  kcat -b ${servers} -L
  new Kafka({ brokers: [${ports.map((port) => `"${HOST}:${port}"`).join(", ")}] })   // kafkajs
  kafka-topics.sh --bootstrap-server ${servers} --list${address}

Ctrl-C stops it.

`;
}
