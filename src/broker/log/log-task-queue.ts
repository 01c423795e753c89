/**
 * A serial queue for structural changes to a log: truncation, log start offset changes, retention, compaction swaps and
 * closing. A task may block the queue while it waits for disk space.
 */
import { isExhausted } from "../../platform/world/disk.js";
import { retryWhileExhausted } from "../../platform/world/full-disk.js";
import type { LogState } from "./log-state.js";
import { LogError } from "./types.js";

export class LogTaskQueue {
  #last: Promise<void> = Promise.resolve();
  /** The resolvers of `unlessWaiting` calls whose task has not started. */
  readonly #inLine = new Set<() => void>();
  #isWaiting = false;
  #mayWait = true;

  /** @param giveUp closes the log in the middle of a task, leaving its files as a crash would */
  constructor(
    readonly state: LogState,
    readonly giveUp: () => Promise<void>,
  ) {}

  run(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined); // the caller receives the error through `done`
    return done;
  }

  /** Like `run`, but ignores the "closed" error if the log is abandoned meanwhile. */
  whileOpen(work: () => Promise<void>): Promise<void> {
    return this.run(work).catch((error: unknown) => {
      if (!(error instanceof LogError && error.code === "closed" && this.state.abandoned)) throw error;
    });
  }

  /**
   * Like `run`, but skips the task if the log is closed or waiting for disk space. Periodic loops over all logs use
   * this to avoid blocking, because a later log may be the one that frees space.
   */
  unlessWaiting(work: () => Promise<void>): Promise<void> {
    if (this.#isWaiting) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#inLine.add(resolve);
      const inTurn = async () => (this.#inLine.delete(resolve) && !this.state.closed ? work() : undefined);
      this.whileOpen(inTurn).then(resolve, reject);
    });
  }

  /**
   * Retries an essential step until disk space is available. Call only from a running task.
   * @throws LogError "closed" after `stopWaiting`
   */
  async retryWhileFull<T>(step: () => T | Promise<T>): Promise<T> {
    try {
      return await retryWhileExhausted(this.state.services.world.clock, step, () => this.#waits());
    } catch (cause) {
      if (!isExhausted(cause)) throw cause;
      await this.giveUp();
      throw new LogError("closed", `${this.state.key} was closed while waiting for disk space`, undefined, { cause });
    } finally {
      this.#isWaiting = false;
    }
  }

  stopWaiting(): void {
    this.#mayWait = false;
  }

  #waits(): boolean {
    this.#isWaiting = true;
    for (const passBy of this.#inLine) passBy();
    this.#inLine.clear();
    return this.#mayWait && this.state.services.mayWait();
  }
}
