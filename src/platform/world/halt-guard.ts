/**
 * Tracks whether a real or simulated World is still running. Every part checks this before it acts, and runs its
 * callbacks through it, so that after `halt` nothing reaches disk, network or timers, and pending promises never
 * settle.
 */

export interface Halt {
  readonly reason: string;
  /** A fault or a broken invariant; undefined for a clean stop. */
  readonly cause: unknown;
}

/** Thrown by synchronous calls of a halted World. */
export class Halted extends Error {
  override readonly name = "Halted";
}

export class Lifetime {
  #halted = false;
  readonly #closers = new Set<() => void>();

  constructor(private readonly onHalt: (halt: Halt) => void) {}

  get halted(): boolean {
    return this.#halted;
  }

  /** Called before each synchronous call without side effects. @throws Halted */
  alive(): void {
    if (this.#halted) throw new Halted("this node has halted");
  }

  /** Called before each synchronous call with side effects. @throws Halted */
  check(): void {
    if (this.#halted) this.alive();
  }

  /** Registers a resource to close at halt. @returns a function that unregisters it */
  keep(close: () => void): () => void {
    this.#closers.add(close);
    return () => this.#closers.delete(close);
  }

  /** Runs a callback only while the World runs. An exception halts this World, not others of the process. */
  run(fn: () => void): void {
    if (this.#halted) return;
    try {
      fn();
    } catch (error) {
      if (!(this.#halted && error instanceof Halted)) this.halt("a callback failed", error);
    }
  }

  halt(reason: string, cause?: unknown): void {
    if (this.#halted) return;
    this.#halted = true;
    const closers = [...this.#closers];
    this.#closers.clear();
    for (const close of closers) {
      try {
        close();
      } catch (error) {
        this.onCloseFailed(error); // the others are closed, too
      }
    }
    this.onHalt({ reason, cause });
  }

  /** Ignored on a real host, where the process exits anyway. */
  protected onCloseFailed(_error: unknown): void {}
}

export function never<T>(): Promise<T> {
  return new Promise<T>(() => undefined);
}
