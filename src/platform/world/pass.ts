/**
 * Batches the work of one event loop turn into a single pass at the end of the turn. The stages run in the order in
 * which a record passes through them.
 *
 *   sockets, disks, timers ──schedule──▶ │ write ─▶ feed ─▶ answer ─▶ send ─▶ sync │
 *
 * A step that is scheduled during a pass runs in that pass if its stage has not started yet. Otherwise the step runs in
 * the next pass, so that a cycle of steps cannot starve socket I/O.
 */

/**
 * The stages of a pass:
 *
 *   write   logs write their queued batches and report their new offsets
 *   feed    leaders send records to followers, and followers report their synced offsets
 *   answer  delayed requests are completed
 *   send    connections pass their bytes to the kernel
 *   sync    journals start their next fsync
 */
const STAGES = ["write", "feed", "answer", "send", "sync"] as const;
export type Stage = (typeof STAGES)[number];

export interface Pass {
  /** Registers a step. @returns a function that schedules `run`; repeated calls before it runs are coalesced */
  step(stage: Stage, run: () => void): () => void;
}

interface Step {
  isScheduled: boolean;
  readonly run: () => void;
}

export class TurnPass implements Pass {
  /** The scheduled steps of each stage, in the order in which they were scheduled. */
  readonly #scheduled: Step[][] = STAGES.map(() => []);
  /** The number of scheduled steps in all stages. */
  #count = 0;
  /** True while a pass is scheduled or running. */
  #isPassScheduled = false;

  /** @param soon schedules a callback, like `Clock.soon` */
  constructor(private readonly soon: (fn: () => void) => void) {}

  step(stage: Stage, run: () => void): () => void {
    const step: Step = { isScheduled: false, run };
    const at = STAGES.indexOf(stage);
    return () => {
      if (step.isScheduled) return;
      step.isScheduled = true;
      this.#scheduled[at]?.push(step);
      this.#count++;
      if (this.#isPassScheduled) return;
      this.#isPassScheduled = true;
      this.soon(this.#run);
    };
  }

  readonly #run = (): void => {
    const scheduled = this.#scheduled;
    for (let at = 0; at < scheduled.length; at++) {
      const steps = scheduled[at];
      if (steps === undefined || steps.length === 0) continue;
      scheduled[at] = [];
      this.#count -= steps.length;
      for (const step of steps) {
        step.isScheduled = false;
        step.run();
      }
    }
    this.#isPassScheduled = this.#count > 0;
    if (this.#isPassScheduled) this.soon(this.#run);
  };
}
