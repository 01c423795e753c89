/** What the parts of one loop share, and how each of them paces its retries. */
import type { World } from "../../platform/world/world.js";
import { isPassing } from "./advice.js";
import type { LoopSettings, QueueSettings } from "./options.js";
import type { QueueError } from "./queue-error.js";

/** It is halted when the loop ends, which stops all timers and connections. */
export type LoopWorld = Pick<World, "clock" | "network" | "random" | "own" | "halt">;

export interface Context {
  readonly world: LoopWorld;
  readonly settings: QueueSettings & LoopSettings;
  readonly warn: (warning: QueueError) => void;
  /** Ends the loop with this error. */
  readonly fail: (error: QueueError) => void;
}

const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 1_000;
/** A pause adds at most this part to an outage. */
const PAUSE_SHARE = 0.1;
/** A failover is not worth a warning. */
export const WARN_AFTER_MS = 5_000;
export const WARN_EVERY_MS = 60_000;

/** Failures in a row. */
export class Outage {
  #sinceMs: number | null = null;
  #warnAtMs = Infinity;

  constructor(private readonly context: Context) {}

  get lastedMs(): number {
    return this.#sinceMs === null ? 0 : this.context.world.clock.nowMs() - this.#sinceMs;
  }

  /** Ends the loop if the error is final. @param error null: nothing to report. @returns how long to pause */
  failed(error: QueueError | null): number {
    const nowMs = this.context.world.clock.nowMs();
    if (this.#sinceMs === null) [this.#sinceMs, this.#warnAtMs] = [nowMs, nowMs + WARN_AFTER_MS];
    if (error !== null && !isPassing(error)) this.context.fail(error);
    else if (error !== null && nowMs >= this.#warnAtMs) {
      this.#warnAtMs = nowMs + WARN_EVERY_MS;
      this.context.warn(error);
    }
    return Math.min(PAUSE_MAX_MS, Math.max(PAUSE_MIN_MS, (nowMs - this.#sinceMs) * PAUSE_SHARE));
  }

  end(): void {
    this.#sinceMs = null;
  }
}
