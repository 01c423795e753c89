/** Hands records to the output, up to a limit, and knows which of them the output has taken. */
import { bytesOf, type Consumed } from "./fetch-records.js";

export interface Output {
  /** Resolves when the records are written, and rejects if they may not be. */
  show(records: readonly Consumed[]): Promise<void>;
  /** A note for the user. */
  note(text: string): void;
}

/** Records are written in slices of about this size. Of a slice that is interrupted, none counts as printed. */
const SLICE_BYTES = 32 << 10;
/** What a record is taken to need beside its bytes. */
const RECORD_BYTES = 16;

export class Printer {
  #left: number;
  /** The output takes slices in order, so the last one is written last. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(
    readonly output: Output,
    max = Infinity,
  ) {
    this.#left = max;
  }

  /** Whether it has been given as many records as it may print. */
  get isFull(): boolean {
    return this.#left <= 0;
  }

  /**
   * @param onPrinted is called with each slice that is written
   * @param isStopped is asked before each slice
   * @returns whether all were printed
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

  /** The output gets no further record. */
  close(): void {
    this.#left = 0;
  }

  /** Resolves when the slices that the output has got so far are written, or have failed. */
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
