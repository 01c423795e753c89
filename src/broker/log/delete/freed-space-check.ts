/**
 * Detects whether deleting segments actually frees disk space. Some file systems report freed space late, and none is
 * freed while a snapshot references the files. No I/O: the caller supplies the time and the capacity, which is the size
 * of the logs plus the free space. A deletion that frees its bytes leaves the capacity unchanged.
 */

/**
 * Some file systems report freed space seconds late. Deleted bytes count as free for this long, to avoid deleting more
 * than necessary.
 */
const SETTLE_MS = 10_000;
/** The fraction of the deleted bytes that must appear as free space. It is low to allow for other writers. */
const RETURNED_SHARE = 1 / 4;
/** The size of a trial deletion as a fraction of the reserve: enough to be measurable despite other writers. */
const TRIAL_SHARE = 1 / 8;

export class FreedSpaceCheck {
  #settling = { capacityBytes: 0, untilMs: -Infinity };
  /** Set until the space from the last deletions appears. `capacityBytes` is the capacity that would confirm it. */
  #awaited: { readonly capacityBytes: number; readonly isDue: boolean } | null = null;
  #misses = 0;

  /**
   * The bytes that may be deleted now. One ineffective deletion may be a coincidence, so a small trial deletion
   * follows. After two, nothing is deleted until free space increases.
   */
  allowedBytes(reserveBytes: number): number {
    if (this.#misses === 0) return Infinity;
    return this.#misses === 1 && this.#awaited?.isDue !== true ? reserveBytes * TRIAL_SHARE : 0;
  }

  /** Resets the state once disk space is ample again, for any reason, so that the next shortage starts afresh. */
  onAmple(): void {
    if (this.#misses > 0) [this.#awaited, this.#misses] = [null, 0];
  }

  get isInVain(): boolean {
    return this.#misses > 1;
  }

  /** The capacity, including freed space that the file system has not reported yet. */
  get capacityBytes(): number {
    return this.#settling.capacityBytes;
  }

  onMeasured(nowMs: number, capacityBytes: number): void {
    if (capacityBytes >= (this.#awaited?.capacityBytes ?? Infinity)) [this.#awaited, this.#misses] = [null, 0];
    if (nowMs < this.#settling.untilMs) return;
    this.#settling = { capacityBytes, untilMs: nowMs + SETTLE_MS };
    if (this.#awaited?.isDue !== true) return;
    this.#awaited = { ...this.#awaited, isDue: false };
    this.#misses++;
  }

  /** @param capacityBytes the capacity measured just before the deletion */
  onDeleted(nowMs: number, { capacityBytes, bytes }: { readonly capacityBytes: number; readonly bytes: number }): void {
    if (this.#awaited?.isDue !== true) this.#settling.untilMs = nowMs + SETTLE_MS;
    this.#awaited = { capacityBytes: capacityBytes - bytes * (1 - RETURNED_SHARE), isDue: true };
  }
}
