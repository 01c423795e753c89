/** Reads single entries of a segment's offset and time index. They have no checksum, so each is only a hint. */
import { segmentName } from "../../../broker/log/files/file-names.js";
import { OFFSET_ENTRY_BYTES } from "../../../broker/log/read/offset-index.js";
import type { OffsetEntry } from "../../../broker/log/read/paged-index.js";
import { TIME_ENTRY_BYTES, type TimeEntry } from "../../../broker/log/read/time-index.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { DiskFault, type Disk, type DiskFile } from "../../../platform/world/disk.js";
import type { SegmentFile } from "./segment-files.js";
import type { IndexBytes } from "./segment-indexer.js";

export class KafkaIndexes {
  /** Null if a file is missing, cannot be opened, or ends within an entry. */
  static open(disk: Disk, directory: string, base: number): KafkaIndexes | null {
    const offsets = openIndex(disk, `${directory}/${segmentName(base, "index")}`, OFFSET_ENTRY_BYTES);
    const times = openIndex(disk, `${directory}/${segmentName(base, "timeindex")}`, TIME_ENTRY_BYTES);
    if (offsets !== null && times !== null) return new KafkaIndexes(base, offsets, times);
    offsets?.close();
    times?.close();
    return null;
  }

  readonly #count: number;

  private constructor(
    private readonly base: number,
    private readonly offsets: DiskFile,
    private readonly times: DiskFile,
  ) {
    this.#count = offsets.size() / OFFSET_ENTRY_BYTES;
  }

  /** A distance of 1 is the last entry. Returns null if the index has fewer than `distance` entries. */
  async entryFromEnd(distance: number): Promise<OffsetEntry | null> {
    return distance > this.#count ? null : this.#entry(this.#count - distance);
  }

  /** A position from which a scan finds `offset`. */
  async positionBefore(offset: number): Promise<number> {
    let position = 0;
    for (let low = 0, high = this.#count; low < high;) {
      const middle = (low + high) >>> 1;
      const entry = await this.#entry(middle);
      if (entry.offset <= offset) [low, position] = [middle + 1, Math.max(0, entry.position)];
      else high = middle;
    }
    return position;
  }

  async lastTime(): Promise<TimeEntry | null> {
    const size = this.times.size();
    if (size === 0) return null;
    const bytes = Buffer.alloc(TIME_ENTRY_BYTES);
    await this.times.read(size - TIME_ENTRY_BYTES, bytes);
    return { timestampMs: Number(bytes.readBigInt64BE(0)), offset: this.base + bytes.readInt32BE(8) };
  }

  close(): void {
    this.offsets.close();
    this.times.close();
  }

  async #entry(rank: number): Promise<OffsetEntry> {
    const bytes = Buffer.alloc(OFFSET_ENTRY_BYTES);
    await this.offsets.read(rank * OFFSET_ENTRY_BYTES, bytes);
    return { offset: this.base + bytes.readInt32BE(0), position: bytes.readInt32BE(4) };
  }
}

function openIndex(disk: Disk, path: string, entryBytes: number): DiskFile | null {
  try {
    const file = disk.open(path, { readOnly: true });
    if (file.size() % entryBytes === 0) return file;
    file.close();
  } catch (error) {
    if (!(error instanceof DiskFault)) throw error;
  }
  return null;
}

/** Kafka's indexes with offsets relative to `base`. They are not linked, because a node changes indexes in place. */
export async function copyOfIndexes(disk: Disk, file: SegmentFile, base: number): Promise<IndexBytes | null> {
  const read = async (suffix: string, entryBytes: number, offsetAt: number) => {
    const found = await disk.readFile(`${parentDirectory(file.path)}/${segmentName(file.base, suffix)}`);
    if (found === null || base === file.base) return found;
    const bytes = Buffer.from(found);
    for (let at = offsetAt; at + 4 <= bytes.length; at += entryBytes)
      bytes.writeInt32BE((bytes.readInt32BE(at) + file.base - base) | 0, at);
    return bytes;
  };
  const offsets = await read("index", OFFSET_ENTRY_BYTES, 0);
  const times = await read("timeindex", TIME_ENTRY_BYTES, 8);
  return offsets === null || times === null ? null : { offsets, times };
}
