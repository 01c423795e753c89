/**
 * The state that the parts of a log share: segments, offsets, epochs and producers. Between any two events
 * start <= durableEnd <= writtenEnd <= end (start may run ahead of durableEnd and writtenEnd after DeleteRecords).
 */
import { assert } from "../../platform/base/assert.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import { DiskFault } from "../../platform/world/disk.js";
import type { CompactedMark } from "./compact/compacted-mark.js";
import type { PooledFile } from "./files/file-pool.js";
import type { DamagedRange } from "./recover/damaged-range.js";
import { LeaderEpochCache } from "./leader-epoch-cache.js";
import { LogError, type LogSettings, type RecoveryReport } from "./types.js";
import { Producers } from "./producers/producer-state.js";
import { Tail } from "./read/tail.js";
import { segmentLimitBytes } from "./compact/compaction-room.js";
import type { DirectoryServices } from "./directory/directory-services.js";
import { Segment } from "./segment.js";
import { RecentWrites } from "./read/recent-writes.js";
import { StaleSearch, type Search } from "./read/search.js";
import { Bookmarks } from "./read/bookmarks.js";

/** What recovery has found in a log's folder. */
export interface RecoveredLog {
  readonly segments: Segment[];
  readonly start: number;
  readonly end: number;
  /** From here on each batch was verified. */
  readonly checkedFrom: number;
  readonly damaged: readonly DamagedRange[];
  /** Compaction may have removed values below it. */
  readonly compactedTo: number;
  readonly epochs: LeaderEpochCache;
  readonly epochsChanged: boolean;
  readonly producers: Producers;
  /** Offsets of the producer snapshots. */
  readonly snapshots: number[];
  readonly lostMarker: boolean;
  readonly report: RecoveryReport;
}

export type RunSearch = <T>(search: Search<T>) => Promise<T>;

export class LogState {
  readonly segments: Segment[];
  readonly epochs: LeaderEpochCache;
  readonly tail = new Tail();
  readonly bookmarks = new Bookmarks();
  readonly recent: RecentWrites;
  producers: Producers;
  start: number;
  durableStart: number;
  end: number;
  writtenEnd: number;
  durableEnd: number;
  /** From here on this process has verified each batch, and not long ago. */
  checkedFrom: number;
  /** Unreadable ranges, in order. */
  damaged: readonly DamagedRange[];
  /** The epoch checkpoint is out of date. */
  epochsDirty: boolean;
  /** Changed since the log was opened, so a clean stop has files to write. */
  touched: boolean;
  /** Appended since producers and indexes were saved. */
  unsavedBytes = 0;
  truncating = false;
  /** Compaction may have removed values below it. */
  compactedTo: number;
  /** Number of truncations. */
  cuts = 0;
  /** Number of times that compaction has replaced segments. */
  swaps = 0;
  /** Changes whenever a segment is truncated, replaced, moved or removed. Searches in progress then start over. */
  layout = 0;
  closed = false;
  /** Open files of no segment: of those that left the log, with reads possibly in progress, and the one that compaction writes. */
  readonly leaving = new Set<Pick<PooledFile, "retire">>();
  /** Closed without saving: the folder is moved away, and another log may take its name; or there was no room. */
  abandoned = false;

  constructor(
    readonly key: string,
    readonly services: DirectoryServices,
    public settings: LogSettings,
    recovered: RecoveredLog,
  ) {
    this.segments = recovered.segments;
    this.recent = new RecentWrites(services.cacheTraffic);
    this.active.estimateFirstAppend();
    this.epochs = recovered.epochs;
    this.producers = recovered.producers;
    this.start = this.durableStart = recovered.start;
    this.end = this.writtenEnd = this.durableEnd = recovered.end;
    this.checkedFrom = recovered.checkedFrom;
    this.damaged = recovered.damaged;
    this.compactedTo = recovered.compactedTo;
    this.epochsDirty = recovered.epochsChanged;
    this.touched = !recovered.report.clean || recovered.epochsChanged;
    if (this.epochs.truncateFromStart(this.start)) this.epochsDirty = true;
  }

