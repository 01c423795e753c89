/** Measures how long this thread's event loop was stalled, so that the time is not counted as disk latency. */
import { realNowMs } from "../real-timers.js";

export const TICK_MS = 100;
export const STALL_MS = 250;

export class LoopTime {
  /** Time in synchronous file system calls since the last tick. */
  diskMs = 0;
  /** When the next tick is due. Never, on a thread whose stalls are not watched. */
  #dueMs = Infinity;
  #stalledMs = 0;

  constructor(private readonly nowMs: () => number) {}

  inDiskCall<T>(call: () => T): T {
    const beganMs = this.nowMs();
    try {
      return call();
    } finally {
      this.diskMs += this.nowMs() - beganMs;
    }
  }

  tick(nextInMs = TICK_MS): void {
    const nowMs = this.nowMs();
    this.#stalledMs += this.#overdueMs(nowMs);
    this.#dueMs = nowMs + nextInMs;
    this.diskMs = 0;
  }

  /** A clock that stops during stalls, when completed I/O cannot be noticed. Stalls that the disk causes do count. */
  responsiveMs(): number {
    const nowMs = this.nowMs();
    return nowMs - this.#stalledMs - this.#overdueMs(nowMs);
  }

  #overdueMs(nowMs: number): number {
    return Math.max(0, nowMs - this.#dueMs - STALL_MS - this.diskMs);
  }
}

export const loopTime = new LoopTime(() => realNowMs());
