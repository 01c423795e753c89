/**
 * Coalesces concurrent calls, with one run at a time. Calls made during a run share the next run, so every caller's run
 * starts after its call.
 */
export class CoalescedTask<T = void> {
  #running: Promise<T> | null = null;
  #next: Promise<T> | null = null;

  constructor(private readonly work: () => Promise<T>) {}

  /** Resolves after a complete run that began after this call. */
  run(): Promise<T> {
    if (this.#running === null) return this.#begin();
    this.#next ??= this.#running.then(
      () => this.#begin(),
      () => this.#begin(),
    );
    return this.#next;
  }

  #begin(): Promise<T> {
    this.#next = null;
    const run = this.work().finally(() => {
      if (this.#running === run) this.#running = null;
    });
    this.#running = run;
    return run;
  }
}
