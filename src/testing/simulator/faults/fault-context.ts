/** A fault injector generates random faults of one kind and executes them. injector-registry.ts lists all injectors. */
import type { Host } from "../cluster/auto-restarting-process.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { Run } from "../run-types.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { CorruptionTracker } from "./corruption-tracker.js";
import type { ActiveFaults } from "./active-faults.js";

type DrawnFault = Pick<FaultPlan, "forMs" | "nodes" | "with">;
type DrawNodes = (seeded: SeededRandom, ids: readonly number[]) => readonly number[];
type DrawWith = (seeded: SeededRandom) => FaultPlan["with"];

export interface FaultInjector {
  /** Set if the fault's nodes are members of the ZooKeeper ensemble. */
  readonly of?: "ensemble";
  /** Keys of `sim.effects`. The fault counts as effective only if one of these effects occurred on one of its nodes. */
  readonly effects: readonly string[];
  /** @param ids all nodes that can have the fault */
  draw(seeded: SeededRandom, ids: readonly number[]): DrawnFault;
  inject(stage: FaultContext): void;
}

/** The context of an active fault. */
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
    readonly corruption: CorruptionTracker,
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

  /** Registers a function that undoes the fault. It runs after `forMs`, or at the end of the phase. */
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

  /** Returns a string parameter of the fault. The first of the allowed `words` is the default. */
  word<T extends string>(name: string, words: readonly [T, ...T[]]): T {
    return words.find((word) => word === this.fault.with[name]) ?? words[0];
  }

  flag(name: string): boolean {
    return this.fault.with[name] === true;
  }
}

/** Builds the usual `draw` function from a duration range and generators for the nodes and parameters. */
export function drawn(minMs: number, maxMs: number, nodes: DrawNodes, drawWith: DrawWith = () => ({})) {
  return (seeded: SeededRandom, ids: readonly number[]): DrawnFault => ({
    forMs: logUniform(seeded, minMs, maxMs),
    nodes: nodes(seeded, ids),
    with: drawWith(seeded),
  });
}

/** Usually selects one node, sometimes several, and rarely all. */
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

export function logUniform(seeded: SeededRandom, minMs: number, maxMs: number): number {
  return Math.round(minMs * (maxMs / minMs) ** (seeded.below(1000) / 1000));
}
