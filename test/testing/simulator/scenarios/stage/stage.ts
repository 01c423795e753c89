/**
 * The environment of a scenario: production nodes on simulated machines, with every invariant checked from bootstrap
 * on. Time advances only while a step waits. The same seed and steps give the same run.
 */
import { SimCluster } from "../../../../../src/testing/simulator/cluster/cluster.js";
import type { Probes } from "../../../../../src/testing/simulator/probes/probe-observer.js";
import { describeNode } from "../../../../../src/testing/simulator/cluster-health-checks.js";
import { INVARIANTS } from "../../../../../src/testing/simulator/invariants/all.js";
import { type Checker, type Invariant, watchAll } from "../../../../../src/testing/simulator/invariants/invariant.js";
import type { Run } from "../../../../../src/testing/simulator/run-types.js";
import { Simulation } from "../../../../../src/testing/sim-host/simulation.js";

export interface Setting {
  readonly nodes: number;
  readonly seed?: number;
  /** Defaults to a Raft quorum of the nodes. */
  readonly coordination?: "zookeeper";
  /** Settings for every node, using Kafka's names. */
  readonly settings?: { readonly [name: string]: string };
  /** The ballast size on every disk. Defaults to none. */
  readonly ballastBytes?: number;
}

/** The topic that scenarios use. */
export const TOPIC = "t";

const PATIENCE_MS = 20_000;
const SCAN_EVERY_MS = 1_000;
/** The event limit per step. Exceeding it indicates an infinite loop. */
const EVENTS_MAX = 200_000;

export class Stage {
  readonly sim: Simulation;
  readonly cluster: SimCluster;
  readonly probes: Probes;
  /** Nodes whose disks the scenario has corrupted or replaced, until it declares them intact again. */
  readonly damaged = new Set<number>();
  /** Nodes that may exit on their own, because the scenario makes their disks fail. */
  readonly mayFall = new Set<number>();
  readonly #checkers: readonly Checker[];
  readonly #violations: string[] = [];
  #failures = 0;
  #scanAtMs = SCAN_EVERY_MS;

  constructor({ nodes, seed = 1, settings = {}, coordination, ballastBytes = 0 }: Setting, text: boolean) {
    this.sim = new Simulation({ seed, text });
    for (let id = 1; id <= nodes; id++) this.sim.machine(`n${id}`, { disk: { ballastBytes } });
    const phases = { faultsMs: Infinity, coreMs: 0, healedMs: 0 };
    const plan = {
      version: 1,
      seed: String(seed),
      nodes,
      ...(coordination === undefined ? {} : { coordination }),
      phases,
      core: [],
      settings: { "offsets.topic.num.partitions": "1", ...settings },
      topics: [],
      clients: [],
      faults: [],
    } as const;
    this.cluster = new SimCluster(this.sim, plan);
    const run: Run = {
      sim: this.sim,
      cluster: this.cluster,
      plan,
      isCorrupt: (node) => this.damaged.has(node),
      removals: { begin: () => true, end: () => undefined },
      uncleanlyLed: new Set(),
      losses: new Map(),
      highestStarts: new Map(),
      violate: (rule, what) => void this.#violations.push(`${rule}: ${what}`),
      cover: () => undefined,
    };
    const seen: Probes[] = [];
    const witness: Invariant = {
      name: "witness",
      source: "the scenario",
      says: "The scenario may ask what the World saw.",
      watch: (_, probes) => (seen.push(probes), {}),
    };
    this.#checkers = watchAll(run, [...INVARIANTS, witness]);
    const [probes] = seen;
    if (probes === undefined) throw new Error("there is probes once the invariants watch");
    this.probes = probes;
    this.sim.afterEvent = () => this.#afterEvent();
  }

  // ------------------------------------------------------------------------------------------------------------ time

  /** Runs until the first event after which `holds` is true. */
  readonly until = async (what: string, holds: () => boolean, withinMs = PATIENCE_MS): Promise<void> => {
    const end = await this.sim.run(this.sim.nowMs + withinMs, {
      stopWhen: () => this.#violations.length > 0 || holds(),
      maxEvents: EVENTS_MAX,
    });
    this.#checkViolations();
    if (end === "time") throw new Error(`${withinMs} ms have passed, and still not: ${what}`);
  };

  readonly pass = async (ms: number): Promise<void> => {
    await this.sim.run(this.sim.nowMs + ms, { stopWhen: () => this.#violations.length > 0, maxEvents: EVENTS_MAX });
    this.#checkViolations();
  };

  /** Runs all checks again, as after the last phase of a run. */
  judge(): void {
    for (const checker of this.#checkers) checker.scan?.();
    for (const checker of this.#checkers) checker.atEnd?.("healed");
    this.#checkViolations();
  }

  /** The nodes' latest log lines and current state, for diagnosing a failure. */
  story(): string {
    const lines = this.sim.trace
      .lines()
      .slice(-150)
      .map(({ atMs, where, text }) => `${(atMs / 1000).toFixed(4).padStart(10)} s  ${where.padEnd(6)} ${text}`);
    return [...lines, ...this.cluster.nodes.map((node) => `node ${node.id}: ${describeNode(node)}`)].join("\n");
  }

  #afterEvent(): void {
    for (const checker of this.#checkers) checker.onEvent?.();
    if (this.sim.nowMs >= this.#scanAtMs) {
      this.#scanAtMs = this.sim.nowMs + SCAN_EVERY_MS;
      for (const checker of this.#checkers) checker.scan?.();
    }
    for (const { machine, role, reason, cause } of this.cluster.failures.slice(this.#failures)) {
      const id = this.cluster.nodes.find((node) => node.machine.name === machine)?.id ?? NaN;
      if (!this.mayFall.has(id) && !this.damaged.has(id))
        this.#violations.push(
          `unexplained fall: ${machine} ${role}: ${reason}: ${cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)}`,
        );
    }
    this.#failures = this.cluster.failures.length;
  }

  #checkViolations(): void {
    const [first] = this.#violations;
    if (first !== undefined) throw new Error(`at ${this.sim.nowMs.toFixed(1)} ms ${first}`);
  }
}
