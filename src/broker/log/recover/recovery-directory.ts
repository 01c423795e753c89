/** Lists, reads and removes the files of a partition directory during log recovery. */
import type { Disk, DiskEntry } from "../../../platform/world/disk.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import { startMarkerName } from "../delete/start-marker.js";
import {
  COMPACTED,
  EPOCH_CHECKPOINT,
  INDEX_KINDS,
  PARTITION_METADATA,
  SEGMENT_KINDS,
  START_MARKER,
  SUSPECT,
  SYNC_FAILED,
  parseSegmentName,
  segmentName,
} from "../files/file-names.js";
import { readDerivedFile, readSmallFile } from "../files/small-files.js";
import { LeaderEpochCache } from "../leader-epoch-cache.js";
import { MARKERS, type Marker } from "./plan-recovery.js";

export interface SegmentFile {
  readonly base: number;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly isLinked: boolean;
}

export class RecoveryDirectory {
  /** The file sizes by name, as found at the start of recovery. */
  readonly files = new Map<string, number>();
  /** Whether files were added or removed since the directory was last synced. */
  changed = false;
  /** The offsets of the `.snapshot` and `.producers` files, ascending. */
  snapshots: readonly number[] = [];
  /** Whether there was no segment, or an index of a segment after the last. */
  lacksNewestSegment = false;
  /** The base offsets of the indexes without a segment. */
  orphans: readonly number[] = [];
  /** The offset of the start marker (delete/start-marker.ts), or null. */
  startMarker: number | null = null;
  #producers: ReadonlySet<number> = new Set();

  constructor(
    readonly disk: Disk,
    readonly path: string,
    readonly slice: Slice,
  ) {}

  /** Lists the directory. Producer snapshots, two of each segment's five files, are recorded by name only. */
  async list(): Promise<readonly DiskEntry[]> {
    const found = { snapshot: new Set<number>(), producers: new Set<number>() };
    const entries = await this.disk.list(this.path, (name) => {
      const { base = 0, suffix } = parseSegmentName(name) ?? {};
      if (suffix === START_MARKER) this.startMarker = Math.max(this.startMarker ?? 0, base);
      if (suffix !== "snapshot" && suffix !== "producers") return true;
      found[suffix].add(base);
      return false;
    });
    this.snapshots = [...found.snapshot].sort((a, b) => a - b);
    this.#producers = new Set([...found.producers].sort((a, b) => a - b));
    return entries;
  }

  /** Removes temporary files and segments below the log start offset. @returns the remaining segments, oldest first */
  async load(entries: readonly DiskEntry[], start: number): Promise<readonly SegmentFile[]> {
    const segments: SegmentFile[] = [];
    const indexed = new Set<number>();
    let newestBase = 0;
    for (const { kind, name, bytes, modifiedMs, isLinked = false } of entries) {
      if (this.slice.isOver()) await this.slice.next();
      if (kind !== "file" || (this.startMarker !== null && name === startMarkerName(this.startMarker))) continue;
      if (/\.(tmp|deleted|cleaned|swap)$/.test(name)) {
        await this.disk.unlink(this.file(name));
        continue;
      }
      this.files.set(name, bytes);
      const parsed = parseSegmentName(name);
      if (parsed?.suffix === "log") segments.push({ base: parsed.base, bytes, modifiedMs, isLinked });
      else if (parsed !== null && INDEX_KINDS.includes(parsed.suffix)) {
        indexed.add(parsed.base);
        newestBase = Math.max(newestBase, parsed.base);
      }
    }
    segments.sort((a, b) => a.base - b.base);
    // A crash during the creation of a log leaves only the topic id.
    const wasCreated = [...this.files.keys()].some((name) => name !== PARTITION_METADATA);
    this.lacksNewestSegment = wasCreated && (segments.at(-1)?.base ?? -1) < newestBase;
    const first = segments.findLastIndex(({ base }) => base <= start);
    for (const { base } of segments.splice(0, Math.max(0, first))) await this.removeSegment(base);
    for (const { base } of segments) indexed.delete(base);
    this.orphans = [...indexed];
    return segments;
  }

  file(name: string): string {
    return `${this.path}/${name}`;
  }

  get markers(): ReadonlySet<Marker> {
    return new Set(MARKERS.filter((name) => this.files.has(name)));
  }

  /** The durable end offset recorded in the `SYNC_FAILED` marker, or null if there is none. */
  get syncedEnd(): number | null {
    return this.#number(SYNC_FAILED);
  }

  /** The offset in the `SUSPECT` marker from which corrupt ranges may be torn writes, or null. */
  get tornFrom(): number | null {
    return this.#number(SUSPECT, readDerivedFile);
  }

  get compactedTo(): number {
    return this.#number(COMPACTED, readDerivedFile) ?? 0;
  }

  /** The leader epoch checkpoint, or null if it is missing or corrupt. */
  get epochs(): LeaderEpochCache | null {
    const bytes = this.read(EPOCH_CHECKPOINT);
    return bytes === null ? null : LeaderEpochCache.decode(bytes);
  }

  /** Whether the leader epoch checkpoint is intact, but has no checksum. */
  get hasUnsealedEpochs(): boolean {
    const bytes = this.read(EPOCH_CHECKPOINT);
    return bytes !== null && LeaderEpochCache.decode(bytes)?.encode().equals(bytes) === true;
  }

  async removeSegment(base: number): Promise<void> {
    for (const kind of SEGMENT_KINDS) await this.disk.unlink(this.file(segmentName(base, kind)));
    this.changed = true;
  }

  /**
   * Removes snapshots outside the log and indexes without a segment: they describe batches that are gone.
   * @returns the snapshots that stay, ascending
   */
  async removeStale(
    bases: ReadonlySet<number>,
    { first = bases.values().next().value ?? 0, end }: { readonly first: number | undefined; readonly end: number },
  ): Promise<number[]> {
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

  #number(name: string, readFile: typeof readDerivedFile = readSmallFile): number | null {
    const text = Buffer.from(this.read(name, readFile) ?? []).toString("latin1");
    return /^\d+$/.test(text) ? Number(text) : null;
  }

  /** The content of a file, or null if it is missing or empty. */
  read(name: string, readFile = readDerivedFile): Uint8Array | null {
    return (this.files.get(name) ?? 0) === 0 ? null : readFile(this.disk, this.file(name));
  }
}
