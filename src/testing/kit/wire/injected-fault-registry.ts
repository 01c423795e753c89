/** Tracks injected faults: their lifetimes, their trigger counts, and why a fault never triggered. */
import type { Clock, Timer } from "../../../platform/world/clock.js";
import { durationMs } from "../duration.js";
import type { ActiveFault, Duration } from "../types.js";
import { checkWhole, type Rule } from "./validate-fault-rule.js";
import { type Facts, matchFaults, type Miss, REASONS, type FaultMatch } from "./fault-matching.js";

/** The maximum number of non-matching values listed in a diagnostic hint. */
const SEEN_MAX = 5;

interface Waiter {
  readonly times: number;
  resolve(): void;
  reject(error: Error): void;
}

export class LiveFault {
  /**
   * An `over` fault no longer triggers. Clearing a fault also ends the waits caused by its delayed or dropped
   * responses.
   */
  state: "active" | "over" | "cleared" = "active";
  /** `#taken` counts matched requests, and `#struck` counts those that the broker has finished processing. */
  #taken = 0;
  #struck = 0;
  #waiters: Waiter[] = [];
  #timer: Timer | null = null;
  #missed = 0;
  /** The mismatch reason and values of the requests that came closest to matching. */
  #closest: { readonly reason: Miss["reason"]; readonly seen: Set<string | number> } | null = null;

  constructor(
    readonly rule: Rule,
    /** The fault's sequence number, in order of creation. */
    readonly number: number,
    private readonly clock: Clock,
    private readonly onEnd: () => void,
  ) {}

  /** Returns the public handle for this fault. */
  handle(): ActiveFault {
    const struck = () => this.#struck;
    return {
      get struck() {
        return struck();
      },
      whenStruck: (times = 1, within = "30s") => this.#whenStruck(times, within),
      clear: () => this.end("cleared"),
    };
  }

  /** Counts a matched request. Each call must be followed by one call of `land`. */
  take(): void {
    const { times, forMs } = this.rule;
    if (++this.#taken >= times) this.#stop("over");
    else if (this.#taken === 1 && forMs !== null) this.#timer = this.clock.after(forMs, () => this.end("over"));
  }

  land(): void {
    this.#struck++;
    this.#settle();
  }

  miss({ reason, seen }: Miss): void {
    this.#missed++;
    if (this.#closest === null || REASONS.indexOf(reason) > REASONS.indexOf(this.#closest.reason))
      this.#closest = { reason, seen: new Set() };
    if (this.#closest.reason !== reason) return;
    for (const value of seen) if (this.#closest.seen.size < SEEN_MAX) this.#closest.seen.add(value);
  }

  end(state: "over" | "cleared"): void {
    if (this.state === "cleared") return;
    this.#stop(state);
    this.onEnd();
  }

  /** Explains why the fault never triggered, or is null if it did. */
  get complaint(): string | null {
    return this.#taken > 0 ? null : `${this.rule.text}: ${this.#hint()}`;
  }

  #stop(state: "over" | "cleared"): void {
    this.state = state;
    this.#timer?.cancel();
    this.#settle();
  }

  #whenStruck(times: number, within: Duration): Promise<void> {
    let timer: Timer | undefined;
    const promise = new Promise<void>((resolve, reject) => {
      checkWhole(times, "the argument of whenStruck", 1, this.rule.times);
      const ms = durationMs(within, "whenStruck");
      this.#waiters.push({ times, resolve, reject });
      this.#settle();
      if (this.#waiters.length === 0) return;
      timer = this.clock.after(ms, () => {
        const hint = this.#taken === 0 ? `: ${this.#hint()}` : "";
        reject(new Error(`${this.rule.text} has triggered ${this.#struck} of ${times} times in ${ms} ms${hint}`));
      });
    });
    const end = () => timer?.cancel();
    promise.then(end, end); // also avoids an unhandled rejection if the test fails before awaiting it
    return promise;
  }

  #settle(): void {
    this.#waiters = this.#waiters.filter((waiter) => {
      if (waiter.times <= this.#struck) waiter.resolve();
      else if (this.state === "active" || waiter.times <= this.#taken) return true;
      else {
        const hint = this.#taken === 0 ? `: ${this.#hint()}` : "";
        waiter.reject(
          new Error(`${this.rule.text} ended after triggering ${this.#taken} of ${waiter.times} times${hint}`),
        );
      }
      return false;
    });
  }

  #hint(): string {
    const { api, effect } = this.rule;
    const kind = effect.is === "rebalance" ? "group request" : `${api ?? ""} request`.trim();
    if (this.#closest === null) return `no ${kind} arrived`;
    const came = `${this.#missed} ${kind}${this.#missed === 1 ? "" : "s"} arrived`;
    const { reason, seen } = this.#closest;
    if (reason === "taken") return `${came}, but earlier faults intercepted every matching request`;
    if (reason === "acks") return `${came}, but requests with acks=0 have no response`;
    if (reason === "empty") return `${came}, none with a topic or partition to carry the error`;
    const wanted = reason === "version" ? this.rule.versions?.join(", ") : this.rule[reason];
    return `${came}, none for ${reason} ${wanted}${seen.size === 0 ? "" : ` (only for ${[...seen].join(", ")})`}`;
  }
}

export class Faults {
  /** The faults added since the last `clear`. */
  #all: LiveFault[] = [];
  #count = 0;

  /** @param onEnd called when a fault expires or is cleared */
  constructor(
    private readonly clock: Clock,
    private readonly onEnd: () => void,
  ) {}

  get active(): readonly LiveFault[] {
    return this.#all.filter(({ state }) => state === "active");
  }

  /** The number of the latest fault. */
  get latest(): number {
    return this.#count;
  }

  add(rule: Rule): ActiveFault {
    const fault = new LiveFault(rule, ++this.#count, this.clock, this.onEnd);
    this.#all.push(fault);
    return fault.handle();
  }

  /**
   * Triggers the eligible active faults that match a request, or returns null if none match. The caller must call
   * `land` on each triggered fault.
   */
  strike(facts: Facts, eligible: (fault: LiveFault) => boolean): FaultMatch<LiveFault> | null {
    if (this.#all.length === 0) return null;
    const match = matchFaults(this.active.filter(eligible), facts);
    for (const [fault, miss] of match.misses) fault.miss(miss);
    for (const fault of match.struck) fault.take();
    return match.struck.length === 0 ? null : match;
  }

  /** Removes all faults, and returns an explanation for each fault that never triggered. */
  clear(): readonly string[] {
    const all = this.#all;
    this.#all = [];
    for (const fault of all) fault.end("cleared");
    return all.flatMap(({ complaint }) => complaint ?? []);
  }
}
