/** Synchronous time by kind of work, to name the cause of a stalled event loop. Names come from a fixed set. */
export class WorkTimes {
  readonly #spentMs = new Map<string, number>();

  record(name: string, ms: number): void {
    this.#spentMs.set(name, (this.#spentMs.get(name) ?? 0) + ms);
  }

  /** The work that has taken the most time since the last call. */
  takeLongest(): { readonly name: string; readonly ms: number } | null {
    let longest = null;
    for (const [name, ms] of this.#spentMs) if (ms > (longest?.ms ?? 0)) longest = { name, ms };
    if (this.#spentMs.size > 0) this.#spentMs.clear();
    return longest;
  }
}
