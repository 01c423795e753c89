/**
 * The lifetime of a simulated World. It counts the World's calls, so that a crash can be injected at the Nth call:
 * before a synchronous call, or when an asynchronous call starts or completes.
 */
import { type Halt, Lifetime, never } from "../../platform/world/halt-guard.js";
import { PendingCalls } from "../../platform/world/disk.js";
import type { Observer } from "./io-observer.js";
import type { SimEvent, Thread } from "./scheduler.js";

export class SimLifetime extends Lifetime {
  /** Counts synchronous calls with side effects, and the starts and completions of asynchronous calls. */
  calls = 0;
  /** Pending asynchronous calls. */
  pending = 0;
  /** Disk calls of this World that are pending. */
  readonly disk = new PendingCalls(() => this.thread.nowMs);
  #crashAt = Infinity;
  #crash: () => void = () => undefined;
  readonly #closeFaults: unknown[] = [];

  constructor(
    readonly thread: Thread,
    onHalt: (halt: Halt) => void,
  ) {
    super(onHalt);
  }

  /** The observer of disk and network I/O, or null if unused. */
  get observer(): Observer | null {
    return this.thread.scheduler.observer;
  }

  /** Runs `crash` at the `count`th call from now. `crash` must halt this World. */
  crashAfter(count: number, crash: () => void): void {
    this.#crashAt = this.calls + count;
    this.#crash = crash;
  }

  /** Counts a call, and triggers an injected crash if it is due. @throws Halted */
  override check(): void {
    this.alive();
    this.#count();
    this.alive();
  }

  /** Whether the injected crash is due at this call, which may then do part of its work before it calls `strike`. */
  dueAtThisCall(): boolean {
    return this.calls + 1 >= this.#crashAt;
  }

  strike(): void {
    this.#crashAt = Infinity;
    this.#crash();
  }

  /** Starts an asynchronous call. It settles only while the World runs. */
  awaited<T>(begin: (resolve: (value: T) => void, reject: (error: unknown) => void) => void): Promise<T> {
    if (!this.halted) this.#count();
    if (this.halted) return never();
    return new Promise<T>((resolve, reject) => {
      this.pending++;
      const settle =
        <V>(pass: (value: V) => void) =>
        (value: V) => {
          if (this.halted) return;
          this.pending--;
          this.#count();
          if (!this.halted) pass(value);
        };
      begin(settle(resolve), settle(reject));
    });
  }

  /** Schedules a callback on this World's thread. */
  after(ms: number, fn: () => void): SimEvent {
    return this.thread.scheduler.at(this.thread.nowMs + ms, this.thread, () => this.run(fn));
  }

  override halt(reason: string, cause?: unknown): void {
    if (this.halted) return;
    this.pending = 0;
    this.thread.end();
    super.halt(reason, cause);
    if (this.#closeFaults.length > 0) throw this.#closeFaults[0];
  }

  /** A failure to close a resource is a bug in the simulation, and ends the run. */
  protected override onCloseFailed(error: unknown): void {
    this.#closeFaults.push(error);
  }

  #count(): void {
    if (++this.calls >= this.#crashAt) this.strike();
  }
}
