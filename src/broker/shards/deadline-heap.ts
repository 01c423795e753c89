/**
 * A heap of deadlines with a single timer. Deadlines cannot be cancelled, so each callback checks whether it is
 * obsolete.
 */
import { MinHeap } from "../../platform/base/min-heap.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";

/** Obsolete deadlines are removed whenever the heap has doubled, from this size on. */
const PURGE_MIN = 64;
const CALLBACK_STEPS = 50;

interface Entry {
  readonly atMs: number;
  readonly order: number;
  readonly callback: () => void;
  readonly isNeeded: (() => boolean) | undefined;
}

export class DeadlineHeap {
  readonly #heap = new MinHeap<Entry>((a, b) => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order));
  #order = 0;
  #purgeAt = PURGE_MIN;
  #isPaused = false;
  #timer: { readonly atMs: number; readonly timer: Timer } | null = null;
  #closed = false;

  /** @param world if given, deadlines that are due together run in slices */
  constructor(
    readonly clock: Pick<Clock, "nowMs" | "after">,
    private readonly world?: Pick<World, "slices" | "own">,
  ) {}

  get count(): number {
    return this.#heap.size;
  }

  /** @param isNeeded returns false once the deadline is obsolete, so that it need not be kept until it is due */
  at(atMs: number, ring: () => void, isNeeded?: () => boolean): void {
    if (this.#closed || atMs === Infinity) return;
    if (isNeeded !== undefined && this.#heap.size >= this.#purgeAt) this.#purge();
    this.#heap.push({ atMs, order: this.#order++, callback: ring, isNeeded });
    this.#arm();
  }

  close(): void {
    this.#closed = true;
    this.#timer?.timer.cancel();
    this.#timer = null;
  }

  #purge(): void {
    const needed: Entry[] = [];
    for (let entry = this.#heap.pop(); entry !== undefined; entry = this.#heap.pop())
      if (entry.isNeeded?.() !== false) needed.push(entry);
    for (const entry of needed) this.#heap.push(entry);
    this.#purgeAt = Math.max(PURGE_MIN, 2 * needed.length);
  }

  #arm(): void {
    const next = this.#heap.peek();
    if (next === undefined || this.#closed || this.#isPaused) return;
    if (this.#timer !== null) {
      if (this.#timer.atMs <= next.atMs) return;
      this.#timer.timer.cancel();
    }
    const timer = this.clock.after(Math.max(0, next.atMs - this.clock.nowMs()), () => {
      this.#timer = null;
      this.#fire();
    });
    this.#timer = { atMs: next.atMs, timer };
  }

  #fire(): void {
    this.#isPaused = true; // callbacks add deadlines: the timer is armed once they have all run
    const slice = this.world?.slices.task("coordinator timeouts");
    const nowMs = this.clock.nowMs();
    for (
      let next = this.#heap.peek();
      next !== undefined && next.atMs <= nowMs && !this.#closed;
      next = this.#heap.peek()
    ) {
      this.#heap.pop();
      next.callback();
      if ((this.#heap.peek()?.atMs ?? Infinity) <= nowMs && slice?.isOver(CALLBACK_STEPS) === true)
        return this.world?.own(
          slice.next().then(() => this.#fire()),
          "coordinator timeouts",
        );
    }
    this.#isPaused = false;
    this.#arm();
  }
}
