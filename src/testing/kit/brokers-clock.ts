/**
 * The clock that tests control. It provides all nodes' wall-clock time and their expiry timers
 * (world/expiry-clocks.ts).
 */
import type { SimLifetime } from "../sim-host/sim-lifetime.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Expiry } from "../../platform/world/expiry-clocks.js";
import type { OtherTimers, RealTimeRunner } from "./real-time-runner.js";

/** The tolerance for record timestamps from clients in other processes, whose clock readings differ slightly. */
const STAMP_SLACK_MS = 1_000;

interface Planned {
  readonly kind: "session" | "check";
  dueMs: number;
  readonly post: () => void;
}

export class BrokersClock implements OtherTimers {
  /** The total amount by which wall-clock time has been advanced. Restoring a snapshot rolls it back. */
  aheadMs = 0;
  #skippedMs = 0;
  readonly #beganMs: number;
  /** The pending timers in creation order. Each node has only a few. */
  readonly #timers = new Set<Planned>();

  constructor(
    private readonly runner: RealTimeRunner,
    private readonly isManual: boolean,
  ) {
    this.#beganMs = runner.real.wallMs();
    runner.others = this;
  }

  readonly nowMs = (): number => this.#skippedMs + (this.isManual ? 0 : this.runner.pacedMs());

  readonly wallMs = (): number =>
    Math.floor(this.aheadMs + (this.isManual ? this.#beganMs : this.runner.real.wallMs()));

  /** Time until the next timer is due; Infinity without one. */
  waitMs(): number {
    let dueMs = Infinity;
    for (const timer of this.#timers) dueMs = Math.min(dueMs, timer.dueMs);
    return dueMs - this.nowMs();
  }

  realWaitMs(): number {
    return this.isManual ? Infinity : this.waitMs();
  }

  postDue(): void {
    if (this.waitMs() > 0) return;
    const nowMs = this.nowMs();
    const due = [...this.#timers].filter(({ dueMs }) => dueMs <= nowMs);
    for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) timer.post();
  }

  skip(ms: number): void {
    this.aheadMs += ms;
    this.#skippedMs += ms;
    this.postDue();
  }

  /** Advances only the session timers. Wall-clock time and the periodic expiry checks are unaffected. */
  skipForSessions(ms: number): void {
    for (const timer of this.#timers) if (timer.kind === "check") timer.dueMs += ms;
    this.#skippedMs += ms;
    this.postDue();
  }

  /** Runs every node's periodic expiry checks immediately, regardless of their intervals. */
  checkNow(): void {
    for (const timer of [...this.#timers]) if (timer.kind === "check") timer.post();
  }

  /** Creates the expiry timers for one node's `World`. */
  expiry(life: SimLifetime): Expiry {
    const check = (delayMs: number, fn: () => void) => this.#after(life, "check", delayMs, fn);
    return {
      sessions: { nowMs: this.nowMs, after: (delayMs, fn) => this.#after(life, "session", delayMs, fn) },
      checks: { after: check, sleep: (delayMs) => life.awaited((resolve) => void check(delayMs, resolve)) },
      recordTimeMs: (timestampMs, appendedMs) => this.#recordTimeMs(timestampMs, appendedMs),
    };
  }

  /**
   * Maps a client's timestamp to broker time. Clients use the real clock, so after advancing by a week, new records
   * would otherwise appear to be a week old.
   */
  #recordTimeMs(timestampMs: number, appendedMs: number): number {
    if ((this.aheadMs === 0 && !this.isManual) || timestampMs < this.#beganMs - STAMP_SLACK_MS) return timestampMs;
    if (timestampMs <= this.runner.real.wallMs() + STAMP_SLACK_MS) return appendedMs;
    // A timestamp from the brokers' clock, such as a transaction marker's, remains its segment's maximum even after
    // clients append more records.
    return Math.max(timestampMs, appendedMs);
  }

  #after(life: SimLifetime, kind: Planned["kind"], delayMs: number, fn: () => void): Timer {
    life.check();
    let isCancelled = false;
    const remove = () => {
      this.#timers.delete(timer);
      forget();
    };
    const post = () => {
      remove();
      this.runner.post(life.thread, () => void (isCancelled || life.run(fn)));
    };
    const timer: Planned = { kind, dueMs: this.nowMs() + delayMs, post };
    const forget = life.keep(remove);
    this.#timers.add(timer);
    return {
      cancel() {
        isCancelled = true;
        remove();
      },
    };
  }
}
