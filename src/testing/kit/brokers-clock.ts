/** The clock that a test moves: the date of all nodes, and the timers by which things expire (world/expiry.ts). */
import type { Life } from "../sim-host/life.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Expiry } from "../../platform/world/expiry.js";
import type { OtherTimers, Runner } from "./runner.js";

/** Clients in other processes stamp records by the same clock, a moment earlier or later. */
const STAMP_SLACK_MS = 1_000;

interface Planned {
  readonly kind: "session" | "check";
  dueMs: number;
  readonly post: () => void;
}

export class BrokersClock implements OtherTimers {
  /** How far the date has been moved. A restore sets it back. */
  aheadMs = 0;
  #skippedMs = 0;
  readonly #beganMs: number;
  /** A few for each node, in the order of their creation. */
  readonly #timers = new Set<Planned>();

  constructor(
    private readonly runner: Runner,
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

  /** The date stays, and no check comes earlier. */
  skipForSessions(ms: number): void {
    for (const timer of this.#timers) if (timer.kind === "check") timer.dueMs += ms;
    this.#skippedMs += ms;
    this.postDue();
  }

  /** Every node looks for what has expired now, whatever its intervals are. */
  checkNow(): void {
    for (const timer of [...this.#timers]) if (timer.kind === "check") timer.post();
  }

  /** For one World. */
  expiry(life: Life): Expiry {
    const check = (delayMs: number, fn: () => void) => this.#after(life, "check", delayMs, fn);
    return {
      sessions: { nowMs: this.nowMs, after: (delayMs, fn) => this.#after(life, "session", delayMs, fn) },
      checks: { after: check, sleep: (delayMs) => life.awaited((resolve) => void check(delayMs, resolve)) },
      recordTimeMs: (timestampMs, appendedMs) => this.#recordTimeMs(timestampMs, appendedMs),
    };
  }

  /** Clients do not know that the date has moved: after a week, what they write would be a week old at once. */
  #recordTimeMs(timestampMs: number, appendedMs: number): number {
    if ((this.aheadMs === 0 && !this.isManual) || timestampMs < this.#beganMs - STAMP_SLACK_MS) return timestampMs;
    if (timestampMs <= this.runner.real.wallMs() + STAMP_SLACK_MS) return appendedMs;
    // A stamp by the brokers' clock, as of a transaction's marker, stays the largest of its segment whatever clients write behind it.
    return Math.max(timestampMs, appendedMs);
  }

  #after(life: Life, kind: Planned["kind"], delayMs: number, fn: () => void): Timer {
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
