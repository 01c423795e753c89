/**
 * History entries are generated one API at a time, when their outcomes are already known. The timeline replays them in
 * time order, so that the checker sees each operation in the state that it had at that time.
 */
import type { Entry } from "../../simulator/oracle/client-operation-history.js";
import type { Operation, Completion } from "../../simulator/oracle/client-operation-types.js";

export interface Step {
  readonly entry: Entry;
  /**
   * Restricts the entry's use. A `"shown"` entry appears in the history but cannot be checked soundly. A `"checked"`
   * entry is synthetic input for the checker only. By default, an entry is both shown and checked.
   */
  readonly only?: "shown" | "checked" | undefined;
}

/** An update to an operation's state, applied when the replay reaches `atMs`. */
interface Change {
  readonly atMs: number;
  readonly change: () => void;
}

export class Timeline {
  readonly #steps: (Step | Change)[] = [];

  /** Adds an entry, unless its time is Infinity, which means that it has not happened yet. */
  add(entry: Entry, only?: Step["only"]): void {
    if (entry.atMs < Infinity) this.#steps.push({ entry, only });
  }

  change(atMs: number, change: () => void): void {
    if (atMs < Infinity) this.#steps.push({ atMs, change });
  }

  /** Adds the outcome of an operation. */
  end(operation: Operation, why: string, entry: Entry & { readonly type: Completion }, only?: Step["only"]): void {
    this.change(entry.atMs, () => Object.assign(operation, { outcome: entry.type, endedMs: entry.atMs, why }));
    this.add(entry, only);
  }

  /** Replays the steps in time order, with ties in insertion order. May be called only once. */
  *play(): Generator<Step, void, void> {
    const timeOf = (step: Step | Change) => ("entry" in step ? step.entry.atMs : step.atMs);
    for (const step of this.#steps.sort((a, b) => timeOf(a) - timeOf(b))) {
      if ("entry" in step) yield step;
      else step.change();
    }
  }
}

export function shownUnless(isCheckable: boolean): Step["only"] {
  return isCheckable ? undefined : "shown";
}

/** An operation that has not ended. */
export const OPEN = { outcome: "open", endedMs: Infinity, why: "" } as const satisfies Operation;
