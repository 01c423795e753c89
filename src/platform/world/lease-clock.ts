/**
 * Measures the age of a lease. The monotonic clock stops while a machine is suspended, so every step of the wall clock
 * against it is added to the age. A backward step counts too, because it may conceal a suspend. A step without a
 * suspend only ends a lease early.
 */
import type { World } from "./world.js";

/** The wall clock has whole milliseconds, and the two clocks are not read at the same instant. */
const NOISE_MS = 2;
const STEPS_MAX = 16;

export class LeaseClock {
  /** Wall time minus monotonic time, as of the latest step. */
  #offsetMs: number;
  /** The absolute size of each step, oldest first, with the monotonic time at which it was noticed. */
  readonly #steps: { readonly atMs: number; sizeMs: number }[] = [];

  constructor(private readonly world: Pick<World, "clock" | "expiry">) {
    this.#offsetMs = this.#readOffsetMs();
  }

  /** Call this regularly: until a suspend has been sampled, it also counts against leases that began after it. */
  sample(): void {
    const offsetMs = this.#readOffsetMs();
    const sizeMs = Math.abs(offsetMs - this.#offsetMs);
    if (sizeMs <= NOISE_MS) return;
    this.#offsetMs = offsetMs;
    this.#steps.push({ atMs: this.world.clock.nowMs(), sizeMs });
    const [oldest, next] = this.#steps;
    if (this.#steps.length <= STEPS_MAX || oldest === undefined || next === undefined) return;
    next.sizeMs += oldest.sizeMs;
    this.#steps.shift();
  }

  /** The monotonic time now, plus the time that the machine may have been suspended since `sinceMs`. Read-only. */
  nowMs(sinceMs: number): number {
    let suspendedMs = Math.abs(this.#readOffsetMs() - this.#offsetMs);
    for (const { atMs, sizeMs } of this.#steps) if (atMs >= sinceMs) suspendedMs += sizeMs;
    return this.world.clock.nowMs() + suspendedMs;
  }

  #readOffsetMs(): number {
    const { clock, expiry } = this.world;
    // The test kit moves the date by days, which must not end its brokers' leases.
    return expiry === undefined ? clock.wallMs() - clock.nowMs() : 0;
  }
}
