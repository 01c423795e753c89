/** Requests that wait until a partition moves. They look at most once a tick, and end with their deadline or their client's connection. */
import type { Timer } from "../world/clock.js";
import type { World } from "../world/world.js";

export interface DelayedOperation<Result> {
  /** The result once it is complete, else null. */
  look(): Result | null;
  /** The result after the deadline, or when the client has disconnected. */
  expired(): Result;
  /** The partitions that it waits for. */
  readonly keys: readonly string[];
  readonly timeoutMs: number;
  /** Receives a function that ends the wait early. */
  readonly onCancel?: (cancel: () => void) => void;
  readonly onEnd?: () => void;
}

interface Entry<Result> {
  readonly wait: DelayedOperation<Result>;
  resolve(result: Result): void;
  timer: Timer | null;
  done: boolean;
}

export class Purgatory {
  readonly #byKey = new Map<string, Set<Entry<unknown>>>();
  readonly #woken = new Set<string>();
  #planned = false;
  #count = 0;

  constructor(readonly world: World) {}

  get count(): number {
    return this.#count;
  }

  until<Result>(wait: DelayedOperation<Result>): Promise<Result> {
    return new Promise((resolve) => {
      const entry: Entry<Result> = { wait, resolve, timer: null, done: false };
      for (const key of wait.keys) {
        let set = this.#byKey.get(key);
        if (set === undefined) this.#byKey.set(key, (set = new Set()));
        set.add(entry);
      }
      this.#count++;
      const expire = () => {
        if (this.#leave(entry)) resolve(wait.expired());
      };
      entry.timer = this.world.clock.after(wait.timeoutMs, expire);
      wait.onCancel?.(expire);
    });
  }

  /** The partition has moved: its waiting requests look again at the end of this tick. */
  wake(key: string): void {
    if (!this.#byKey.has(key)) return;
    this.#woken.add(key);
    if (this.#planned) return;
    this.#planned = true;
    this.world.clock.soon(() => this.#look());
  }

  #look(): void {
    this.#planned = false;
    const entries = new Set<Entry<unknown>>();
    for (const key of this.#woken) for (const entry of this.#byKey.get(key) ?? []) entries.add(entry);
    this.#woken.clear();
    for (const entry of entries) {
      const result = entry.done ? null : entry.wait.look();
      if (result !== null && this.#leave(entry)) entry.resolve(result);
    }
  }

  #leave(entry: Entry<unknown>): boolean {
    if (entry.done) return false;
    entry.done = true;
    entry.timer?.cancel();
    this.#count--;
    entry.wait.onEnd?.();
    for (const key of entry.wait.keys) {
      const set = this.#byKey.get(key);
      set?.delete(entry);
      if (set?.size === 0) this.#byKey.delete(key);
    }
    return true;
  }
}
