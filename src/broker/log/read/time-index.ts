/**
 * A segment's sparse time index, which records the largest timestamp so far. In Kafka's format, an entry has an int64
 * timestamp and the int32 relative last offset of the batch with that timestamp. An entry (t, o) means that no record
 * up to offset o has a timestamp above t.
 */
import { assert } from "../../../platform/base/assert.js";

export const TIME_ENTRY_BYTES = 12;

export interface TimeEntry {
  readonly timestampMs: number;
  readonly offset: number;
}

export class TimeIndex {
  readonly base: number;
  #times: Float64Array;
  #relatives: Int32Array;
  #count = 0;

  constructor(base: number, capacity = 0) {
    this.base = base;
    this.#times = new Float64Array(capacity);
    this.#relatives = new Int32Array(capacity);
  }

  /**
   * Decodes up to the first out-of-order entry, like the offset index.
   * @param allowsZero whether an all-zero first entry means timestamp 0 instead of preallocated space
   */
  static decode(base: number, bytes: Uint8Array, allowsZero = false): TimeIndex {
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const index = new TimeIndex(base, Math.floor(bytes.length / TIME_ENTRY_BYTES));
    for (let at = 0; at + TIME_ENTRY_BYTES <= view.length; at += TIME_ENTRY_BYTES) {
      const timestampMs = readTime(view, at);
      const relative = view.readInt32BE(at + 8);
      const last = index.last;
      if (relative < 0 || timestampMs < 0 || (timestampMs === 0 && relative === 0 && !allowsZero)) break;
      if (last !== null && (timestampMs <= last.timestampMs || base + relative < last.offset)) break;
      index.append(timestampMs, base + relative);
    }
    return index;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#count * TIME_ENTRY_BYTES;
  }

  get last(): TimeEntry | null {
    return this.#count === 0 ? null : this.entry(this.#count - 1);
  }

  entry(i: number): TimeEntry {
    return { timestampMs: this.#times[i] ?? -1, offset: this.base + (this.#relatives[i] ?? 0) };
  }

  /** Adds a larger timestamp; ignores others. */
  append(timestampMs: number, offset: number): void {
    const last = this.last;
    if (last !== null && timestampMs <= last.timestampMs) return;
    assert(last === null || offset >= last.offset, "time index entries rise in offset too");
    if (this.#count === this.#times.length) {
      const capacity = Math.max(16, this.#count * 2);
      const times = new Float64Array(capacity);
      times.set(this.#times);
      this.#times = times;
      const relatives = new Int32Array(capacity);
      relatives.set(this.#relatives);
      this.#relatives = relatives;
    }
    this.#times[this.#count] = timestampMs;
    this.#relatives[this.#count] = offset - this.base;
    this.#count++;
  }

  /** Returns an offset up to which all records are earlier than `timestampMs`, or the base offset if no entry is. */
  offsetBefore(timestampMs: number): number {
    return this.entryBefore(timestampMs)?.offset ?? this.base;
  }

  /** The last entry that is earlier than `timestampMs`. */
  entryBefore(timestampMs: number): TimeEntry | null {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#times[middle] ?? 0) < timestampMs) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? null : this.entry(low - 1);
  }

  truncate(belowOffset: number): void {
    while (this.#count > 0 && this.base + (this.#relatives[this.#count - 1] ?? 0) >= belowOffset) this.#count--;
  }

  encode(from = 0): Buffer {
    const bytes = Buffer.allocUnsafeSlow((this.#count - from) * TIME_ENTRY_BYTES);
    for (let i = from; i < this.#count; i++) {
      const at = (i - from) * TIME_ENTRY_BYTES;
      const time = this.#times[i] ?? 0;
      bytes.writeInt32BE(Math.floor(time / 2 ** 32), at);
      bytes.writeUInt32BE(((time % 2 ** 32) + 2 ** 32) % 2 ** 32, at + 4);
      bytes.writeInt32BE(this.#relatives[i] ?? 0, at + 8);
    }
    return bytes;
  }
}

function readTime(view: Buffer, at: number): number {
  return view.readInt32BE(at) * 2 ** 32 + view.readUInt32BE(at + 4);
}
