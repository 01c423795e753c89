/** A member of the ZooKeeper ensemble. It runs src/controller/zookeeper/server on one of the machines "z1" to "z3". */
import { nodeId } from "../../../platform/base/branded-id-types.js";
import type { Machine, SimProcess } from "../../sim-host/machine.js";
import { startZooKeeperServer, type ZooKeeperServer } from "../../../controller/zookeeper/server/server.js";
import type { Host } from "./auto-restarting-process.js";

/** The ensemble tolerates the loss of one member. */
export const ENSEMBLE_SIZE = 3;
export const MEMBERS: readonly number[] = Array.from({ length: ENSEMBLE_SIZE }, (_, i) => i + 1);
export const CLIENT_PORT = 2181;
const PEER_PORT = 2888;
/** Session timeouts are from 2 to 20 ticks. */
const TICK_MS = 500;
const ELECTION_MS = 500;

export function memberName(id: number): string {
  return `z${id}`;
}

/** Value of zookeeper.connect. */
export const CONNECT = MEMBERS.map((id) => `${memberName(id)}:${CLIENT_PORT}`).join(",");

export class EnsembleMember implements Host {
  wanted = false;
  #process: SimProcess | null = null;
  #server: ZooKeeperServer | null = null;

  constructor(
    readonly id: number,
    readonly machine: Machine,
  ) {}

  get isUp(): boolean {
    return this.#process !== null && !this.#process.ended;
  }

  /** The running server, or null until it has started. */
  get server(): ZooKeeperServer | null {
    return this.isUp ? this.#server : null;
  }

  /** Leader or follower; null while it does not serve clients. */
  get mode(): string | null {
    return this.server?.status().mode ?? null;
  }

  start(): void {
    if (this.isUp) return;
    this.wanted = true;
    const process = this.machine.start({ rpcPort: PEER_PORT });
    const world = process.world({ role: "zookeeper" });
    this.#process = process;
    this.#server = null;
    const peers = MEMBERS.map((id) => ({ id: nodeId(id), host: memberName(id), port: PEER_PORT }));
    const config = {
      listen: { host: "", port: CLIENT_PORT },
      tickMs: TICK_MS,
      quorum: { nodeId: nodeId(this.id), directory: "quorum", peers, electionMs: ELECTION_MS },
    };
    world.clock.soon(() =>
      world.own(
        startZooKeeperServer(world, config).then((server) => {
          if (this.#process === process) this.#server = server;
        }),
        "starting ZooKeeper",
      ),
    );
  }
}
