/** Apache ZooKeeper, one server or an ensemble, as child processes on free ports of this machine. */
import { freePorts } from "../../platform/host/network/free-ports.js";
import { startProgram } from "../../platform/host/process/run-external-program.js";
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import type { World } from "../../platform/world/world.js";
import type { FoundZooKeeper } from "./locate-zookeeper-jars.js";
import { type RunningServer, ZooKeeperServerProcess } from "./zookeeper-server-process.js";

const HOST = "127.0.0.1";
const LINES_KEPT = 20;

export interface RealZooKeeperOptions {
  readonly program: FoundZooKeeper;
  /** 1, or 3 for an ensemble. */
  readonly servers: number;
  /** The directory for the servers' files, which the caller removes. */
  readonly directory: string;
  /** ZooKeeper limits session timeouts to between 2 and 20 ticks. */
  readonly tickMs?: number;
  /** Additional lines of zoo.cfg, or overrides. */
  readonly settings?: { readonly [name: string]: string | number };
}

export interface RealZooKeeper {
  /** As in `zookeeper.connect`. */
  readonly connect: string;
  /** For instance "3.8.0". */
  readonly version: string;
  readonly servers: readonly ZooKeeperServerProcess[];
  /** Kills the servers that still run. */
  close(): Promise<void>;
}

/** @throws with the last lines of its output, when a server exits or does not serve within a minute */
export async function startRealZooKeeper(world: World, options: RealZooKeeperOptions): Promise<RealZooKeeper> {
  const count = options.servers;
  const ports = await freePorts(3 * count);
  const servers = Array.from({ length: count }, (_, i) => {
    const id = i + 1;
    const peers = Array.from({ length: count }, (_one, j) => [
      ...[`server.${j + 1}`, `${HOST}:${ports[count + j]}:${ports[2 * count + j]}`],
    ]);
    const settings = {
      ...{ tickTime: options.tickMs ?? 500, initLimit: 20, syncLimit: 10 },
      ...{ clientPort: ports[i] ?? 0, clientPortAddress: HOST, maxClientCnxns: 0 },
      ...{ "admin.enableServer": "false", "4lw.commands.whitelist": "*" },
      ...(count === 1 ? {} : Object.fromEntries(peers)),
      ...options.settings,
    };
    const directory = `${options.directory}/${id}`;
    return new ZooKeeperServerProcess(world, `ZooKeeper server ${id}`, ports[i] ?? 0, () =>
      launch(world, options.program, { id, directory, settings }),
    );
  });
  const close = async (): Promise<void> => void (await Promise.all(servers.map((server) => server.kill())));
  try {
    await Promise.all(servers.map((server) => server.start()));
    const version = /version: ([\d.]+)/.exec((await servers[0]?.ask("srvr")) ?? "")?.[1] ?? "unknown";
    return { connect: servers.map(({ port }) => `${HOST}:${port}`).join(), version, servers, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Writes a server's configuration files, and starts its process. */
async function launch(
  { disk }: World,
  { classPath }: FoundZooKeeper,
  config: {
    readonly id: number;
    readonly directory: string;
    readonly settings: { readonly [name: string]: string | number };
  },
): Promise<RunningServer> {
  const { id, directory, settings } = config;
  const data = `${directory}/data`;
  const text = Object.entries({ ...settings, dataDir: data }).map(([name, value]) => `${name}=${value}\n`);
  await disk.makeDirectory(data);
  await writeFileAtomically(disk, `${data}/myid`, Buffer.from(`${id}\n`));
  await writeFileAtomically(disk, `${directory}/zoo.cfg`, Buffer.from(text.join("")));
  const program = startProgram("java", [
    // The maximum heap is the default of ZooKeeper's start script. A smaller one stalls with 50,000 partitions.
    ...["-Xms256m", "-Xmx1000m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classPath],
    ...["org.apache.zookeeper.server.quorum.QuorumPeerMain", `${directory}/zoo.cfg`],
  ]);
  const lines: string[] = [];
  program.onLine((line) => {
    lines.push(line);
    if (lines.length > LINES_KEPT) lines.shift();
  });
  return {
    pid: program.pid,
    ended: new Promise((resolve) => program.onExit(() => resolve())),
    get lastWords() {
      return lines.join("\n");
    },
    signal: (name) => program.signal(name),
  };
}
