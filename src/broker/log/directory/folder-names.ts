/** On a disk that ignores letter case, the topics `Orders` and `orders` share a folder: the second log must not take the first one's folder for a stray of its own. */
import type { Disk } from "../../../platform/world/disk.js";
import { FolderTaken } from "../types.js";

export class FolderNames {
  /** Folders of logs that are being opened. */
  readonly #opening = new Set<string>();

  constructor(readonly disk: Pick<Disk, "ignoresCase">) {}

  /**
   * Opens a log in its folder.
   * @param held the folders of other logs
   * @throws FolderTaken while one of them is the same
   */
  async use<T>(name: string, held: Iterable<string>, open: () => Promise<T>): Promise<T> {
    const other = this.disk.ignoresCase === true ? this.#sameAs(name, held) : undefined;
    if (other !== undefined)
      throw new FolderTaken(
        `this disk ignores letter case, and ${other} has the folder of ${name}: delete one of the two topics`,
      );
    this.#opening.add(name);
    try {
      return await open();
    } finally {
      this.#opening.delete(name);
    }
  }

  #sameAs(name: string, held: Iterable<string>): string | undefined {
    const folded = name.toLowerCase();
    return [...held, ...this.#opening].find((other) => other !== name && other.toLowerCase() === folded);
  }
}
