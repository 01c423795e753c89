/**
 * Writes the log's segments: appends to the last one, truncates from the end, and removes files below a snapshot.
 * Created by recovery (log-recovery.ts).
 */
import { assert } from "../../../platform/base/assert.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { FullDiskRetry } from "./quorum-disk-space.js";
import { encodeRecord, encodeSegmentHead, RECORD_HEAD_BYTES, SEGMENT_HEAD_BYTES } from "./store-format.js";
import type { Entry, Index, LogPoint } from "../types.js";

/** The size of one vectored write. The writer yields to the event loop between writes. */
const WRITE_MAX_BYTES = 256 << 10;

export interface SegmentFile {
  readonly first: Index;
  readonly path: string;
  readonly file: DiskFile;
  /** The file position of each entry's record. */
  readonly positions: number[];
  end: number;
}

export class LogFiles {
  readonly #dirty = new Set<SegmentFile>();
  #newNames = false;

  constructor(
    readonly world: World,
    readonly diskSpace: FullDiskRetry,
    readonly directory: string,
    readonly segmentBytes: number,
    readonly segments: SegmentFile[],
    /** The log's last entry, and the chained checksum up to that entry. */
    private last: LogPoint,
    private chain: number,
  ) {}

  get lastIndex(): Index {
    return this.last.index;
  }

  /** Durable only after `sync`. A full file is synced before the next one is created. */
  async append(entries: readonly Entry[]): Promise<void> {
    let parts: Uint8Array[] = [];
    let bytes = 0;
    let segment = this.segments.at(-1) ?? (await this.#roll());
    const flush = async () => {
      if (bytes > 0) await this.diskSpace.retryWhileFull(() => segment.file.writeAt(segment.end - bytes, parts));
      parts = [];
      bytes = 0;
    };
    for (const entry of entries) {
      assert(entry.index === this.last.index + 1, "a log file has no gaps");
      if (segment.end >= this.segmentBytes && segment.positions.length > 0) {
        await flush();
        segment = await this.#roll();
      }
      const record = encodeRecord(entry, this.chain);
      parts.push(...record.parts);
      segment.positions.push(segment.end);
      segment.end += record.bytes;
      bytes += record.bytes;
      this.chain = record.chain;
      this.last = { index: entry.index, term: entry.term };
      this.#dirty.add(segment);
      if (bytes < WRITE_MAX_BYTES) continue;
      await flush();
      await this.world.clock.yield();
    }
    await flush();
  }

  async #roll(): Promise<SegmentFile> {
    await this.sync();
    const first = this.last.index + 1;
    const path = `${this.directory}/${segmentName(first)}`;
    const file = await this.diskSpace.retryWhileFull(() => this.world.disk.open(path, { create: true }));
    const segment: SegmentFile = { first, path, file, positions: [], end: SEGMENT_HEAD_BYTES };
    this.segments.push(segment);
    this.#dirty.add(segment);
    this.#newNames = true;
    await this.diskSpace.retryWhileFull(() => {
      file.truncate(0);
      file.writeAt(0, [encodeSegmentHead({ first, previousTerm: this.last.term, chain: this.chain })]);
    });
    return segment;
  }

  /**
   * Truncates durably, so that old records can never reappear after newly appended ones. `term` is the term of the
   * entry before `from`.
   */
  async truncate(from: Index, term: number): Promise<void> {
    if (from > this.last.index) return;
    let segment = this.segments.at(-1);
    while (segment !== undefined && segment.first > from) {
      await this.#remove(segment); // from the end, so that a crash leaves no gap
      segment = this.segments.at(-1);
    }
    const keep = from - (segment?.first ?? Infinity);
    const at = segment?.positions[keep];
    assert(segment !== undefined && at !== undefined, "a truncation is within the log");
    const head = Buffer.alloc(RECORD_HEAD_BYTES);
    segment.file.readAt(at, head);
    this.chain = head.readUInt32BE(8);
    if (keep === 0 && this.segments.length > 1) await this.#remove(segment);
    else {
      const { file } = segment;
      await this.diskSpace.retryWhileFull(() => file.truncate(at));
      segment.end = at;
      segment.positions.length = keep;
      this.#dirty.add(segment);
    }
    this.last = { index: from - 1, term };
    await this.sync();
  }

  /** Removes everything: a durable snapshot replaces it. */
  async reset(to: LogPoint): Promise<void> {
    for (const segment of [...this.segments].reverse()) await this.#remove(segment);
    this.last = to;
    this.chain = 0;
    this.#dirty.clear();
  }

  /** Removes files whose entries are all at or before `to`. */
  async compact(to: Index): Promise<void> {
    const end = this.segments.findLastIndex((segment) => segment.first <= to + 1);
    for (const segment of this.segments.slice(0, Math.max(0, end))) await this.#remove(segment);
  }

  async #remove(segment: SegmentFile): Promise<void> {
    const at = this.segments.indexOf(segment);
    this.segments.splice(at, 1);
    this.#dirty.delete(segment);
    segment.file.close();
    await this.world.disk.unlink(segment.path);
    await this.world.disk.syncDirectory(this.directory);
  }

  async sync(): Promise<void> {
    const dirty = [...this.#dirty];
    this.#dirty.clear();
    for (const segment of dirty) await segment.file.sync();
    if (!this.#newNames) return;
    this.#newNames = false;
    await this.world.disk.syncDirectory(this.directory);
  }

  close(): void {
    for (const segment of this.segments) segment.file.close();
  }
}

export function segmentName(first: Index): string {
  return `${String(first).padStart(20, "0")}.log`;
}
