/** The shared context of a worker loop's components, and their retry backoff. */
import type { World } from "../../platform/world/world.js";
import { isPassing } from "./error-messages.js";
import type { LoopSettings, QueueSettings } from "./options.js";
import type { QueueError } from "./queue-error.js";

/** A worker loop's World. It is halted when the loop ends, which stops all timers and connections. */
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
/** The backoff is this fraction of the outage's duration so far. */
const PAUSE_SHARE = 0.1;
/** Shorter outages, such as a failover, cause no warning. */
export const WARN_AFTER_MS = 5_000;
export const WARN_EVERY_MS = 60_000;

/** Tracks consecutive failures, to compute the backoff and to rate-limit warnings. */
export class OutageTracker {
  #sinceMs: number | null = null;
  #warnAtMs = Infinity;

  constructor(private readonly context: Context) {}

  get lastedMs(): number {
    return this.#sinceMs === null ? 0 : this.context.world.clock.nowMs() - this.#sinceMs;
  }

  /**
   * Records a failure, and ends the loop if the error is fatal.
   * @param error null to back off without a warning
   * @returns the backoff in ms
   */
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
