/** A fault injector draws faults of one kind and executes them. fault-injectors.ts lists them all. */
import type { Host } from "../cluster/host.js";
import type { FaultPlan } from "../plan/plan.js";
import type { Run } from "../run.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { DamageTracker } from "./damage-tracker.js";
import type { ActiveFaults } from "./active-faults.js";

type DrawnFault = Pick<FaultPlan, "forMs" | "nodes" | "with">;
type DrawNodes = (seeded: SeededRandom, ids: readonly number[]) => readonly number[];
type DrawWith = (seeded: SeededRandom) => FaultPlan["with"];

export interface FaultInjector {
  /** Set if the fault's nodes are members of the ZooKeeper ensemble. */
  readonly of?: "ensemble";
  /** Names in `sim.effects`: the fault counts only if one of them was recorded at one of its nodes. */
  readonly effects: readonly string[];
  /** @param ids all nodes that can have the fault */
  draw(seeded: SeededRandom, ids: readonly number[]): DrawnFault;
  inject(stage: FaultContext): void;
}

/** One fault of a plan while it lasts. */
export class FaultContext {
  readonly cluster: Run["cluster"];
  readonly sim: Run["sim"];
  readonly seeded: SeededRandom;
  /** The fault's nodes, or members of the ensemble. */
  readonly hosts: readonly Host[];
  #over = false;
  readonly #undos: (() => void)[] = [];

  constructor(
    readonly fault: FaultPlan,
    readonly run: Run,
    readonly activeFaults: ActiveFaults,
    readonly damage: DamageTracker,
    injector: FaultInjector,
  ) {
    this.cluster = run.cluster;
    this.sim = run.sim;
    this.seeded = run.sim.seeded.fork(`fault ${fault.kind} ${fault.atMs}`);
    this.hosts = fault.nodes.map((id) => (injector.of === "ensemble" ? run.cluster.member(id) : run.cluster.node(id)));
  }

  get here(): readonly string[] {
    return this.hosts.map((host) => host.machine.name);
  }

  /** Registers what ends the fault: after `forMs`, or at the end of a phase. */
  readonly onEnd = (undo: () => void): void => void this.#undos.push(undo);

  /** Schedules an action, which is skipped if the fault has ended by then. */
  readonly later = (ms: number, act: () => void): void =>
    this.sim.at(this.sim.nowMs + ms, () => {
      if (!this.#over) act();
    });

  end(): void {
    this.#over = true;
    for (const undo of this.#undos) undo();
  }

  /** A parameter of the fault, or its default. */
  number(name: string, otherwise: number): number {
    const value = this.fault.with[name];
    return typeof value === "number" ? value : otherwise;
  }

  /** The first word is the default. */
  word<T extends string>(name: string, words: readonly [T, ...T[]]): T {
    return words.find((word) => word === this.fault.with[name]) ?? words[0];
  }

  flag(name: string): boolean {
    return this.fault.with[name] === true;
  }
}

/** How most faults are drawn: shortest and longest duration, nodes, parameters. */
export function drawn(leastMs: number, mostMs: number, nodes: DrawNodes, drawWith: DrawWith = () => ({})) {
  return (seeded: SeededRandom, ids: readonly number[]): DrawnFault => ({
    forMs: logUniform(seeded, leastMs, mostMs),
    nodes: nodes(seeded, ids),
    with: drawWith(seeded),
  });
}

/** Usually one node, sometimes several, rarely all. */
export function someNodes(seeded: SeededRandom, ids: readonly number[]): readonly number[] {
  const draw = seeded.below(10);
  const count = draw < 6 ? 1 : draw < 9 ? 1 + seeded.below(ids.length) : ids.length;
  return seeded
    .shuffled(ids)
    .slice(0, count)
    .sort((a, b) => a - b);
}

export function oneNode(seeded: SeededRandom, ids: readonly number[]): readonly number[] {
  return [seeded.pick(ids)];
}

export function logUniform(seeded: SeededRandom, leastMs: number, mostMs: number): number {
  return Math.round(leastMs * (mostMs / leastMs) ** (seeded.below(1000) / 1000));
}
