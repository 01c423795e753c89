/** Simulated clocks. Each machine has one that can drift and jump; its Worlds read it and set timers on it. */
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { SimLifetime } from "./sim-lifetime.js";
import { type Scheduler, SimEvent } from "./scheduler.js";

export const ERA_MS = Date.UTC(2026, 0, 1); // the wall-clock time at which every simulation starts
const YIELD_MS = 0.01; // A yield takes at least this long, so that a loop that yields advances time.
const MIN_MS = 0.0001; // The minimum timer delay. A loop that waits out a rounding error must still advance time.
const NANOSECOND_MS = 1e-6;

/**
 * A period in which a wall clock reads `ERA_MS + trueMs * rate + aheadMs`. "True time" is the simulation's global time,
 * without any machine's drift.
 */
export interface ClockSegment {
  readonly sinceMs: number;
  readonly rate: number;
  readonly aheadMs: number;
}

/** The monotonic clock and the wall clock of one machine. */
export class MachineClock {
  /** The history of the wall clock, with one segment for each jump or rate change. */
  readonly segments: ClockSegment[] = [];
  /**
   * How often the machine has resumed from a suspend. Timers set before a suspend fire too early and must be
   * rescheduled.
   */
  resumes = 0;
  #suspended = false;
  #rate = 1;
  #sinceMs: number; // the simulation time at which the rate last changed
  #baseMs: number; // the monotonic time at `#sinceMs`
  #wallAheadMs = 0;
  #jumpedMs = 0;
  readonly #wall: (() => number) | undefined;

  constructor(
    private readonly scheduler: Scheduler,
    options: { readonly baseMs: number; readonly wallAheadMs: number; readonly wall?: (() => number) | undefined },
  ) {
    this.#sinceMs = scheduler.nowMs;
    this.#baseMs = options.baseMs;
    this.#wallAheadMs = options.wallAheadMs;
    this.#wall = options.wall;
    this.#noteSegment();
  }

  /** Converts a simulation time to this machine's monotonic time. */
  monotonicMs(trueMs: number): number {
    return this.#suspended ? this.#baseMs : this.#runningMs(trueMs);
  }

  #runningMs(trueMs: number): number {
    return this.#baseMs + (trueMs - this.#sinceMs) * this.#rate;
  }

  wallMs(trueMs: number): number {
    return this.#wall?.() ?? Math.floor(ERA_MS + this.#baseWallMs(trueMs));
  }

  /** The earliest simulation time at which the monotonic clock reads at least `monotonicMs`. */
  trueMs(monotonicMs: number): number {
    let at = this.#sinceMs + (monotonicMs - this.#baseMs) / this.#rate;
    while (this.#runningMs(at) < monotonicMs) at += NANOSECOND_MS; // rounding must not make a timer early
    return at;
  }

  /** Changes the clock's speed relative to simulation time, and reschedules pending timers accordingly. */
  drift(rate: number, owns: (event: SimEvent) => boolean): void {
    const nowMs = this.scheduler.nowMs;
    this.#wallAheadMs += nowMs * (this.#rate - rate);
    this.#baseMs = this.monotonicMs(nowMs);
    this.#sinceMs = nowMs;
    this.#rate = rate;
    this.#noteSegment();
    this.scheduler.replan((event) => {
      if (event.deadlineMs !== null && owns(event)) event.atMs = Math.max(nowMs, this.trueMs(event.deadlineMs));
      return event;
    });
  }

  /** Stops the monotonic clock at simulation time `trueMs`. The wall clock keeps running. */
  suspend(trueMs: number): void {
    this.#baseMs = this.monotonicMs(trueMs);
    this.#suspended = true;
  }

  resume(): void {
    if (!this.#suspended) return;
    this.#suspended = false;
    this.#sinceMs = this.scheduler.nowMs;
    this.resumes++;
  }

  /** Wall time jumps; monotonic time does not. */
  jump(byMs: number): void {
    this.#wallAheadMs += byMs;
    this.#jumpedMs += byMs;
    this.#noteSegment();
  }

  /** Corrects the wall clock, as NTP does. */
  setRight(): void {
    this.jump(-this.#jumpedMs);
  }

  #noteSegment(): void {
    this.segments.push({ sinceMs: this.scheduler.nowMs, rate: this.#rate, aheadMs: this.#wallAheadMs });
  }

  #baseWallMs(trueMs: number): number {
    return trueMs * this.#rate + this.#wallAheadMs;
  }
}

export class SimClock implements Clock {
  /** The number of pending timers. */
  open = 0;

  constructor(
    private readonly life: SimLifetime,
    private readonly machine: MachineClock,
  ) {}

  nowMs(): number {
    this.life.alive();
    return this.machine.monotonicMs(this.life.thread.nowMs);
  }

  wallMs(): number {
    this.life.alive();
    return this.machine.wallMs(this.life.thread.nowMs);
  }

  after(delayMs: number, fn: () => void): Timer {
    this.life.check();
    return this.#after(delayMs, fn);
  }

  sleep(delayMs: number): Promise<void> {
    return this.life.awaited<void>((resolve) => void this.#after(delayMs, resolve));
  }

  soon(fn: () => void): void {
    this.life.check();
    this.life.after(0, fn);
  }

  yield(): Promise<void> {
    return this.life.awaited<void>((resolve) => void this.life.after(YIELD_MS, resolve));
  }

  #after(delayMs: number, fn: () => void): Timer {
    const { thread } = this.life;
    const deadlineMs = this.machine.monotonicMs(thread.nowMs) + Math.max(MIN_MS, delayMs);
    let { resumes } = this.machine;
    const fire = () => {
      if (resumes !== this.machine.resumes) {
        resumes = this.machine.resumes;
        event = thread.scheduler.at(this.machine.trueMs(deadlineMs), thread, fire, deadlineMs);
        return;
      }
      this.open--;
      this.life.run(fn);
    };
    let event = thread.scheduler.at(this.machine.trueMs(deadlineMs), thread, fire, deadlineMs);
    this.open++;
    return {
      cancel: () => {
        if (event.fn !== null) this.open--;
        thread.scheduler.cancel(event);
      },
    };
  }
}
