/** Starts the coordination service of an arm. */
import { freePorts } from "../../../platform/host/network/free-ports.js";
import { pathBeside } from "../../../platform/host/process/args-env-stdio.js";
import type { World } from "../../../platform/world/world.js";
import { findZooKeeper } from "../locate-zookeeper-jars.js";
import { startRealZooKeeper } from "../apache-zookeeper-launcher.js";
import { ZooKeeperServerProcess } from "../zookeeper-server-process.js";
import type { Lab } from "./experiment-context.js";
import type { Arm, FaultArm } from "./benchmark-result-types.js";
import { CoordinationService } from "./coordination-service.js";

const HOST = "127.0.0.1";
const SERVERS = 3;
/** Lines of a zoo.cfg for an ensemble of three, and its myid. */
const APACHE_LINES = 9;

/** Why an arm cannot be measured, and what to do; null if it can. */
export async function unavailableReason(world: World, arm: FaultArm): Promise<string | null> {
  if (arm !== "zookeeper") return null;
  const found = await findZooKeeper(world);
  return "missing" in found ? found.missing : null;
}

/**
 * @param name the name of the service's data directory
 * @throws Error with a suggested fix, if the service cannot be started
 */
export async function startService(lab: Lab, arm: Arm, name: string): Promise<CoordinationService> {
  switch (arm) {
    case "raft":
      return new CoordinationService(lab.world, [], 0);
    case "zookeeper-design":
      return startOurs(lab, name);
    case "zookeeper":
      return startApache(lab, name);
  }
}

/** Starts an ensemble of built-in ZooKeeper servers, each as a `kontiki zookeeper` process. */
async function startOurs({ world, processes, profile, directory }: Lab, name: string): Promise<CoordinationService> {
  const ports = await freePorts(2 * SERVERS);
  const addresses = ports
    .slice(0, SERVERS)
    .map((port, i) => ({ id: i + 1, port, quorumPort: ports[SERVERS + i] ?? 0 }));
  const ensemble = addresses.map(({ id, port, quorumPort }) => `${id}@${HOST}:${port}:${quorumPort}`).join(",");
  const [tick, election] = [profile.tickMs, profile.leaderMs("zookeeper-design")];
  const options = addresses.map(({ id, port }) => ({
    ...{ id, host: HOST, port, data: `${directory}/${name}/${id}` },
    ...{ ensemble, tick, election },
  }));
  const servers = options.map((given) => {
    const about = {
      name: `${name}, server ${given.id}`,
      node: 0,
      script: pathBeside(__dirname, "../../../main.js"),
      arguments: ["zookeeper", ...Object.entries(given).flatMap(([option, value]) => [`--${option}`, String(value)])],
    };
    return new ZooKeeperServerProcess(world, about.name, given.port, () => processes.start(about));
  });
  await Promise.all(servers.map((one) => one.start()));
  return new CoordinationService(world, servers, options.flatMap((given) => Object.keys(given)).length);
}

async function startApache({ world, profile, directory }: Lab, name: string): Promise<CoordinationService> {
  const program = await findZooKeeper(world);
  if ("missing" in program) throw new Error(program.missing);
  const { tickMs } = profile;
  const { servers, version } = await startRealZooKeeper(world, {
    program,
    servers: SERVERS,
    directory: `${directory}/${name}`,
    tickMs,
    // `syncLimit` is the timeout between the leader and its followers, in ticks.
    settings: { syncLimit: Math.ceil(profile.leaderMs("zookeeper") / tickMs) },
  });
  return new CoordinationService(world, servers, SERVERS * APACHE_LINES, { zookeeper: version });
}