  get active(): Segment {
    const last = this.segments.at(-1);
    assert(last !== undefined, "a log has a segment");
    return last;
  }

  get bytes(): number {
    return this.segments.reduce((sum, segment) => sum + segment.bytes, 0);
  }

  get indexIntervalBytes(): number {
    return this.settings.indexIntervalBytes;
  }

  /** Whether the records from this offset on can be read without waiting for the disk. */
  isHot(from: number): boolean {
    return from >= this.checkedFrom && from >= this.recent.from;
  }

  /** Whether this batch has to begin a new segment. */
  needsRoll(header: BatchHeader): boolean {
    const segment = this.active;
    if (segment.bytes === 0) return header.lastOffset - segment.base > 0x7fffffff;
    return (
      segment.bytes + header.bytes > segmentLimitBytes(this.settings, this.services.diskSpace) ||
      header.lastOffset - segment.base > 0x7fffffff ||
      !segment.indexHasRoom(this.settings.segmentIndexBytes) ||
      (segment.firstTimestampMs >= 0 && header.maxTimestamp - segment.firstTimestampMs > this.settings.segmentMs)
    );
  }

  /** Up to the first damaged range, or to the end. */
  get intact(): { readonly end: number; readonly lastEpoch: number } {
    const place = this.damaged.find((one) => one.next > this.start);
    if (place === undefined) return { end: this.end, lastEpoch: this.epochs.last };
    return { end: Math.max(place.base, this.start), lastEpoch: this.epochs.epochAt(place.base - 1) };
  }

  /** Marks a single offset: the next start finds out how far the damage reaches. */
  markDamaged(at: number): void {
    if (this.damaged.some((place) => place.base <= at && place.next > at)) return;
    this.damaged = [...this.damaged, { base: at, next: at + 1 }].sort((a, b) => a.base - b.base);
  }

  /** In memory: the writer saves it before the next batch. */
  noteCompacted(to: number, mark: CompactedMark): void {
    if (to <= this.compactedTo) return;
    mark.raise(to);
    this.compactedTo = to;
  }

  /** After a truncation: everything left is written and synced. */
  cutAt(end: number): void {
    this.cuts++;
    this.layout++;
    this.checkedFrom = Math.min(this.checkedFrom, end);
    this.active.estimateFirstAppend();
    this.damaged = this.damaged.filter((place) => place.base < end);
    this.end = this.writtenEnd = this.durableEnd = end;
    this.tail.clear();
  }

  inspect() {
    const { start, end, writtenEnd, durableEnd, bytes, damaged } = this;
    return {
      start,
      end,
      writtenEnd,
      durableEnd,
      bytes,
      damaged,
      segments: this.segments.length,
      producers: this.producers.size,
      epochs: this.epochs.entries.map((entry) => ({ ...entry })),
    };
  }

  /** @throws LogError "closed" */
  checkOpen(): void {
    if (this.closed) throw new LogError("closed", `${this.key} is closed`);
  }

  /** For reads that take several turns: they start over if a segment is removed under them. @throws LogError "closed" */
  async search<T>(read: (run: RunSearch) => Promise<T>): Promise<T> {
    for (;;) {
      this.checkOpen();
      const { layout } = this;
      const isCurrent = () => !this.closed && this.layout === layout;
      try {
        return await read((search) => this.services.searches.later(search, isCurrent));
      } catch (error) {
        const isRemoved = error instanceof DiskFault && (error.code === "closed" || error.code === "missing");
        if (!(error instanceof StaleSearch) && (!isRemoved || isCurrent())) throw error;
      }
    }
  }

  check(): void {
    assert(this.start <= this.end, "start <= end");
    assert(this.durableEnd <= this.writtenEnd, "durableEnd <= writtenEnd");
    assert(this.writtenEnd <= this.end, "writtenEnd <= end");
  }
}
