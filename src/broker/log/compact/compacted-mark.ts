/**
 * The offset below which compaction may have removed values. A file in the log's folder has it before a segment is replaced, and before batches that a follower copied from a
 * compacted log are acknowledged. It only rises, until the log is emptied.
 */
import { Coalesced } from "../../../platform/base/coalesced.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { Disk } from "../../../platform/world/disk.js";
import { COMPACTED } from "../files/file-names.js";
import { syncFile } from "../files/small-files.js";

/** The file is overwritten in place: fixed width leaves no digits of an earlier value, and one sector is written whole. */
const DIGITS = 16;

export const encodeMark = (to: number): Buffer => Buffer.from(String(to).padStart(DIGITS, "0"));

export class CompactedMark {
  #wanted = 0;
  #written = 0;
  #durable = 0;
  readonly #sync: Coalesced;

  constructor(
    readonly disk: Disk,
    readonly folder: string,
  ) {
    this.#sync = new Coalesced(async () => {
      const written = this.#written;
      await syncFile(disk, this.#path);
      await disk.syncDirectory(folder);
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

  /** `write` has to follow before anything relies on it. */
  raise(to: number): void {
    this.#wanted = to;
  }

  /** To the page cache, if it was raised. @throws DiskFault "full": the next call tries again */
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

  /** All that was written before this call is durable when it resolves. */
  async sync(): Promise<void> {
    if (!this.isDurable) await this.#sync.run();
  }

  async remove(): Promise<void> {
    this.#wanted = this.#written = this.#durable = 0;
    await this.disk.unlink(this.#path);
  }

  get #path(): string {
    return `${this.folder}/${COMPACTED}`;
  }
}

/**
 * The mark that fetched batches need; 0 if they lack no records. Removed records leave a gap, or a batch with fewer records than offsets.
 *
 * Only committed records are compacted, but a leader that has restarted may have an older high watermark than the one it compacted by. So the mark also covers each
 * gap, which recovery would otherwise take for damage. A batch with too few records does not raise it that way: a leader appends such batches for offsets that
 * were given up, and they may be truncated.
 *
 * @param end           of the log before these batches
 * @param highWatermark the leader's; by default the end of the batches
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
