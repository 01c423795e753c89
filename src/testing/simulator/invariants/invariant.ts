/** Defines invariants, and attaches them to a run. */
import { type Probes, ProbeObserver } from "../probes/probe-observer.js";
import type { Plan } from "../plan/plan-schema.js";
import { type Phase, type Run, textOf } from "../run-types.js";
import { watchCoverage } from "../coverage/detect-io-scenarios.js";
import type { EventListeners } from "../probes/event-listeners.js";

export interface Invariant {
  /** The name under which violations are reported. */
  readonly name: string;
  /** Origin of the property: a KIP, a KAFKA issue, a paper, or a rule of Kafka. */
  readonly source: string;
  /** The property in a sentence or two, for docs/internals/invariants.md. */
  readonly says: string;
  /** Restricts the invariant to Raft mode or ZooKeeper mode. */
  readonly only?: Plan["coordination"];
  /** @param violate reports a violation; does not throw */
  watch(run: Run, probes: Probes, violate: (text: string) => void): Checker | void;
}

/** Periodic checks of an invariant, where events of the probes are not enough. */
export interface Checker {
  /** Called after each event, once its promises have settled. Must be cheap. */
  onEvent?(): void;
  /** Called once a second, for expensive checks. */
  scan?(): void;
  /** Called at the end of a phase, before its faults end. */
  atEnd?(phase: Phase): void;
  /** Once all faults have ended and the clients have exited, `lacks` must return null within this time. */
  readonly eventually?: { readonly rule: string; readonly withinMs: number; readonly lacks: () => string | null };
}

/** Defers checks until the current simulation event has finished and the probes have read the nodes' state. */
export function checkAfterEvent<T>(event: EventListeners<T>, check: (what: T) => void): Checker {
  const due: T[] = [];
  event.on((what) => void due.push(what));
  return {
    onEvent() {
      if (due.length > 0) due.splice(0).forEach(check);
    },
  };
}

/** Attaches invariants and coverage to a run. Call it before the nodes start. */
export function watchAll(run: Run, invariants: readonly Invariant[]): readonly Checker[] {
  const watching = new ProbeObserver(run, (error) => run.violate("evidence", textOf(error)));
  watchCoverage(run, watching.probes);
  const { coordination = "raft" } = run.plan;
  const checkers = invariants
    .filter(({ only }) => only === undefined || only === coordination)
    .flatMap((one) => one.watch(run, watching.probes, (text) => run.violate(one.name, text)) ?? []);
  const checker: Checker = { onEvent: () => watching.afterEvent(), scan: () => watching.scanAll() };
  return [checker, ...checkers];
}
