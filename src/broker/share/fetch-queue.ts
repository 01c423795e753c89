/**
 * The fetches that wait at one share partition, by their wake-up calls. Only the first may acquire: so members take turns, and do not read the same records. A fetch for
 * which there are too few bytes passes its turn, and has another once the partition has changed.
 */
type Wake = () => void;

export class FetchQueue {
  /** Oldest first. */
  readonly #waiting = new Set<Wake>();
  readonly #passed = new Set<Wake>();

  get isEmpty(): boolean {
    return this.#waiting.size + this.#passed.size === 0;
  }

  get first(): Wake | undefined {
    return this.#waiting.values().next().value;
  }

  get all(): readonly Wake[] {
    return [...this.#waiting, ...this.#passed];
  }

  add(wake: Wake): void {
    this.#waiting.add(wake);
  }

  delete(wake: Wake): void {
    this.#waiting.delete(wake);
    this.#passed.delete(wake);
  }

  /** What all have passed over is for any of them: its time may be over, or its other partitions may make up the bytes. */
  hasTurn(wake: Wake): boolean {
    return this.#waiting.size === 0 ? this.#passed.has(wake) : this.first === wake;
  }

  pass(wake: Wake): void {
    if (this.#waiting.delete(wake)) this.#passed.add(wake);
  }

  requeuePassed(): void {
    if (this.#passed.size === 0) return;
    for (const wake of this.#passed) this.#waiting.add(wake);
    this.#passed.clear();
  }
}
