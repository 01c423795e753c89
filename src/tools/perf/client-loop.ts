/**
 * Drives a producer or consumer: calls its step function after each response or timer, until the function returns an
 * `Ending`.
 */
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { Ending } from "./counters.js";

/** New leaders, new connections and Ctrl-C are noticed within this time. */
const TICK_MS = 20;

/** Returns the latest time at which to run again, or the reason why the run has ended. */
export type Step = (nowMs: number) => number | Ending;

export class ClientLoop {
  /** Rejects if the step function or a response handler throws. */
  readonly done: Promise<Ending>;
  #end: { resolve(ending: Ending): void; reject(error: unknown): void } | null = null;
  #timer: Timer | null = null;
  #timerAtMs = Infinity;

  constructor(
    readonly clock: Clock,
    readonly step: Step,
  ) {
    this.done = new Promise((resolve, reject) => (this.#end = { resolve, reject }));
    this.#arm(clock.nowMs(), clock.nowMs());
  }

  /**
   * When the request settles, calls its handler and then the step function. Results that arrive after the run has ended
   * are ignored.
   */
  follow<T>(request: Promise<T>, onResponse: (response: T) => void, onError: (error: unknown) => void): void {
    request.then(
      (response) => this.#run(() => onResponse(response)),
      (error: unknown) => this.#run(() => onError(error)),
    );
  }

  #run(first: () => void): void {
    const end = this.#end;
    if (end === null) return;
    try {
      first();
      const nowMs = this.clock.nowMs();
      const next = this.step(nowMs);
      if (typeof next === "number") return this.#arm(Math.min(next, nowMs + TICK_MS), nowMs);
      end.resolve(next);
    } catch (error) {
      end.reject(error);
    }
    this.#end = null;
    this.#timer?.cancel();
  }

  #arm(atMs: number, nowMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    this.#timer = this.clock.after(atMs - nowMs, () => this.#run(() => (this.#timerAtMs = Infinity)));
  }
}
