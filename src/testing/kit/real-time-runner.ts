/**
 * Runs the simulation alongside real clients. Simulated time follows real time, except while the test waits for the
 * cluster, when it skips from one event to the next.
 *
 * Each event runs in its own event loop callback, so that its promises settle before the next event. Callbacks are
 * scheduled in batches to avoid an I/O poll between them.
 */
import { Scheduler, type Thread } from "../sim-host/scheduler.js";
import { EventTrace } from "../sim-host/event-trace.js";
import type { Clock, Timer } from "../../platform/world/clock.js";

/** An event that is due within this time runs immediately, because a real timer would take longer. */
const SLIP_MS = 0.6;
const SLEEP_MAX_MS = 500;
/** The maximum time counted for a process pause, such as a breakpoint. Clients in this process were paused too. */
const PAUSE_MAX_MS = 1_000;
const TURNS = { first: 32, max: 512 };

/** Timers that follow a clock other than the scheduler's. */
export interface OtherTimers {
  /** The real time until the next timer is due, or Infinity if the clock only advances manually. */
  realWaitMs(): number;
  /** Schedules the callbacks of the timers that are due. */
  postDue(): void;
}

interface Hurry {
  readonly untilMs: number;
  readonly isDone: () => boolean;
  readonly resolve: (isDone: boolean) => void;
}

export class RealTimeRunner {
  readonly scheduler = new Scheduler(new EventTrace({ text: false }));
  others: OtherTimers | null = null;
  #readMs: number;
  #pacedMs = 0;
  /** How far simulated time is ahead of `pacedMs`. */
  #leadMs = 0;
  #hurry: Hurry | null = null;
  #isAwake = false;
  #alarm: Timer | null = null;

  /** @param real the real clock. The runner stops when this clock's `World` halts. */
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

  /** Schedules an external event, such as client data, on a simulated thread. */
  post(thread: Thread, fn: () => void): void {
    this.scheduler.at(this.pacedMs() + this.#leadMs, thread, fn);
    this.wake();
  }

  /**
   * Fast-forwards until no event is due and `isDone` returns true, for at most `withinMs` of simulated time. Calls must
   * not overlap.
   * @returns the final result of `isDone`
   */
  until(isDone: () => boolean, withinMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      this.#hurry = { untilMs: this.#nowMs() + withinMs, isDone, resolve };
      this.wake();
    });
  }

  async run(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /** Resumes event processing after new events may have been scheduled. */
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
      if (this.#step()) this.#takeTurns(isIdle ? TURNS.first : Math.min(2 * count, TURNS.max));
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
