/** Writes records to the output, up to a limit, and tracks which records have been written. */
import { bytesOf, type Consumed } from "./fetch-records.js";

export interface Output {
  /** Resolves when the records are written, and rejects if the write may have failed. */
  show(records: readonly Consumed[]): Promise<void>;
  /** A note for the user. */
  note(text: string): void;
}

/** Records are written in slices of about this size. No record of an interrupted slice counts as printed. */
const SLICE_BYTES = 32 << 10;
/** The estimated overhead per record. */
const RECORD_BYTES = 16;

export class Printer {
  #left: number;
  /** Settles when all slices so far have been written. The output writes slices in order. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(
    readonly output: Output,
    max = Infinity,
  ) {
    this.#left = max;
  }

  /** Whether the record limit has been reached. */
  get isFull(): boolean {
    return this.#left <= 0;
  }

  /**
   * @param onPrinted is called after each slice is written
   * @param isStopped is checked before each slice
   * @returns whether all records were printed
   */
  async print(
    records: readonly Consumed[],
    onPrinted: (slice: readonly Consumed[]) => void = () => undefined,
    isStopped: () => boolean = () => false,
  ): Promise<boolean> {
    for (let from = 0; from < records.length;) {
      if (this.isFull || isStopped()) return false;
      const slice = records.slice(from, Math.min(endOfSlice(records, from), from + this.#left));
      this.#left -= slice.length;
      from += slice.length;
      const written = this.output.show(slice).then(() => onPrinted(slice));
      this.#writing = Promise.allSettled([this.#writing, written]).then(() => undefined);
      await written;
    }
    return true;
  }

  /** Stops passing records to the output. */
  close(): void {
    this.#left = 0;
  }

  /** Resolves when all slices passed to the output so far have been written or have failed. */
  async settled(): Promise<void> {
    await this.#writing;
  }
}

function endOfSlice(records: readonly Consumed[], from: number): number {
  let end = from;
  for (let bytes = 0; bytes < SLICE_BYTES && end < records.length; end++)
    bytes += RECORD_BYTES + bytesOf(records[end] as Consumed);
  return end;
}
