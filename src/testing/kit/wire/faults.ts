/** The faults that a test has asked for: how long each lasts, how often it has struck, and why not. */
import type { Clock, Timer } from "../../../platform/world/clock.js";
import { durationMs } from "../duration.js";
import type { ActiveFault, Duration } from "../types.js";
import { checkWhole, type Rule } from "./rule.js";
import { type Facts, judge, type Miss, REASONS, type Verdict } from "./verdict.js";

/** Values that a hint lists. */
const SEEN_MAX = 5;

interface Waiter {
  readonly times: number;
  resolve(): void;
  reject(error: Error): void;
}

export class LiveFault {
  /** `over`: it strikes no more. `cleared`: what it has delayed or dropped waits no more either. */
  state: "active" | "over" | "cleared" = "active";
  /** Requests that it has taken, and those of them that the broker is done with. */
  #taken = 0;
  #struck = 0;
  #waiters: Waiter[] = [];
  #timer: Timer | null = null;
  #missed = 0;
  /** Of the requests that came closest. */
  #closest: { readonly reason: Miss["reason"]; readonly seen: Set<string | number> } | null = null;

  constructor(
    readonly rule: Rule,
    /** Rises with each fault. */
    readonly number: number,
    private readonly clock: Clock,
    private readonly onEnd: () => void,
  ) {}

  /** What the user gets. */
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

  /** Each call is followed by one of `land`. */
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

  /** Null if it has struck. */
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
    promise.then(end, end); // also since a test that has failed for another reason no longer awaits it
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
  /** Since the last `clear`. */
  #all: LiveFault[] = [];
  #count = 0;

  /** @param onEnd called when a fault has ended by time or was cleared */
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

  /** Lets those active faults strike that are `eligible`; null if none does. The caller has to `land` each. */
  strike(facts: Facts, eligible: (fault: LiveFault) => boolean): Verdict<LiveFault> | null {
    if (this.#all.length === 0) return null;
    const verdict = judge(this.active.filter(eligible), facts);
    for (const [fault, miss] of verdict.misses) fault.miss(miss);
    for (const fault of verdict.struck) fault.take();
    return verdict.struck.length === 0 ? null : verdict;
  }

  /** @returns a complaint about each that never struck */
  clear(): readonly string[] {
    const all = this.#all;
    this.#all = [];
    for (const fault of all) fault.end("cleared");
    return all.flatMap(({ complaint }) => complaint ?? []);
  }
}
