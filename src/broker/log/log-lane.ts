/** What changes the shape of a log (truncation, log start, retention, compaction's swap, close) runs one at a time, and may have to wait for room on the disk. */
import { isExhausted } from "../../platform/world/disk.js";
import { untilRoom } from "../../platform/world/full-disk.js";
import type { LogState } from "./log-state.js";
import { LogError } from "./types.js";

export class LogLane {
  #last: Promise<void> = Promise.resolve();
  /** Ends the calls of `unlessWaiting` whose turn has not come. */
  readonly #inLine = new Set<() => void>();
  #isWaiting = false;
  #mayWait = true;

  /** @param giveUp closes the log as a crash would, in the middle of a change */
  constructor(
    readonly state: LogState,
    readonly giveUp: () => Promise<void>,
  ) {}

  run(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined); // the caller has the failure
    return done;
  }

  /** For work that is pointless once the log is moved away or given up. */
  whileOpen(work: () => Promise<void>): Promise<void> {
    return this.run(work).catch((error: unknown) => {
      if (!(error instanceof LogError && error.code === "closed" && this.state.abandoned)) throw error;
    });
  }

  /** For work that goes from log to log, and is repeated: it passes by a log that is closed or waits for room, since the next may be the one that makes room. */
  unlessWaiting(work: () => Promise<void>): Promise<void> {
    if (this.#isWaiting) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#inLine.add(resolve);
      const inTurn = async () => (this.#inLine.delete(resolve) && !this.state.closed ? work() : undefined);
      this.whileOpen(inTurn).then(resolve, reject);
    });
  }

  /** Within a turn: repeats a step that the change cannot do without until it finds room. @throws LogError "closed" after `stopWaiting` */
  async patiently<T>(step: () => T | Promise<T>): Promise<T> {
    try {
      return await untilRoom(this.state.services.world.clock, step, () => this.#waits());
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
