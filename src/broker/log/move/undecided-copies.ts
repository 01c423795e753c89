/**
 * The copies that an interrupted move has left, and that stay unopened because a missing log directory may have a newer
 * one (recover-interrupted-moves.ts).
 */
import type { LogDirectory } from "../directory/log-directory.js";

export class UndecidedCopies {
  /** The partition directory names in each log directory. */
  readonly #names = new Map<LogDirectory, Set<string>>();

  add(directory: LogDirectory, name: string): void {
    this.#names.set(directory, new Set([...this.namesIn(directory), name]));
  }

  namesIn(directory: LogDirectory): ReadonlySet<string> {
    return this.#names.get(directory) ?? new Set();
  }

  has(name: string): boolean {
    return this.#names.values().some((names) => names.has(name));
  }

  /** Renames the copy to `-stray`, if this directory has one. */
  setAside(directory: LogDirectory, name: string): Promise<void> {
    return directory.retryWhileFull(async () => {
      if (!this.namesIn(directory).has(name)) return;
      await directory.moveAside(name, "stray");
      this.#names.get(directory)?.delete(name);
    });
  }
}
