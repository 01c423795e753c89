/**
 * A simulated cluster: nodes 1 to n on machines "n1", "n2" and so on, and optionally a ZooKeeper ensemble. The plan's
 * settings override the defaults. A process that exits is restarted after a delay, as if by an init system.
 */
import type { MachineHalt } from "../../sim-host/machine.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { Simulation } from "../../sim-host/simulation.js";
import type { Plan } from "../plan/plan-schema.js";
import { CONNECT, EnsembleMember, memberName, MEMBERS } from "./ensemble-member.js";
import type { Host } from "./auto-restarting-process.js";
import { BROKER_PORT, CONTROLLER_PORT, DATA, SimNode } from "./node.js";

/** The default ZooKeeper session timeout, which equals the broker session timeout in Raft mode. */
const SESSION_MS = "3000";
const RESTART_MS = 800; // the typical restart delay, unless the plan sets one

export class SimCluster {
  readonly nodes: readonly SimNode[];
  /** Ids of the nodes that start as voters of a Raft quorum. */
  readonly voters: readonly number[];
  /** Empty if the nodes are a Raft quorum. */
  readonly ensemble: readonly EnsembleMember[];
  /**
   * Processes that exited with an error instead of being killed. Only an injected disk fault can justify such a
   * failure.
   */
  readonly failures: MachineHalt[] = [];
  readonly #seeded: SeededRandom;
  /** Hosts with a scheduled restart. */
  readonly #returning = new Set<Host>();
  readonly #restartMs: readonly number[] | null;

  constructor(
    readonly sim: Simulation,
    plan: Pick<Plan, "nodes" | "voters" | "settings" | "racks" | "restartMs" | "coordination">,
  ) {
    this.#seeded = sim.seeded.fork("restarts");
    this.#restartMs = plan.restartMs ?? null;
    const ids = Array.from({ length: plan.nodes }, (_, i) => i + 1);
    const onZooKeeper = plan.coordination === "zookeeper";
    this.voters = ids.slice(0, plan.voters);
    const voters = this.voters.map((id) => `${id}@n${id}:${CONTROLLER_PORT}`).join(",");
    this.nodes = ids.map((id) => {
      const replicas = String(Math.min(3, plan.nodes));
      const coordination = onZooKeeper
        ? {
            "kontiki.coordination": "zookeeper",
            "zookeeper.connect": CONNECT,
            "zookeeper.session.timeout.ms": SESSION_MS,
            listeners: `PLAINTEXT://n${id}:${BROKER_PORT}`,
          }
        : {
            "process.roles": "broker,controller",
            "controller.quorum.voters": voters,
            "controller.listener.names": "CONTROLLER",
            listeners: `PLAINTEXT://n${id}:${BROKER_PORT},CONTROLLER://n${id}:${CONTROLLER_PORT}`,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            ...(!this.voters.includes(id) && {
              "process.roles": "broker",
              listeners: `PLAINTEXT://n${id}:${BROKER_PORT}`,
            }),
          };
      const rack = plan.racks?.[id - 1];
      const settings = {
        "node.id": String(id),
        ...coordination,
        ...(rack === undefined ? {} : { "broker.rack": rack }),
        "log.dirs": DATA,
        "default.replication.factor": replicas,
        "min.insync.replicas": plan.nodes >= 3 ? "2" : "1",
        "offsets.topic.replication.factor": replicas,
        ...plan.settings,
      };
      return new SimNode(id, sim.machine(`n${id}`), new Map(Object.entries(settings)));
    });
    this.ensemble = onZooKeeper ? MEMBERS.map((id) => new EnsembleMember(id, sim.machine(memberName(id)))) : [];
    sim.onHalt = (halt) => this.#ended(halt);
  }

  node(id: number): SimNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new Error(`unknown node ${id}`);
    return node;
  }

  get bootstrap(): readonly { readonly host: string; readonly port: number }[] {
    return this.nodes.map((node) => ({ host: node.machine.name, port: BROKER_PORT }));
  }

  member(id: number): EnsembleMember {
    const member = this.ensemble[id - 1];
    if (member === undefined) throw new Error(`unknown ensemble member ${id}`);
    return member;
  }

  start(): void {
    for (const host of [...this.ensemble, ...this.nodes]) host.start();
  }

  #ended(halt: MachineHalt): void {
    const host = [...this.nodes, ...this.ensemble].find((one) => one.machine.name === halt.machine);
    if (host === undefined) return;
    if (halt.cause !== undefined) this.failures.push(halt);
    if (this.#returning.has(host)) return; // this method is called once for each World of the process
    this.#returning.add(host);
    const delayMs = this.#seeded.around(
      this.#restartMs === null ? RESTART_MS : this.#seeded.pick(this.#restartMs),
      10_000,
    );
    this.sim.at(this.sim.nowMs + delayMs, () => {
      this.#returning.delete(host);
      if (host.wanted && host.machine.powered && !host.isUp) host.start();
    });
  }
}
