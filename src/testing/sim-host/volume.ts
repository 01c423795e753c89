/** One file system of a machine: the folder where it is mounted, its room, and whether its device works. */

export class Volume {
  /** By files, including deleted ones that are still open. */
  usedBytes = 0;
  /** Every call that touches it fails. */
  failed = false;
  /** Asynchronous calls wait. Set by `MachineDisk.stallVolume`. */
  stalled = false;
  /** Added to each fsync on this volume. */
  syncDelayMs = 0;
  #foreignBytes = 0;

  /** @param path absolute; "" for the root */
  constructor(
    readonly path: string,
    public capacityBytes: number,
  ) {}

  get freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.usedBytes - this.#foreignBytes);
  }

  holds(path: string): boolean {
    return path.startsWith(this.path) && (path.length === this.path.length || path[this.path.length] === "/");
  }

  /** Another program takes or returns room until so much is free; with `Infinity` it returns all. What is deleted afterwards is free again. */
  leaveFree(bytes: number): void {
    this.#foreignBytes = Math.max(0, this.capacityBytes - this.usedBytes - bytes);
  }
}
