/** One file system of a machine: its mount point, its capacity, and the health of its device. */

export class Volume {
  /** The space used by files, including deleted files that are still open. */
  usedBytes = 0;
  /** If set, every call on this volume fails. */
  failed = false;
  /** Asynchronous calls wait. Set by `MachineDisk.stallVolume`. */
  stalled = false;
  /** Extra latency for each fsync on this volume. */
  syncDelayMs = 0;
  #foreignBytes = 0;

  /** @param path the absolute mount point, or "" for the root volume */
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

  /**
   * Simulates another program that fills the volume until `bytes` are free. `Infinity` releases all of that program's
   * space. Deleting files afterwards still frees space.
   */
  leaveFree(bytes: number): void {
    this.#foreignBytes = Math.max(0, this.capacityBytes - this.usedBytes - bytes);
  }
}
