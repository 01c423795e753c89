/**
 * Runs simulated machines beside real clients. Their time keeps pace with real time, except while the test waits for the cluster: then it runs ahead, from one event to the next.
 *
 * Each event has a turn of the event loop, so that its promises settle before the next. Turns are scheduled in lists, which cost no poll of the operating system between them.
 */
import { Scheduler, type Thread } from "../sim-host/scheduler.js";
import { Trace } from "../sim-host/trace.js";
import type { Clock, Timer } from "../../platform/world/clock.js";

/** An event that follows so soon runs at once: a real timer would take longer. */
const SLIP_MS = 0.6;
const SLEEP_MAX_MS = 500;
/** Of a longer pause, as at a breakpoint, only so much counts: the clients in this process stood still, too. */
const PAUSE_MAX_MS = 1_000;
const TURNS = { first: 32, most: 512 };

/** Timers that go by another clock. */
export interface OtherTimers {
  /** Real time until the next is due; Infinity if only a call makes one due. */
  realWaitMs(): number;
  /** Posts those that are due. */
  postDue(): void;
}

interface Hurry {
  readonly untilMs: number;
  readonly isDone: () => boolean;
  readonly resolve: (isDone: boolean) => void;
}

export class Runner {
  readonly scheduler = new Scheduler(new Trace({ text: false }));
  others: OtherTimers | null = null;
  #readMs: number;
  #pacedMs = 0;
  /** How far the machines are ahead of `pacedMs`. */
  #leadMs = 0;
  #hurry: Hurry | null = null;
  #isAwake = false;
  #alarm: Timer | null = null;

  /** @param real ends the runner when its World halts */
  constructor(readonly real: Clock) {
    this.#readMs = real.nowMs();
  }

  /** Real time since the start, without long pauses. */
  pacedMs(): number {
    const nowMs = this.real.nowMs();
    this.#pacedMs += Math.min(nowMs - this.#readMs, PAUSE_MAX_MS);
    this.#readMs = nowMs;
    return this.#pacedMs;
  }

  /** Something from outside arrives at a thread. */
  post(thread: Thread, fn: () => void): void {
    this.scheduler.at(this.pacedMs() + this.#leadMs, thread, fn);
    this.wake();
  }

  /** Runs ahead until nothing is left to do for the moment and `isDone`, for `withinMs` of the machines' time at most. One call at a time. @returns whether it is done */
  until(isDone: () => boolean, withinMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      this.#hurry = { untilMs: this.#nowMs() + withinMs, isDone, resolve };
      this.wake();
    });
  }

  async run(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /** There may be new events. */
  wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#alarm?.cancel();
    this.#takeTurns(TURNS.first);
  }

  #nowMs(): number {
    const pacedMs = this.pacedMs();
    this.#leadMs = Math.max(this.#leadMs, this.scheduler.nowMs - pacedMs);
    return pacedMs + this.#leadMs;
  }

  #takeTurns(count: number): void {
    let isIdle = false;
    const turn = () => void (isIdle ||= !this.#step());
    for (let i = 0; i < count; i++) this.real.soon(turn);
    this.real.soon(() => {
      if (this.#step()) this.#takeTurns(isIdle ? TURNS.first : Math.min(2 * count, TURNS.most));
      else this.#sleep();
    });
  }

  /** @returns false if nothing is due */
  #step(): boolean {
    const { scheduler } = this;
    const soonMs = scheduler.nowMs + SLIP_MS;
    if (scheduler.nextMs <= soonMs) return (scheduler.runNext(soonMs), true);
    this.others?.postDue();
    const nowMs = this.#nowMs();
    if (scheduler.nextMs <= nowMs) return (scheduler.runNext(nowMs), true);
    const hurry = this.#hurry;
    if (hurry === null) return false;
    const isDone = hurry.isDone();
    if (!isDone && scheduler.runNext(hurry.untilMs)) return true;
    this.#hurry = null;
    hurry.resolve(isDone);
    return true;
  }

  #sleep(): void {
    this.#isAwake = false;
    const waitMs = Math.min(this.scheduler.nextMs - this.#nowMs(), this.others?.realWaitMs() ?? Infinity, SLEEP_MAX_MS);
    this.#alarm = this.real.after(waitMs, () => this.wake());
  }
}
