/**
 * Old (ZooKeeper-based) consumers in simulated time, each on its own machine, with our ZooKeeper server. Records
 * commits, and when each member learned that its session had expired.
 */
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { OwnershipHistory } from "../../../../src/testing/lab/old-consumer/ownership-history.js";
import {
  ATTEMPTS_MAX,
  createNodes,
  ZooKeeperGroup,
  ZooKeeperMember,
} from "../../../../src/testing/lab/old-consumer/zookeeper-group.js";
import { LiveSimulation } from "../../sim-host/live-simulation.js";
import type { LinkFaults } from "../../../../src/testing/sim-host/network-link.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import { connectZooKeeper, type ZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import type { ZooKeeperConfig } from "../../../../src/controller/zookeeper/client/session.js";
import { startZooKeeperServer } from "../../../../src/controller/zookeeper/server/server.js";

export const SESSION_MS = 6_000;
export const BACKOFF_MS = 2_000;
const SERVER = "zookeeper";
const PORT = 2181;
const TICK_MS = 1_000;

export interface Committed {
  readonly partition: number;
  readonly offset: number;
  readonly atMs: number;
}

export class SimGroup {
  readonly sim: LiveSimulation;
  readonly group: ZooKeeperGroup;
  readonly members: ZooKeeperMember[] = [];
  /** Acknowledged commits, in order. */
  readonly committed: Committed[] = [];
  /** The times at which each member learned that its session had expired, by member name. */
  readonly expired = new Map<string, readonly number[]>();
  /** The intervals during which a member was disconnected from the server. */
  readonly cuts: { readonly name: string; readonly fromMs: number; toMs: number }[] = [];
  /** A session outside of the group. */
  readonly observer: ZooKeeper;
  readonly #judge: SimWorld;
  readonly #machines = new Map<string, string>();

  private constructor(
    sim: LiveSimulation,
    readonly partitions: number,
  ) {
    this.sim = sim;
    this.#judge = sim.world("judge");
    this.observer = connectZooKeeper(this.#judge, zookeeperConfig(SESSION_MS));
    this.group = new ZooKeeperGroup(this.#judge, () => this.observer, BACKOFF_MS);
  }

  static async start(seed: number, partitions: number): Promise<SimGroup> {
    const sim = new LiveSimulation({ seed });
    const id = nodeId(1);
    await startZooKeeperServer(sim.world(SERVER), {
      listen: { host: SERVER, port: PORT },
      tickMs: TICK_MS,
      quorum: { nodeId: id, directory: "quorum", peers: [{ id, host: SERVER, port: 0 }] },
    });
    const group = new SimGroup(sim, partitions);
    await createNodes(group.observer, partitions);
    return group;
  }

  get nowMs(): number {
    return this.#judge.clock.nowMs();
  }

  get ownerships(): OwnershipHistory {
    return this.group.ownerships;
  }

  join(sessionMs = SESSION_MS): ZooKeeperMember {
    const machine = `m${this.#machines.size + 1}`;
    const world = this.sim.world(machine);
    const connect = (): ZooKeeper => this.#observe(connectZooKeeper(world, zookeeperConfig(sessionMs)), () => name);
    const member = new ZooKeeperMember(world, connect, this.group);
    const { name } = member;
    this.#machines.set(name, machine);
    this.members.push(member);
    return member;
  }

  remove(member: ZooKeeperMember, how: "leave" | "crash"): Promise<void> {
    this.members.splice(this.members.indexOf(member), 1);
    if (how === "leave") return member.leave();
    member.crash();
    return Promise.resolve();
  }

  /** Sets faults on the link between a member and the server. */
  fault(member: ZooKeeperMember, faults: Partial<LinkFaults>): void {
    const open = this.cuts.find(({ name, toMs }) => name === member.name && toMs === Infinity);
    if (faults.state === "up" && open !== undefined) open.toMs = this.nowMs;
    if (faults.state !== undefined && faults.state !== "up" && open === undefined)
      this.cuts.push({ name: member.name, fromMs: this.nowMs, toMs: Infinity });
    this.sim.machine(this.#machines.get(member.name) ?? "").links([SERVER], faults);
  }

  /** How many members read each partition. */
  get readers(): readonly number[] {
    const current = this.ownerships.current();
    return Array.from({ length: this.partitions }, (_, i) => current.filter(({ partition }) => partition === i).length);
  }

  /** How many partitions each member reads. */
  get loads(): readonly number[] {
    return this.members.map(({ name }) => this.ownerships.current(name).length);
  }

  /** Waits until partition ownership has been stable for longer than a member's retry period. */
  async rest(): Promise<void> {
    const changes = () => this.ownerships.all.length * 2 - this.ownerships.current().length;
    for (let seen = -1; seen !== changes();) {
      seen = changes();
      await this.sim.sleep(ATTEMPTS_MAX * BACKOFF_MS + 2 * SESSION_MS);
    }
  }

  close(): Promise<void> {
    return this.sim.close();
  }

  #observe(session: ZooKeeper, name: () => string): ZooKeeper {
    session.onState((state) => {
      if (state === "expired") this.expired.set(name(), [...(this.expired.get(name()) ?? []), this.nowMs]);
    });
    const set = session.set.bind(session);
    session.set = async (path, data, version) => {
      const answer = await set(path, data, version);
      const partition = /\/offsets\/orders\/(\d+)$/.exec(path)?.[1];
      if (answer.ok && partition !== undefined)
        this.committed.push({
          partition: Number(partition),
          offset: Number(Buffer.from(data).toString()),
          atMs: this.nowMs,
        });
      return answer;
    };
    return session;
  }
}

export const zookeeperConfig = (sessionMs: number): ZooKeeperConfig => ({
  ...{ servers: [{ host: SERVER, port: PORT }], chroot: "" },
  ...{ sessionMs, inFlightMax: 100 },
});
