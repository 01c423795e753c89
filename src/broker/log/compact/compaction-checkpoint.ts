/**
 * The compaction mark: the offset below which compaction may have removed records. It is persisted in the partition
 * directory before a segment is replaced, and before a follower acknowledges batches from a compacted log. It only
 * increases, unless the log is reset.
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { Disk } from "../../../platform/world/disk.js";
import { COMPACTED } from "../files/file-names.js";
import { syncFile } from "../files/small-files.js";

/** The file is overwritten in place. A fixed width leaves no stale digits, and a single-sector write is atomic. */
const DIGITS = 16;

export const encodeMark = (to: number): Buffer => Buffer.from(String(to).padStart(DIGITS, "0"));

export class CompactionCheckpoint {
  #wanted = 0;
  #written = 0;
  #durable = 0;
  readonly #sync: CoalescedTask;

  constructor(
    readonly disk: Disk,
    readonly directory: string,
  ) {
    this.#sync = new CoalescedTask(async () => {
      const written = this.#written;
      await syncFile(disk, this.#path);
      await disk.syncDirectory(directory);
      this.#durable = written;
    });
  }

  /** False between `raise` and `write`. */
  get isWritten(): boolean {
    return this.#written === this.#wanted;
  }

  get isDurable(): boolean {
    return this.#durable === this.#written;
  }

  /** Raises the mark in memory. Call `write` before relying on the new value. */
  raise(to: number): void {
    this.#wanted = to;
  }

  /** Writes a changed mark to the page cache. @throws DiskFault "full", in which case the next call retries */
  write(): void {
    const to = this.#wanted;
    if (to === this.#written) return;
    const file = this.disk.open(this.#path, { create: true });
    try {
      file.writeAt(0, [encodeMark(to)]);
    } finally {
      file.close();
    }
    this.#written = to;
  }

  /** Makes the most recently written mark durable. */
  async sync(): Promise<void> {
    if (!this.isDurable) await this.#sync.run();
  }

  async remove(): Promise<void> {
    this.#wanted = this.#written = this.#durable = 0;
    await this.disk.unlink(this.#path);
  }

  get #path(): string {
    return `${this.directory}/${COMPACTED}`;
  }
}

/**
 * Returns the compaction mark that fetched batches require, or 0 if no records were removed from them. Removed records
 * leave an offset gap, or a batch with fewer records than offsets.
 *
 * Only committed records are compacted, but a restarted leader's high watermark may be lower than when it compacted.
 * The mark therefore also covers every gap, which recovery would otherwise treat as corruption. A batch with missing
 * records does not extend the mark in this way, because a leader appends such batches to skip lost offsets, and they
 * may be truncated.
 *
 * @param end the log end offset before these batches
 * @param highWatermark the leader's high watermark; defaults to the end of the batches
 */
export function markFor(headers: readonly BatchHeader[], end: number, highWatermark?: number): number {
  let next = end;
  let gapEnd = 0;
  let isThinned = false;
  for (const { baseOffset, lastOffset, lastOffsetDelta, recordCount } of headers) {
    if (baseOffset !== next) gapEnd = baseOffset;
    if (recordCount !== lastOffsetDelta + 1) isThinned = true;
    next = lastOffset + 1;
  }
  return gapEnd > 0 || isThinned ? Math.max(gapEnd, highWatermark ?? next) : 0;
}
