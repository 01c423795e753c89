/**
 * Virtual time: one queue of events, ordered by time and then by the order in which they were scheduled.
 *
 * An event belongs to a thread of a node, or to the simulation itself. While a thread is frozen, or busy with a slow
 * handler or call, its events wait, and run in order once it is free.
 */
import { assert } from "../../platform/base/assert.js";
import { EventQueue } from "./event-queue.js";
import type { Observer } from "./io-observer.js";
import type { EventTrace } from "./event-trace.js";

const SWEEP_FROM = 1024; // Cancelled events are purged once they reach this count and make up half of the queue.

export class SimEvent {
  constructor(
    /** When the event is due. This changes only if the machine's clock changes its rate. */
    public atMs: number,
    readonly order: number,
    readonly thread: Thread | null,
    /** Null once run or cancelled. */
    public fn: (() => void) | null,
    /** For timers: the deadline by the machine's own clock. */
    readonly deadlineMs: number | null = null,
  ) {}
}

export class Scheduler {
  nowMs = 0;
  /** The number of events executed so far. */
  count = 0;
  /** The thread whose event runs now. */
  current: Thread | null = null;
  /** The observer of disk and network I/O, or null if unused. */
  observer: Observer | null = null;
  #queue = new EventQueue<SimEvent>();
  #soon: SimEvent[] = []; // the events that are due now, in order
  #soonHead = 0;
  #orders = 0;
  #cancelled = 0;
  #threads = 0;

  constructor(readonly trace: EventTrace) {}

  thread(name: string): Thread {
    return new Thread(this, ++this.#threads, name);
  }

  /** @param atMs the simulation time of the event. A time in the past means now. */
  at(atMs: number, thread: Thread | null, fn: () => void, deadlineMs: number | null = null): SimEvent {
    assert(atMs < Infinity, "an event has a time");
    const event = new SimEvent(Math.max(atMs, this.nowMs), this.#orders++, thread, fn, deadlineMs);
    if (event.atMs === this.nowMs) this.#soon.push(event);
    else this.#queue.push(event);
    return event;
  }

  cancel(event: SimEvent): void {
    if (event.fn === null) return;
    event.fn = null;
    this.#cancelled++;
    if (this.#cancelled >= SWEEP_FROM && this.#cancelled * 2 >= this.#queue.size) this.replan((one) => one);
  }

  /** Rebuilds the queue. For each pending event, `change` returns the event to keep, or null to drop it. */
  replan(change: (event: SimEvent) => SimEvent | null): void {
    const queue = new EventQueue<SimEvent>();
    for (let one = this.#queue.pop(); one !== undefined; one = this.#queue.pop()) {
      if (one.fn === null) continue;
      const kept = change(one);
      if (kept !== null) queue.push(kept);
    }
    this.#queue = queue;
    this.#cancelled = 0;
  }

  /** Queued events, including cancelled ones that are not removed yet. */
  get planned(): number {
    return this.#queue.size;
  }

  /** When the next event is due; Infinity without one. */
  get nextMs(): number {
    this.#dropCancelled();
    return this.#soonHead < this.#soon.length ? this.nowMs : (this.#queue.peek()?.atMs ?? Infinity);
  }

  /**
   * Runs the next event that is due by `untilMs` and whose thread is free.
   * @returns false if there is none, after advancing the time to `untilMs`
   */
  runNext(untilMs: number): boolean {
    for (;;) {
      const event = this.#take(untilMs);
      if (event === null) {
        if (untilMs !== Infinity) this.nowMs = Math.max(this.nowMs, untilMs);
        return false;
      }
      const { thread } = event;
      if (thread !== null && !thread.admits(event)) continue;
      const fn = event.fn;
      if (fn === null) continue;
      event.fn = null;
      this.#run(thread, fn);
      return true;
    }
  }

  #run(thread: Thread | null, fn: () => void): void {
    this.count++;
    this.trace.note("event", thread?.id ?? 0, this.nowMs, 0);
    this.current = thread;
    if (thread !== null) thread.events++;
    fn(); // `current` stays set until the next event, for the promises that this one settles
  }

  #take(untilMs: number): SimEvent | null {
    this.#dropCancelled();
    const soon = this.#soon[this.#soonHead];
    const queued = this.#queue.peek();
    if (
      soon !== undefined &&
      (queued === undefined || soon.atMs < queued.atMs || (soon.atMs === queued.atMs && soon.order < queued.order))
    ) {
      if (++this.#soonHead === this.#soon.length || this.#soonHead > 1024) {
        this.#soon.splice(0, this.#soonHead);
        this.#soonHead = 0;
      }
      return soon;
    }
    if (queued === undefined || queued.atMs > untilMs) return null;
    this.#queue.pop();
    this.nowMs = queued.atMs;
    return queued;
  }

  #dropCancelled(): void {
    while (this.#soonHead < this.#soon.length && this.#soon[this.#soonHead]?.fn === null) {
      this.#cancelled--;
      if (++this.#soonHead === this.#soon.length) {
        this.#soon.length = 0;
        this.#soonHead = 0;
      }
    }
    while (this.#queue.peek()?.fn === null) {
      this.#queue.pop();
      this.#cancelled--;
    }
  }
}

