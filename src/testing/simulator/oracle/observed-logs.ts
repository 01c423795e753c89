/**
 * The content of each log as consumers have observed it: values by offset, the corresponding writes, and the end
 * offset.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import {
  counterOf,
  type Entry,
  FOREIGN,
  MARKER,
  type Poll,
  type Write,
  type Writer,
  writerOf,
} from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";

/** One record that a reader saw. */
export interface ObservedRecord {
  readonly offset: number;
  readonly value: number;
  /** The write that produced the record, or null if the record is not from the simulator's clients. */
  readonly write: Write | null;
  /** Base offset of its batch, if the batch is complete. */
  readonly base: number;
  /** The value previously seen at this offset; undefined if there was none. */
  readonly before: number | undefined;
  /** Whether the record's batch is seen at this offset for the first time. */
  readonly isNew: boolean;
}

export class ObservedLogs {
  readonly writers = new Map<number, Writer>();
  readonly #partitions = new Map<string, Partition>();
  /** The observed values, indexed by partition number and offset. */
  readonly #values: number[][] = [];
  readonly #ends: number[] = [];
  /** Records of the current entry, if it is a poll. */
  polled: readonly ObservedRecord[] = [];

  partition(topic: string, topicId: string, index: number): Partition {
    const text = `${topic}-${index}`;
    const key = `${topicId}/${index}`;
    let partition = this.#partitions.get(key);
    if (partition === undefined) {
      // The cast is safe, because the id comes from a response.
      partition = { number: this.#partitions.size, topic, topicId: topicId as Uuid, index, text };
      this.#partitions.set(key, partition);
      this.#values.push([]);
      this.#ends.push(0);
    }
    return partition;
  }

  get partitions(): readonly Partition[] {
    return [...this.#partitions.values()];
  }

  /** Values by offset; undefined where no reader has seen one. */
  values(partition: Partition): readonly (number | undefined)[] {
    return this.#values[partition.number] ?? [];
  }

  /** The highest end offset up to which any consumer has read. */
  end(partition: Partition): number {
    return this.#ends[partition.number] ?? 0;
  }

  write(value: number): Write | null {
    if (value === FOREIGN || value === MARKER) return null;
    const writer = this.writers.get(writerOf(value));
    return writer?.writes[Math.floor(counterOf(value) / writer.perBatch)] ?? null;
  }

  /** Called with each entry, before the rules. */
  note(entry: Entry): void {
    if (entry.f === "poll") this.#poll(entry.poll, entry.atMs);
    else if (this.polled.length > 0) this.polled = [];
    if (entry.f === "write" && entry.type === "invoke") this.writers.set(entry.write.writer.number, entry.write.writer);
  }

  #poll(poll: Poll, atMs: number): void {
    const { partition, offsets, values } = poll;
    const known = this.#values[partition.number] ?? [];
    const polled: ObservedRecord[] = [];
    for (let i = 0; i < offsets.length; i++) {
      const offset = offsets[i] ?? 0;
      const value = values[i] ?? FOREIGN;
      const write = this.write(value);
      const before = known[offset];
      const base = write === null ? offset : offset - (counterOf(value) % write.writer.perBatch);
      let isNew = false;
      if (write !== null && write.partition === partition && !write.baseOffsets.includes(base)) {
        write.baseOffsets.push(base);
        write.seenMs.push(atMs);
        isNew = true;
      }
      known[offset] = value;
      polled.push({ offset, value, write, base, before, isNew });
    }
    if (poll.last >= poll.position) this.#ends[partition.number] = Math.max(this.end(partition), poll.last + 1);
    this.polled = polled;
  }
}
