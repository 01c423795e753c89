/** The record files of one folder: those of the quorum's log, or the segments of a partition. */
import type { FileContent, SyncSnapshot } from "../../sim-host/file-content.js";
import type { RecordFile } from "./record-file.js";

/** What a process finds now, or after a power loss. */
export type View = "written" | "durable";

export class RecordFolder<R> {
  protected readonly files = new Map<FileContent, RecordFile<R>>();
  /** By first index or offset. */
  protected written: readonly RecordFile<R>[] = [];
  protected durable: readonly RecordFile<R>[] = [];

  wrote(file: FileContent, position: number): void {
    this.files.get(file)?.wrote(position);
  }

  /** @returns whether a torn tail was cut */
  truncated(file: FileContent): boolean {
    return this.files.get(file)?.truncated() ?? false;
  }

  synced(file: FileContent, snapshot: SyncSnapshot): void {
    this.files.get(file)?.synced(snapshot);
  }

  fileOf(content: FileContent): RecordFile<R> | undefined {
    return this.files.get(content);
  }

  get lastWritten(): R | null {
    return this.written.findLast(({ written }) => written.length > 0)?.written.at(-1)?.record ?? null;
  }
}
