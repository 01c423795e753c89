/**
 * The clock on Node. All timers of a World are in one heap behind a single Node timer: Node keeps a list for each duration and drops
 * fractions, so on its own it neither fires in order of deadline nor keeps "not before".
 */
import { Heap } from "../base/heap.js";
import type { Clock, Timer } from "../world/clock.js";
import { never } from "../world/lifetime.js";
import type { Life } from "./process/life.js";
import { clearTimeout, realNowMs, setImmediate, setTimeout } from "./real-timers.js";

const LONGEST_WAIT_MS = 0x7fffffff; // the maximum of setTimeout; longer timers are armed again then
/** Long waits may end this much later. Node counts from the start of the loop's turn, so a timer that is set late in a turn fires early, and needs a second one for the rest. */
const SLACK = 0.01;
const SLACK_MAX_MS = 5;
const SWEEP_FROM = 1024; // cancelled timers stay in the heap until there are this many, and half of it

interface Planned {
  readonly deadlineMs: number;
  readonly order: number;
  /** Null once cancelled or fired. */
  fn: (() => void) | null;
}

export class HostClock implements Clock {
  #timers = new Heap<Planned>(isBefore);
  #created = 0;
  #cancelled = 0;
  #armed: NodeJS.Timeout | null = null;
  #armedForMs = Infinity;
  #firing = false;

  /** @param options.unref its timers do not keep the process alive */
  constructor(
    private readonly life: Life,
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
    const planned: Planned = { deadlineMs: realNowMs() + Math.max(0, delayMs), order: this.#created++, fn };
    this.#timers.push(planned);
    this.#arm();
    return { cancel: () => this.#cancel(planned) };
  }

  sleep(delayMs: number): Promise<void> {
    if (this.life.halted) return never();
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  /** setImmediate runs after the sockets that are ready in this turn of the loop, so what they caused leaves together. */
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

  /** Runs one due timer. The next gets its own turn, so that promises resolved by the first run before it. */
  #fire(): void {
    this.#armed = null;
    this.#armedForMs = Infinity;
    this.#firing = false;
    if (this.life.halted) return;
    const due = this.#nextDue();
    if (due !== null) this.life.run(due);
    if (this.life.halted) return;
    this.#dropCancelledHead();
    const next = this.#timers.peek();
    if (next === undefined) return;
    if (next.deadlineMs > realNowMs()) return this.#arm();
    this.#firing = true; // no Node timer while an immediate is on its way
    if (this.#armed !== null) clearTimeout(this.#armed);
    setImmediate(() => this.#fire());
  }

  #nextDue(): (() => void) | null {
    this.#dropCancelledHead();
    const next = this.#timers.peek();
    if (next === undefined || next.deadlineMs > realNowMs()) return null;
    this.#timers.pop();
    const fn = next.fn;
    next.fn = null;
    return fn;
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
    this.#cancelled++;
    if (this.#cancelled < SWEEP_FROM || this.#cancelled * 2 < this.#timers.size) return;
    const kept = new Heap<Planned>(isBefore);
    for (let one = this.#timers.pop(); one !== undefined; one = this.#timers.pop()) if (one.fn !== null) kept.push(one);
    this.#timers = kept;
    this.#cancelled = 0;
  }

  #end(): void {
    if (this.#armed !== null) clearTimeout(this.#armed);
    this.#timers = new Heap<Planned>(isBefore);
  }
}

function isBefore(a: Planned, b: Planned): boolean {
  return a.deadlineMs < b.deadlineMs || (a.deadlineMs === b.deadlineMs && a.order < b.order);
}
