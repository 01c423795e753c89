/** Builds a segment's indexes as a Kontiki broker would have written them. */
import type { DerivedFile } from "../../../broker/log/files/derived-files.js";
import { segmentName } from "../../../broker/log/files/file-names.js";
import { FilePool, type PooledFile } from "../../../broker/log/files/file-pool.js";
import {
  abortedChecksum,
  encodeAborted,
  type AbortedTransaction,
} from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { Segment } from "../../../broker/log/segment.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";

/** The default of `index.interval.bytes`. */
export const INDEX_INTERVAL_BYTES = 4096;

export interface IndexBytes {
  readonly offsets: Uint8Array;
  readonly times: Uint8Array;
}

export function indexFiles(base: number, indexes: IndexBytes, aborted: readonly AbortedTransaction[]): DerivedFile[] {
  const file = (kind: string, bytes: Uint8Array) => ({ name: segmentName(base, kind), bytes });
  const files = [file("index", indexes.offsets), file("timeindex", indexes.times)];
  if (aborted.length === 0) return files;
  const entries = encodeAborted(aborted);
  return [...files, file("txnindex", entries), file("txnsum", abortedChecksum(entries))];
}

/** A placeholder for the file that `Segment` requires. Indexing never opens it. */
export function unopenedFile(disk: Disk): PooledFile {
  return new FilePool(disk, { openFilesMax: 1 }).existing("", 0);
}

export class SegmentIndexer {
  readonly #segment: Segment;

  constructor(base: number, file: PooledFile) {
    this.#segment = new Segment(base, file, { next: base, bytes: 0 });
  }

  /** The largest timestamp; null if no batch has one. */
  get newestMs(): number | null {
    return this.#segment.max?.timestampMs ?? null;
  }

  add(header: BatchHeader): void {
    this.#segment.accept(header, INDEX_INTERVAL_BYTES);
  }

  finish(): IndexBytes {
    const { offsets, times } = this.#segment.seal();
    return { offsets: offsets.encode(), times: times.encode() };
  }
}
