/**
 * The source or target log directory of a move. I/O in an offline directory may never complete, so a move awaits it
 * through `wait`.
 */
import { DiskFault } from "../../../platform/world/disk.js";
import type { LogDirectory } from "../directory/log-directory.js";

/** An error that aborts only the move. Its message is shown to the administrator. */
export class MoveEnded extends Error {
  override readonly name = "MoveEnded";
}

export class MoveDirectory {
  readonly #waiting = new Set<(error: MoveEnded) => void>();
  #isOffline = false;

  constructor(readonly directory: LogDirectory) {}

  get services(): LogDirectory["services"] {
    return this.directory.services;
  }

  get isOnline(): boolean {
    return !this.#isOffline;
  }

  path(name: string): string {
    return `${this.directory.path}/${name}`;
  }

  /** @throws MoveEnded */
  check(): void {
    if (!this.isOnline) throw this.#ended();
  }

  /** Settles as `work` does, or rejects with MoveEnded when the directory goes offline. */
  wait<T>(work: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.isOnline) this.#waiting.add(reject);
      else reject(this.#ended());
      const failed = (error: Error) => {
        if (error instanceof DiskFault && error.code === "failed") this.fail(error);
        reject(error);
      };
      void work.then(resolve, failed).finally(() => this.#waiting.delete(reject));
    });
  }

  /** Takes the directory offline. */
  fail(cause: unknown): void {
    if (this.isOnline)
      this.services.world.halt(`log directory ${this.directory.path} failed during a replica move`, cause);
  }

  onOffline(): void {
    this.#isOffline = true;
    for (const reject of this.#waiting) reject(this.#ended());
    this.#waiting.clear();
  }

  #ended(): MoveEnded {
    return new MoveEnded(`the disk of ${this.directory.path} has failed`);
  }
}
