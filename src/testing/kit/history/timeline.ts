/** Entries are made API by API, and with hindsight. The rules need them by time, and each operation in the state that it had then. */
import type { Entry } from "../../simulator/oracle/history.js";
import type { Operation, Completion } from "../../simulator/oracle/operation.js";

export interface Step {
  readonly entry: Entry;
  /** `"shown"`: in the history, but no rule can judge it soundly. `"judged"`: tells the rules what no client did. Default: both. */
  readonly only?: "shown" | "judged" | undefined;
}

/** Changes an operation at that time. */
interface Change {
  readonly atMs: number;
  readonly change: () => void;
}

export class Timeline {
  readonly #steps: (Step | Change)[] = [];

  /** What happens at Infinity has not happened yet. */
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

  /** Once. Steps of the same time keep the order in which they were added. */
  *play(): Generator<Step, void, void> {
    const timeOf = (step: Step | Change) => ("entry" in step ? step.entry.atMs : step.atMs);
    for (const step of this.#steps.sort((a, b) => timeOf(a) - timeOf(b))) {
      if ("entry" in step) yield step;
      else step.change();
    }
  }
}

export function shownUnless(isJudged: boolean): Step["only"] {
  return isJudged ? undefined : "shown";
}

/** An operation that has not ended. */
export const OPEN = { outcome: "open", endedMs: Infinity, why: "" } as const satisfies Operation;
