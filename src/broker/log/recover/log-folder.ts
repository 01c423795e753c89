/** The folder of one log while a start recovers it: the files found there, and small reads and changes of them. */
import type { Disk, DiskEntry } from "../../../platform/world/disk.js";
import type { Slice } from "../../../platform/world/slices.js";
import {
  COMPACTED,
  EPOCH_CHECKPOINT,
  INDEX_KINDS,
  SEGMENT_KINDS,
  SYNC_FAILED,
  parseSegmentName,
  segmentName,
} from "../files/file-names.js";
import { readSmallFile } from "../files/small-files.js";
import { LeaderEpochCache } from "../leader-epoch-cache.js";
import { MARKERS, type Marker } from "./plan-recovery.js";

export interface SegmentFile {
  readonly base: number;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly isLinked: boolean;
}

export class LogFolder {
  /** Sizes by name, as they were found. */
  readonly files = new Map<string, number>();
  /** Names were added or removed since the folder was synced last. */
  changed = false;
  /** The offsets of the `.snapshot` and `.producers` files, ascending. */
  snapshots: readonly number[] = [];
  #producers: readonly number[] = [];

  constructor(
    readonly disk: Disk,
    readonly path: string,
    readonly slice: Slice,
  ) {}

  /** Leaves out producer snapshots, which are two of a segment's five files: their names suffice. */
  async list(): Promise<readonly DiskEntry[]> {
    const found = { snapshot: new Set<number>(), producers: new Set<number>() };
    const entries = await this.disk.list(this.path, (name) => {
      const { base = 0, suffix } = parseSegmentName(name) ?? {};
      if (suffix !== "snapshot" && suffix !== "producers") return true;
      found[suffix].add(base);
      return false;
    });
    this.snapshots = [...found.snapshot].sort((a, b) => a - b);
    this.#producers = [...found.producers].sort((a, b) => a - b);
    return entries;
  }

  /** Removes what a crash left half written, and segments below the log start. @returns the other segments, oldest first */
  async load(entries: readonly DiskEntry[], start: number): Promise<readonly SegmentFile[]> {
    const segments: SegmentFile[] = [];
    for (const { kind, name, bytes, modifiedMs, isLinked = false } of entries) {
      if (this.slice.isOver()) await this.slice.next();
      if (kind !== "file") continue;
      if (/\.(tmp|deleted|cleaned|swap)$/.test(name)) {
        await this.disk.unlink(this.file(name));
        continue;
      }
      this.files.set(name, bytes);
      const parsed = parseSegmentName(name);
      if (parsed?.suffix === "log") segments.push({ base: parsed.base, bytes, modifiedMs, isLinked });
    }
    segments.sort((a, b) => a.base - b.base);
    const first = segments.findLastIndex(({ base }) => base <= start);
    for (const { base } of segments.splice(0, Math.max(0, first))) await this.removeSegment(base);
    return segments;
  }

  file(name: string): string {
    return `${this.path}/${name}`;
  }

  get markers(): ReadonlySet<Marker> {
    return new Set(MARKERS.filter((name) => this.files.has(name)));
  }

  /** Durable end when a sync failed, if that could be written. */
  get syncedEnd(): number | null {
    return this.#number(SYNC_FAILED);
  }

  get compactedTo(): number {
    return this.#number(COMPACTED) ?? 0;
  }

  /** Null without a readable checkpoint. */
  get epochs(): LeaderEpochCache | null {
    const bytes = this.read(EPOCH_CHECKPOINT);
    return bytes === null ? null : LeaderEpochCache.decode(bytes);
  }

  async removeSegment(base: number): Promise<void> {
    for (const kind of SEGMENT_KINDS) await this.disk.unlink(this.file(segmentName(base, kind)));
    this.changed = true;
  }

  /** Removes snapshots outside the log and indexes without a segment: they describe batches that are gone. @returns the snapshots that stay, ascending */
  async removeStale(bases: ReadonlySet<number>, end: number): Promise<number[]> {
    const [first = 0] = bases;
    for (const name of this.files.keys()) {
      if (this.slice.isOver()) await this.slice.next();
      const { base = 0, suffix = "" } = parseSegmentName(name) ?? {};
      if (INDEX_KINDS.includes(suffix) && !bases.has(base)) {
        await this.disk.unlink(this.file(name));
        this.changed = true;
      }
    }
    const isKept = (at: number) => at >= first && at <= end;
    for (const at of this.#producers) if (!isKept(at)) await this.disk.unlink(this.file(segmentName(at, "producers")));
    for (const at of this.snapshots) if (!isKept(at)) await this.disk.unlink(this.file(segmentName(at, "snapshot")));
    return this.snapshots.filter(isKept);
  }

  #number(name: string): number | null {
    const text = Buffer.from(this.read(name) ?? []).toString("latin1");
    return /^\d+$/.test(text) ? Number(text) : null;
  }

  /** The content of a file, or null if it is missing or empty. */
  read(name: string): Uint8Array | null {
    return (this.files.get(name) ?? 0) === 0 ? null : readSmallFile(this.disk, this.file(name));
  }
}
