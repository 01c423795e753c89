/**
 * Spreads a burst of requests over several turns of the event loop. It does not use `world.slices`: requests would
 * queue behind all background work, and each turn would pay for a timer.
 */
import type { World } from "../../../platform/world/world.js";

const TURN_MAX_MS = 10;

export class RequestPacer {
  /** The time spent on requests since the last observed end of an event loop iteration. */
  #spentMs = 0;
  #isWatching = false;
  readonly #waiting = new Set<() => void>();

  constructor(private readonly world: World) {}

  record(api: string, ms: number): void {
    this.world.slices.times.record(api, ms);
    this.spend(ms);
  }

  spend(ms: number): void {
    this.#spentMs += ms;
    if (this.#spentMs < TURN_MAX_MS / 2 || this.#isWatching) return;
    this.#isWatching = true;
    this.world.own(this.world.clock.yield().then(this.#nextTurn), "resuming requests");
  }

  /** @returns false if the request has to wait for `resume` */
  admits(resume: () => void): boolean {
    if (this.#spentMs < TURN_MAX_MS) return true;
    this.#waiting.add(resume);
    return false;
  }

  readonly #nextTurn = (): void => {
    this.#spentMs = 0;
    this.#isWatching = false;
    for (const resume of this.#waiting) {
      if (this.#spentMs >= TURN_MAX_MS) break;
      this.#waiting.delete(resume);
      resume();
    }
  };
}
