/** Kontiki ZooKeeper servers, each on its own simulated machine, and their clients. */
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { Machine } from "../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import {
  startZooKeeperServer,
  type ZooKeeperServer,
  type ZooKeeperServerConfig,
} from "../../../src/controller/zookeeper/server/server.js";
import { LiveStage } from "../../testing/sim-host/live-stage.js";
import { RawClient } from "./raw-client.js";

const CLIENT_PORT = 2181;
const QUORUM_PORT = 2888;
export const TICK_MS = 500;

export interface Member {
  readonly id: number;
  readonly host: Machine;
  world: SimWorld;
  server: ZooKeeperServer;
  up: boolean;
}

export class Ensemble extends LiveStage {
  readonly members: Member[] = [];
  #clients = 0;

  constructor(
    seed: number,
    readonly quorum: Partial<ZooKeeperServerConfig["quorum"]> = {},
  ) {
    super(seed);
  }

  static async start(
    count: number,
    seed = 1,
    quorum: Partial<ZooKeeperServerConfig["quorum"]> = {},
  ): Promise<Ensemble> {
    const all = new Ensemble(seed, quorum);
    // `boot` sets the remaining fields.
    for (let id = 1; id <= count; id++) all.members.push({ id, host: all.sim.machine(`zk${id}`), up: false } as Member);
    for (const member of all.members) await all.boot(member);
    await all.served();
    return all;
  }

  async boot(member: Member): Promise<void> {
    member.world = member.host.start({ rpcPort: QUORUM_PORT }).world({ role: "zookeeper" });
    member.server = await startZooKeeperServer(member.world, {
      listen: { host: "", port: CLIENT_PORT },
      tickMs: TICK_MS,
      quorum: {
        nodeId: nodeId(member.id),
        directory: "zookeeper",
        peers: this.members.map(({ id, host }) => ({ id: nodeId(id), host: host.name, port: QUORUM_PORT })),
        electionMs: 500,
        ...this.quorum,
      },
    });
    member.up = true;
  }

  /** Like kill -9. */
  kill(member: Member): void {
    member.up = false;
    member.host.crash();
  }

  get up(): readonly Member[] {
    return this.members.filter((member) => member.up);
  }

  get leader(): Member | null {
    return this.up.find(({ server }) => ["leader", "standalone"].includes(server.status().mode ?? "")) ?? null;
  }

  /** Waits until all running members serve clients. */
  async served(): Promise<void> {
    await this.until("the members serve", () => this.up.every(({ server }) => server.status().mode !== null));
  }

  member(id: number): Member {
    const member = this.members.find((one) => one.id === id);
    if (member === undefined) throw new Error(`there is no member ${id}`);
    return member;
  }

  /** Creates a separate World for a client. */
  clientWorld(): SimWorld {
    return this.sim.world(`client${++this.#clients}`);
  }

  async dial(member = this.member(1), world = this.clientWorld()): Promise<RawClient> {
    return RawClient.dial(world, { host: member.host.name, port: CLIENT_PORT });
  }

  /** Returns a client with an established session. */
  async client(member = this.member(1), timeoutMs = 4 * TICK_MS): Promise<RawClient> {
    const client = await this.dial(member);
    if ((await client.greet(timeoutMs)) === null) throw new Error("the server has ended the connection");
    return client;
  }
}
