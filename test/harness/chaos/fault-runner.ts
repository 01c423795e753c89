/**
 * Injects the faults of a schedule. Faults in the same `Lane` run sequentially, and different `Lane`s run concurrently.
 * A node has at most one fault at a time, and a fault waits until its nodes are free and serving, so that it can take
 * effect.
 */
import { within, sleep } from "./commands.js";
import { type Fault, type FaultInjector, NoEffect, type Scene } from "./faults/fault-injector.js";
import { LANES, type Schedule } from "./schedule.js";

export interface InjectedFault {
  readonly fault: Fault;
  readonly beganMs: number;
  readonly endedMs: number;
  /** The observed effect, or null if the fault had none. */
  readonly seen: string | null;
  readonly why: string;
}

export interface FaultRunnerOptions {
  readonly scene: Scene;
  readonly kinds: readonly FaultInjector[];
  readonly nowMs: () => number;
  /** No fault starts after this time. The remaining faults count as not injected. */
  readonly endMs: number;
  readonly onInjected: (injected: InjectedFault) => void;
  /** Reports a violated property. */
  readonly violate: (rule: string, text: string) => void;
}

/** How long after a fault a node exit is still attributed to it, because failures can be reported late. */
const AFTERMATH_MS = 20_000;
const SERVE_MS = 60_000;
const TRIES = 3;
const FAILED = "failed";

interface Ticket {
  readonly nodes: readonly number[];
  granted: boolean;
  readonly grant: () => void;
}

export class FaultRunner {
  readonly under: Fault[] = [];
  readonly #tickets: Ticket[] = [];
  readonly #excusedMs = new Map<number, number>();
  #stopped = false;

  constructor(readonly options: FaultRunnerOptions) {}

  /** Whether a fault explains why this node has just exited on its own. */
  excuses(id: number): boolean {
    return this.options.scene.damage.damaged === id || (this.#excusedMs.get(id) ?? -Infinity) >= this.options.nowMs();
  }

  /** Stops injecting new faults. */
  stop(): void {
    this.#stopped = true;
  }

  async run({ faults }: Pick<Schedule, "faults">): Promise<void> {
    const laneOf = (fault: Fault) => this.#kind(fault).lane;
    await Promise.all(
      LANES.map(async (lane) => {
        for (const fault of faults) if (laneOf(fault) === lane) await this.#take(fault);
      }),
    );
  }

  #kind({ kind }: Fault): FaultInjector {
    const found = this.options.kinds.find(({ name }) => name === kind);
    if (found === undefined) throw new Error(`there is no fault ${kind}`);
    return found;
  }

  async #take(fault: Fault): Promise<void> {
    const { nowMs, endMs, onInjected, scene } = this.options;
    while (!this.#stopped && nowMs() < fault.atMs) await sleep(Math.min(100, fault.atMs - nowMs()));
    if (this.#kind(fault).damages === true && !this.#stopped && scene.damage.damaged !== null)
      await scene.damage.repaired(); // Wait before reserving the nodes, so that other faults can use them meanwhile.
    const release = await this.#hold(fault.nodes);
    const beganMs = nowMs();
    try {
      if (this.#stopped) return;
      if (beganMs > endMs) return onInjected({ fault, beganMs, endedMs: beganMs, seen: null, why: "the time was up" });
      this.under.push(fault);
      const { seen, why } = await this.#inject(fault);
      this.under.splice(this.under.indexOf(fault), 1);
      onInjected({ fault, beganMs, endedMs: nowMs(), seen, why });
    } finally {
      release();
    }
  }

  /** A fault that has no effect is injected again. */
  async #inject(fault: Fault): Promise<Pick<InjectedFault, "seen" | "why">> {
    const kind = this.#kind(fault);
    for (let tries = 1; ; tries++) {
      const injected = await this.#try(fault, kind);
      if (injected.seen !== null || injected.why === FAILED || tries === TRIES) return injected;
    }
  }

  async #try(fault: Fault, { fells = false, inject }: FaultInjector): Promise<Pick<InjectedFault, "seen" | "why">> {
    const { scene, nowMs, violate } = this.options;
    try {
      const served = await within(SERVE_MS, () =>
        fault.nodes.every((id) => scene.cluster.node(id).isReady) ? true : null,
      );
      if (served === null)
        throw new Error(`node ${fault.nodes.join(", ")} does not serve within ${SERVE_MS / 1_000} s`);
      if (fells) for (const id of fault.nodes) this.#excusedMs.set(id, Infinity);
      return { seen: await inject(scene, fault), why: "" };
    } catch (error) {
      if (error instanceof NoEffect) return { seen: null, why: error.message };
      violate(
        "fault",
        `${fault.kind} of node ${fault.nodes.join(", ")}: ${error instanceof Error ? error.message : String(error)}`,
      );
      return { seen: null, why: FAILED };
    } finally {
      if (fells) for (const id of fault.nodes) this.#excusedMs.set(id, nowMs() + AFTERMATH_MS);
    }
  }

  /** Reserves nodes in FIFO order, so that a fault on many nodes is not starved by faults on few. */
  async #hold(nodes: readonly number[]): Promise<() => void> {
    const ticket = await new Promise<Ticket>((resolve) => {
      const asked: Ticket = { nodes, granted: false, grant: () => resolve(asked) };
      this.#tickets.push(asked);
      this.#grant();
    });
    return () => {
      this.#tickets.splice(this.#tickets.indexOf(ticket), 1);
      this.#grant();
    };
  }

  #grant(): void {
    this.#tickets.forEach((ticket, i) => {
      if (
        ticket.granted ||
        this.#tickets.slice(0, i).some((before) => before.nodes.some((id) => ticket.nodes.includes(id)))
      )
        return;
      ticket.granted = true;
      ticket.grant();
    });
  }
}
