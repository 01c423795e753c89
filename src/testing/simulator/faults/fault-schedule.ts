/** Executes the faults of a plan. Each ends after its duration or with the phase, and counts only if it took effect. */
import { assert } from "../../../platform/base/assert.js";
import { controllerAmong } from "../find-active-controller.js";
import { count } from "../map-helpers.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { Run } from "../run-types.js";
import type { CorruptionTracker } from "./corruption-tracker.js";
import { FaultContext } from "./fault-context.js";
import { FAULT_INJECTORS } from "./injector-registry.js";
import type { ActiveFaults } from "./active-faults.js";

interface Active {
  readonly fault: FaultPlan;
  readonly stage: FaultContext;
  /** The number of effects that were recorded on the fault's nodes before the fault started. */
  readonly before: number;
}

/** Called when a fault starts on these machines. @returns a callback for the end of the fault */
export type FaultListener = (kind: string, machines: readonly string[]) => () => void;

export class FaultSchedule {
  /** Faults that took effect, by kind. */
  readonly effects = new Map<string, number>();
  /** Whether two faults that took effect have overlapped. */
  overlapped = false;
  readonly #active = new Map<number, Active>();
  #over = false;

  constructor(
    readonly run: Run,
    readonly activeFaults: ActiveFaults,
    readonly corruption: CorruptionTracker,
    readonly listener: FaultListener = () => () => undefined,
  ) {}

  /** @param sinceMs start time of the plan */
  begin(sinceMs: number): void {
    this.run.plan.faults.forEach((fault, i) => this.run.sim.at(sinceMs + fault.atMs, () => this.#apply(i, fault)));
  }

  /** Stops starting new faults. Active faults continue until `end` is called. */
  close(): void {
    this.#over = true;
  }

  /**
   * Ends the faults on the selected nodes and all ZooKeeper faults. Also ends faults that could still kill the
   * controller, which may run on a selected node.
   */
  endAt(inCore: (id: number) => boolean): void {
    this.end(
      (fault) =>
        FAULT_INJECTORS.get(fault.kind)?.of === "ensemble" ||
        fault.nodes.some(inCore) ||
        fault.with.leaderFalls === true,
    );
  }

  /** Ends the matching active faults, in the order of the plan. */
  end(which: (fault: FaultPlan) => boolean): void {
    for (const [i, { fault }] of [...this.#active].sort(([a], [b]) => a - b)) if (which(fault)) this.#end(i);
  }

  #apply(i: number, planned: FaultPlan): void {
    if (this.#over) return;
    const { run } = this;
    const injector = FAULT_INJECTORS.get(planned.kind);
    assert(injector !== undefined, `${planned.kind} is a known kind of fault`);
    const controller =
      planned.with.controller === true && injector.of !== "ensemble" ? controllerAmong(run.cluster) : null;
    const fault = controller === null ? planned : { ...planned, nodes: [controller.id] };
    const stage = new FaultContext(fault, run, this.activeFaults, this.corruption, injector);
    this.#say(stage, `for ${fault.forMs} ms of nodes ${fault.nodes.join(", ")} ${JSON.stringify(fault.with)}`);
    const before = this.#effectsOf(stage);
    stage.onEnd(this.listener(fault.kind, stage.here));
    injector.inject(stage);
    this.#active.set(i, { fault, stage, before });
    run.sim.at(run.sim.nowMs + fault.forMs, () => {
      if (!this.#over) this.#end(i);
    });
  }

  #end(i: number): void {
    const active = this.#active.get(i);
    if (active === undefined) return;
    const { fault, stage, before } = active;
    if (this.#effectsOf(stage) > before) {
      count(this.effects, fault.kind);
      this.overlapped ||= [...this.#active].some(
        ([j, other]) => j !== i && this.#effectsOf(other.stage) > other.before,
      );
    }
    this.#active.delete(i);
    this.#say(stage, "ends");
    stage.end();
  }

  #say({ here, fault }: FaultContext, what: string): void {
    for (const name of here) this.run.sim.say(name, () => `${fault.kind} ${what}`);
  }

  #effectsOf({ here, fault }: FaultContext): number {
    const names = FAULT_INJECTORS.get(fault.kind)?.effects ?? [];
    return here
      .flatMap((machine) => names.map((name) => this.run.sim.effectsAt.get(`${machine} ${name}`) ?? 0))
      .reduce((sum, times) => sum + times, 0);
  }
}
