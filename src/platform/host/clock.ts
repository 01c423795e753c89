/**
 * The Node.js implementation of Clock. All of a World's timers share one heap and one Node timer. Node keeps a list per
 * duration and truncates fractions, so its own timers can fire out of order or early.
 */
import { MinHeap } from "../base/min-heap.js";
import type { Clock, Timer } from "../world/clock.js";
import { never } from "../world/halt-guard.js";
import type { HostLifetime } from "./process/host-lifetime.js";
import { clearTimeout, realNowMs, setImmediate, setTimeout } from "./real-timers.js";

const LONGEST_WAIT_MS = 0x7fffffff; // setTimeout's maximum; longer timers are re-armed
/**
 * The fraction by which waits are extended. Node measures from the start of the event loop iteration, so a timer set
 * late in an iteration would fire early and need to be re-armed.
 */
const SLACK = 0.01;
const SLACK_MAX_MS = 5;
const SWEEP_FROM = 1024; // cancelled timers are purged once they reach this count and half of the heap

interface Planned {
  readonly deadlineMs: number;
  readonly order: number;
  /** Null once cancelled or fired. */
  fn: (() => void) | null;
  /** The timer has been removed from the heap, and runs in this event loop iteration. */
  isDue: boolean;
}

export class HostClock implements Clock {
  #timers = new MinHeap<Planned>(isBefore);
  #created = 0;
  #cancelled = 0;
  #armed: NodeJS.Timeout | null = null;
  #armedForMs = Infinity;
  #firing = false;

  /** @param options.unref if true, timers do not keep the process alive */
  constructor(
    private readonly life: HostLifetime,
    private readonly options: { readonly unref?: boolean } = {},
  ) {
    life.keep(() => this.#end());
  }

  nowMs(): number {
    this.life.check();
    return realNowMs();
  }

  wallMs(): number {
    this.life.check();
    return Date.now();
  }

  after(delayMs: number, fn: () => void): Timer {
    this.life.check();
    const planned: Planned = {
      deadlineMs: realNowMs() + Math.max(0, delayMs),
      order: this.#created++,
      fn,
      isDue: false,
    };
    this.#timers.push(planned);
    this.#arm();
    return { cancel: () => this.#cancel(planned) };
  }

  sleep(delayMs: number): Promise<void> {
    if (this.life.halted) return never();
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  /** setImmediate runs after this iteration's socket callbacks, so the output that they cause is batched. */
  soon(fn: () => void): void {
    this.life.check();
    setImmediate(() => this.life.run(fn));
  }

  yield(): Promise<void> {
    if (this.life.halted) return never();
    return new Promise((resolve) => setImmediate(() => this.life.run(resolve)));
  }

  #arm(): void {
    const next = this.#timers.peek();
    if (this.#firing || next === undefined || next.deadlineMs >= this.#armedForMs) return;
    if (this.#armed !== null) clearTimeout(this.#armed);
    this.#armedForMs = next.deadlineMs;
    const leftMs = next.deadlineMs - realNowMs();
    const waitMs = Math.ceil(leftMs + Math.min(leftMs * SLACK, SLACK_MAX_MS));
    this.#armed = setTimeout(() => this.#fire(), Math.max(1, Math.min(waitMs, LONGEST_WAIT_MS)));
    if (this.options.unref === true) this.#armed.unref();
  }

  /**
   * Runs all due timers in this event loop iteration, instead of one per iteration. Every timer after the first gets
   * its own immediate, so that one timer's promise continuations run before the next timer.
   */
  #fire(): void {
    this.#armed = null;
    this.#armedForMs = Infinity;
    if (this.life.halted) return;
    const due = this.#takeDue();
    this.#firing = due.length > 0; // a new timer must not overtake these
    this.#arm();
    due.forEach((planned, i) => {
      if (i === 0) this.#run(planned, due.length === 1);
      else setImmediate(() => this.#run(planned, i === due.length - 1));
    });
  }

  #run(planned: Planned, isLast: boolean): void {
    const { fn } = planned;
    planned.fn = null;
    if (fn !== null) this.life.run(fn);
    if (!isLast || this.life.halted) return;
    this.#dropCancelledHead();
    this.#firing = (this.#timers.peek()?.deadlineMs ?? Infinity) <= realNowMs();
    if (this.#firing) setImmediate(() => this.#fire());
    else this.#arm();
  }

  #takeDue(): readonly Planned[] {
    const nowMs = realNowMs();
    const due: Planned[] = [];
    for (;;) {
      this.#dropCancelledHead();
      const next = this.#timers.peek();
      if (next === undefined || next.deadlineMs > nowMs) return due;
      this.#timers.pop();
      next.isDue = true;
      due.push(next);
    }
  }

  #dropCancelledHead(): void {
    while (this.#timers.peek()?.fn === null) {
      this.#timers.pop();
      this.#cancelled--;
    }
  }

  #cancel(planned: Planned): void {
    if (planned.fn === null) return;
    planned.fn = null;
    if (planned.isDue) return;
    this.#cancelled++;
    if (this.#cancelled < SWEEP_FROM || this.#cancelled * 2 < this.#timers.size) return;
    const kept = new MinHeap<Planned>(isBefore);
    for (let one = this.#timers.pop(); one !== undefined; one = this.#timers.pop()) if (one.fn !== null) kept.push(one);
    this.#timers = kept;
    this.#cancelled = 0;
  }

  #end(): void {
    if (this.#armed !== null) clearTimeout(this.#armed);
    this.#timers = new MinHeap<Planned>(isBefore);
  }
}

function isBefore(a: Planned, b: Planned): boolean {
  return a.deadlineMs < b.deadlineMs || (a.deadlineMs === b.deadlineMs && a.order < b.order);
}
