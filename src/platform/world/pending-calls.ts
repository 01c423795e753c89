/** Implements `Disk.silentMs` for both the real and the simulated Disk. */
export class PendingCalls {
  #owed = 0;
  #sinceMs = 0;

  constructor(readonly nowMs: () => number) {}

  get ms(): number {
    return this.#owed === 0 ? 0 : this.nowMs() - this.#sinceMs;
  }

  asked(): void {
    if (this.#owed++ === 0) this.#sinceMs = this.nowMs();
  }

  answered(): void {
    this.#owed--;
    this.#sinceMs = this.nowMs();
  }
}
