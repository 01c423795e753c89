/**
 * Schedules TLS handshakes. Each takes up to some milliseconds of this thread, and a peer that goes silent holds
 * memory. Neither bursts of handshakes nor unfinished handshakes may affect established connections.
 */
import { nextTick, realNowMs, setImmediate, setTimeout } from "../real-timers.js";

/**
 * Tracks peers from which data is awaited. At the limit the oldest is dropped, because real clients respond quickly.
 */
export class PendingPeers {
  readonly #all = new Set<() => void>();
  readonly #byHost = new Map<string, Set<() => void>>();

  constructor(
    readonly allMax: number,
    readonly perHostMax: number,
  ) {}

  get count(): number {
    return this.#all.size;
  }

  /**
   * @param drop disconnects the peer
   * @returns a function to call once, when the peer has sent its data or was dropped
   */
  wait(host: string, drop: () => void): () => void {
    const its = this.#byHost.get(host) ?? new Set();
    this.#byHost.set(host, its);
    const entry = () => drop(); // wrapped, because the same function may be registered twice
    its.add(entry);
    this.#all.add(entry);
    const [oldest] = its.size > this.perHostMax ? its : this.#all.size > this.allMax ? this.#all : [];
    oldest?.();
    return () => {
      this.#all.delete(entry);
      its.delete(entry);
      if (its.size === 0 && this.#byHost.get(host) === its) this.#byHost.delete(host);
    };
  }
}

/** The maximum pause after a handshake. A longer handshake was slowed by other processes. */
const REST_MAX_MS = 5;
/**
 * The minimum time between handshakes. A new connection also causes unmeasured work and garbage, which matters at a
 * thousand connections per second.
 */
const APART_MS = 2;

/** How much time spent on other work counts toward the pauses of later handshakes. This limits a burst. */
const CREDIT_MAX_MS = 20;

/**
 * One handshake at a time, round-robin by host. Each is followed by a pause of the same length, so that other work gets
 * at least half of the thread. A long event loop turn counts as several pauses: otherwise a busy node would perform
 * only one handshake per turn.
 */
export class HandshakeQueue {
  readonly #waiting = new Map<string, Set<() => void>>();
  #count = 0;
  #planned = false;
  #nextMs = 0;

  constructor(
    readonly allMax: number,
    readonly perHostMax: number,
  ) {}

  /** @returns a function that leaves the queue, or which limit is reached */
  queue(host: string, begin: () => void): (() => void) | "all" | "host" {
    if (this.#count >= this.allMax) return "all";
    const its = this.#waiting.get(host) ?? new Set();
    if (its.size >= this.perHostMax) return "host";
    this.#waiting.set(host, its);
    its.add(begin);
    this.#count++;
    this.#plan();
    return () => {
      if (!its.delete(begin)) return;
      this.#count--;
      if (its.size === 0 && this.#waiting.get(host) === its) this.#waiting.delete(host);
    };
  }

  #plan(): void {
    if (this.#planned || this.#count === 0) return;
    this.#planned = true;
    const next = () => {
      this.#planned = false;
      this.#next();
    };
    const restMs = this.#nextMs - realNowMs();
    if (restMs <= 0) setImmediate(next);
    else setTimeout(next, restMs);
  }

  /** @param burstMs when the first handshake of this turn began */
  #next(burstMs = realNowMs()): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const [host, its] = first;
    const [begin] = its;
    this.#waiting.delete(host);
    if (begin === undefined) return this.#plan();
    its.delete(begin);
    this.#count--;
    if (its.size > 0) this.#waiting.set(host, its); // moves the host to the back of the queue
    const startMs = realNowMs();
    this.#planned = true;
    begin();
    // Node reads the received bytes in the next tick, which is when the work happens.
    nextTick(() => {
      this.#planned = false;
      const nowMs = realNowMs();
      const tookMs = nowMs - startMs;
      const costMs = Math.max(APART_MS, tookMs + Math.min(REST_MAX_MS, tookMs));
      this.#nextMs = Math.max(this.#nextMs, startMs - CREDIT_MAX_MS) + costMs;
      if (this.#nextMs <= burstMs) this.#next(burstMs);
      else this.#plan();
    });
  }
}
