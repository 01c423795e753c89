/** Brokers without a data plane, coordinated through Kontiki's ZooKeeper server, in simulated time. */
import { nodeId, uuid, type NodeId } from "../../../../src/platform/base/branded-id-types.js";
import { BROKER_SETTINGS } from "../../../../src/controller/metadata/broker-settings.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import { connectZooKeeper, type ZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import type { BrokerSessionClient } from "../../../../src/controller/coordination/broker-session-client.js";
import {
  zookeeperSession,
  type ZooKeeperMembership,
} from "../../../../src/controller/zookeeper/coordination/membership.js";
import { startZooKeeperServer } from "../../../../src/controller/zookeeper/server/server.js";

const CLIENT_PORT = 2181;
const PEER_PORT = 2888;
const RPC_PORT = 9093;
export const SESSION_MS = 2_000;

export interface TestBroker {
  readonly id: NodeId;
  readonly name: string;
  readonly world: SimWorld;
  readonly coordination: BrokerSessionClient<ZooKeeperMembership>;
}

export class TestEnsemble {
  readonly sim: LiveSimulation;
  readonly brokers = new Map<number, TestBroker>();
  #lives = 0;

  constructor(
    seed = 1,
    readonly servers = 1,
    readonly given: Readonly<Record<string, string>> = {},
  ) {
    this.sim = new LiveSimulation({ seed });
    for (let id = 1; id <= servers; id++) this.startServer(id);
  }

  startServer(id: number): void {
    const process = this.sim.machine(`z${id}`).start({ rpcPort: PEER_PORT });
    const world = process.world({ role: "zookeeper" });
    const peers = Array.from({ length: this.servers }, (_, i) => ({
      id: nodeId(i + 1),
      host: `z${i + 1}`,
      port: PEER_PORT,
    }));
    world.clock.soon(() =>
      world.own(
        startZooKeeperServer(world, {
          listen: { host: "", port: CLIENT_PORT },
          tickMs: 500,
          quorum: { nodeId: nodeId(id), directory: "quorum", peers, electionMs: 500 },
        }),
        "starting ZooKeeper",
      ),
    );
  }

  start(
    id: number,
    options: { readonly disk?: number; readonly clusterId?: string; readonly chroot?: string } = {},
  ): TestBroker {
    const name = `b${id}`;
    const process = this.sim.machine(name).start({ rpcPort: RPC_PORT });
    const world = process.world({ role: "broker" });
    const defaults = new Map(BROKER_SETTINGS.map((setting) => [setting.name, setting.default]));
    const text = (setting: string): string | null => this.given[setting] ?? defaults.get(setting) ?? null;
    const coordination = zookeeperSession(world, {
      nodeId: nodeId(id),
      zookeeper: {
        servers: Array.from({ length: this.servers }, (_, i) => ({ host: `z${i + 1}`, port: CLIENT_PORT })),
        chroot: options.chroot ?? "",
        sessionMs: SESSION_MS,
        inFlightMax: 10,
      },
      rpc: { host: name, port: RPC_PORT },
      settings: {
        explicit: (setting) => (setting in this.given ? text(setting) : null),
        text,
        number: (setting) => Number(text(setting)),
        flag: (setting) => text(setting) === "true",
      },
      batched: true,
    });
    const broker = { id: nodeId(id), name, world, coordination };
    this.brokers.set(id, broker);
    world.clock.soon(() =>
      coordination.start({
        clusterId: options.clusterId ?? "",
        nodeId: broker.id,
        incarnation: uuid(`i${String(this.#lives++).padStart(21, "0")}`),
        directories: [uuid(`d${String(id * 100 + (options.disk ?? 0)).padStart(21, "0")}`)],
        listeners: [{ name: "PLAINTEXT", host: name, port: 9092, protocol: "PLAINTEXT" }],
        nodePort: { host: name, port: 9092 },
        rack: null,
        previousBrokerEpoch: -1n,
        cleanShutdown: false,
      }),
    );
    return broker;
  }

  /** A client that acts as the ensemble's administrator. */
  client(): ZooKeeper {
    const servers = Array.from({ length: this.servers }, (_, i) => ({ host: `z${i + 1}`, port: CLIENT_PORT }));
    const config = { servers, chroot: "", sessionMs: 10_000, inFlightMax: 10 };
    return connectZooKeeper(this.sim.world("admin"), config);
  }

  broker(id: number): TestBroker {
    const found = this.brokers.get(id);
    if (found === undefined) throw new Error(`there is no broker ${id}`);
    return found;
  }

  async up(...ids: readonly number[]): Promise<void> {
    for (const id of ids) this.start(id);
    for (const id of ids) await this.leased(id);
  }

  leased(id: number): Promise<true> {
    return this.sim.until(`broker ${id} holds its lease`, () => this.broker(id).coordination.leased || null);
  }

  /** The ids of the brokers that consider themselves the controller. */
  controllers(): number[] {
    return [...this.brokers]
      .filter(([, one]) => !one.world.halted && one.coordination.inspect().controls)
      .map(([id]) => id);
  }

  async controller(): Promise<TestBroker> {
    const id = await this.sim.until("one broker controls", () => {
      const [only, second] = this.controllers();
      return only !== undefined && second === undefined ? only : null;
    });
    return this.broker(id);
  }

  /** Retries while the outcome is unknown, as clients do. */
  async createTopic(by: number, name: string, partitions = 3, replicas = 3): Promise<void> {
    const { coordination } = this.broker(by);
    const topics = [{ name, partitions, replicationFactor: replicas, assignments: [], configs: [] }];
    for (let tries = 0; tries < 10; tries++) {
      const reply = await coordination.admin({ kind: "create-topics", topics, validateOnly: false }, 30_000);
      const error = reply.error ?? reply.results[0]?.error;
      if (error === "NONE" || (tries > 0 && error === "TOPIC_ALREADY_EXISTS")) return;
      if (error !== "REQUEST_TIMED_OUT") throw new Error(`${name}: ${JSON.stringify(reply)}`);
      await this.sim.sleep(500);
    }
    throw new Error(`${name} was not created in ten tries`);
  }

  close(): Promise<void> {
    return this.sim.close();
  }
}
