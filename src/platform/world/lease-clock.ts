/**
 * Measures the age of a lease. The monotonic clock stops while a machine is suspended, and the wall clock can be set
 * back, so whichever has advanced more counts. A forward step of the wall clock only ends a lease early.
 */
import type { World } from "./world.js";

/** The wall clock has whole milliseconds, and the two clocks are not read at the same instant. */
const NOISE_MS = 2;
const SAMPLES_MAX = 16;

export class LeaseClock {
  /** Changes of wall time minus monotonic time, oldest first, with the monotonic time at which each was noticed. */
  readonly #samples: { readonly atMs: number; offsetMs: number }[] = [];

  constructor(private readonly world: Pick<World, "clock" | "expiry">) {
    this.sample();
  }

  /** Call this regularly: until a suspend has been sampled, it also counts against leases that began after it. */
  sample(): void {
    const offsetMs = this.#offsetMs();
    if (Math.abs(offsetMs - (this.#samples.at(-1)?.offsetMs ?? Infinity)) <= NOISE_MS) return;
    this.#samples.push({ atMs: this.world.clock.nowMs(), offsetMs });
    const [oldest, next] = this.#samples;
    if (this.#samples.length <= SAMPLES_MAX || oldest === undefined || next === undefined) return;
    next.offsetMs = Math.min(oldest.offsetMs, next.offsetMs);
    this.#samples.shift();
  }

  /** The monotonic time now, plus the time that the machine may have been suspended since `sinceMs`. No effects. */
  nowMs(sinceMs: number): number {
    const offsetMs = this.#offsetMs();
    let suspendedMs = 0;
    for (const sample of this.#samples)
      suspendedMs = Math.max(sample.atMs < sinceMs ? 0 : suspendedMs, offsetMs - sample.offsetMs);
    return this.world.clock.nowMs() + suspendedMs;
  }

  #offsetMs(): number {
    const { clock, expiry } = this.world;
    // The test kit moves the date by days, which must not end its brokers' leases.
    return expiry === undefined ? clock.wallMs() - clock.nowMs() : 0;
  }
}
