/** The increasing end offsets that brokers have returned to clients. Later requests must not return lower offsets. */
import { getOrInsert } from "../map-helpers.js";
import type { Partition } from "./client-operation-types.js";

export interface ReportedEnd {
  readonly atMs: number;
  readonly end: number;
  readonly epoch: number;
  readonly by: string;
}

export class ReportedEndOffsets {
  /** Partition → epoch → increasing ends. */
  readonly #reported = new Map<number, Map<number, ReportedEnd[]>>();

  /** @returns a higher end offset that was reported in one of these epochs before the request was sent, or null */
  larger(
    { number }: Partition,
    end: number,
    { invokedMs, epochs }: { readonly invokedMs: number; readonly epochs: (epoch: number) => boolean },
  ): ReportedEnd | null {
    for (const [epoch, ends] of this.#reported.get(number) ?? []) {
      const before = epochs(epoch) ? ends.findLast(({ atMs }) => atMs < invokedMs) : undefined;
      if (before !== undefined && before.end > end) return before;
    }
    return null;
  }

  note({ number }: Partition, reported: ReportedEnd): void {
    const epochs = getOrInsert(this.#reported, number, () => new Map());
    const ends = getOrInsert(epochs, reported.epoch, () => []);
    if ((ends.at(-1)?.end ?? -1) < reported.end) ends.push(reported);
  }
}
