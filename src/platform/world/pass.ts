/**
 * The pass at the end of a turn of the event loop: whatever the turn has brought is dealt with once, in the order in which records need it.
 *
 *   sockets, disks, timers ──ask──▶ │ write ─▶ feed ─▶ answer ─▶ send ─▶ sync │
 *
 * A step that is asked for during the pass runs in the same one if its stage is still to come. Otherwise it waits for the next, so that no loop of steps keeps the
 * sockets waiting.
 */

/**
 * write: logs write what they have accepted, and say how far they are. feed: leaders and followers tell each other. answer: requests that have waited get their responses.
 * send: connections hand their bytes to the kernel. sync: a journal begins its next sync.
 */
const STAGES = ["write", "feed", "answer", "send", "sync"] as const;
export type Stage = (typeof STAGES)[number];

export interface Pass {
  /** @returns the function that asks for `run`, which runs once however often it was asked for */
  step(stage: Stage, run: () => void): () => void;
}

interface Step {
  isScheduled: boolean;
  readonly run: () => void;
}

export class TurnPass implements Pass {
  /** By stage, in the order of asking. */
  readonly #scheduled: Step[][] = STAGES.map(() => []);
  #count = 0;
  #isPassScheduled = false;

  /** @param soon as `Clock.soon` */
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
