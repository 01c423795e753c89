/**
 * Whether deleting segments frees room. It does so late on file systems that count in the background, and never while a snapshot keeps the files.
 * Pure: it is told the time, and the capacity, which is the bytes of the logs and the free room together. A deletion that frees its bytes leaves that as it was.
 */

/** Some file systems report the room of a removed file seconds later. For so long it counts as free, or more would be deleted for it. */
const SETTLE_MS = 10_000;
/** Of the deleted bytes, so much has to come back. Others write to the disk meanwhile. */
const RETURNED_SHARE = 1 / 4;
/** Of the reserve: enough to stand out against what others write. */
const TRIAL_SHARE = 1 / 8;

export class FreedRoom {
  #settling = { capacityBytes: 0, untilMs: -Infinity };
  /** Deletions whose room has not shown yet, and the capacity that would show it. */
  #awaited: { readonly capacityBytes: number; readonly isDue: boolean } | null = null;
  #misses = 0;

  /** How much may be deleted now. One miss may be chance, so a little more is tried after it. After two, nothing is until room appears. */
  allowedBytes(reserveBytes: number): number {
    if (this.#misses === 0) return Infinity;
    return this.#misses === 1 && this.#awaited?.isDue !== true ? reserveBytes * TRIAL_SHARE : 0;
  }

  /** The disk has ample room again, however that came about: the next shortage is judged anew. */
  onAmple(): void {
    if (this.#misses > 0) [this.#awaited, this.#misses] = [null, 0];
  }

  get isInVain(): boolean {
    return this.#misses > 1;
  }

  /** With the room that is still expected. */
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

  /** @param capacityBytes as measured just before */
  onDeleted(nowMs: number, { capacityBytes, bytes }: { readonly capacityBytes: number; readonly bytes: number }): void {
    if (this.#awaited?.isDue !== true) this.#settling.untilMs = nowMs + SETTLE_MS;
    this.#awaited = { capacityBytes: capacityBytes - bytes * (1 - RETURNED_SHARE), isDue: true };
  }
}