/** One thread of one process: it runs one event at a time; others queue. */
export class Thread {
  events = 0;
  #busyUntilMs = 0;
  #frozenSinceMs: number | null = null;
  #dead = false;
  #waiting: SimEvent[] = [];
  #wake: SimEvent | null = null;

  constructor(
    readonly scheduler: Scheduler,
    readonly id: number,
    readonly name: string,
  ) {}

  /** The current time for code on this thread. Inside a slow handler, it is ahead of the scheduler's time. */
  get nowMs(): number {
    return Math.max(this.scheduler.nowMs, this.#busyUntilMs);
  }

  /** Whether the thread's World has halted. */
  get ended(): boolean {
    return this.#dead;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /** The simulation time at which the thread was frozen, or null if it is running. */
  get frozenSinceMs(): number | null {
    return this.#frozenSinceMs;
  }

  /** Blocks the thread for `ms`, in addition to any time for which it is already blocked. */
  spend(ms: number): void {
    this.#busyUntilMs = this.nowMs + ms;
    if (this.#waiting.length > 0) this.#arm();
  }

  freeze(): void {
    this.#frozenSinceMs ??= this.scheduler.nowMs;
    if (this.#wake !== null) this.scheduler.cancel(this.#wake);
    this.#wake = null;
  }

  resume(): void {
    if (this.#frozenSinceMs === null) return;
    this.#frozenSinceMs = null;
    if (this.#waiting.length > 0) this.#arm();
  }

  /** Terminates the thread and drops its events. */
  end(): void {
    this.#dead = true;
    this.#waiting = [];
    if (this.#wake !== null) this.scheduler.cancel(this.#wake);
  }

  /** Whether the event may run now. If not, it is queued here, or dropped if the thread has ended. */
  admits(event: SimEvent): boolean {
    if (this.#dead) return false;
    if (this.#frozenSinceMs === null && this.#waiting.length === 0 && this.#busyUntilMs <= this.scheduler.nowMs)
      return true;
    this.#waiting.push(event);
    if (this.#frozenSinceMs === null) this.#arm();
    return false;
  }

  #arm(): void {
    if (this.#wake !== null || this.#frozenSinceMs !== null) return;
    this.#wake = this.scheduler.at(this.#busyUntilMs, null, () => this.#runWaiting());
  }

  #runWaiting(): void {
    this.#wake = null;
    if (this.#frozenSinceMs !== null || this.#dead) return;
    if (this.#busyUntilMs > this.scheduler.nowMs) return this.#arm();
    let event = this.#waiting.shift();
    while (event !== undefined && event.fn === null) event = this.#waiting.shift(); // cancelled while queued
    const fn = event?.fn ?? null;
    if (event === undefined || fn === null) return;
    event.fn = null;
    if (this.#waiting.length > 0) this.#arm(); // waiting events run before any events that this one schedules
    this.scheduler.current = this;
    this.events++;
    fn();
  }
}
