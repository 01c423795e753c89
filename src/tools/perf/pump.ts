/** Runs the step of a producer or a consumer whenever a response has come or its time is up, until it says that it is done. */
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { Ending } from "./tally.js";

/** New leaders, new connections and Ctrl-C are noticed within this time. */
const TICK_MS = 20;

/** When it wants to run again at the latest, or why it is done. */
export type Step = (nowMs: number) => number | Ending;

export class Pump {
  /** Rejects with what a step or a handler has thrown. */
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

  /** Handles the outcome of a request, and steps. Outcomes after the end are dropped. */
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
