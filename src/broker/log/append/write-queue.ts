/**
 * Accepted batches that are not written yet, in order. The queue decides what the next write holds: consecutive batches
 * of one segment, at most WRITE_MAX_BYTES, so that one call blocks the event loop for a millisecond at most.
 */
import { assert } from "../../../platform/base/assert.js";
import type { Segment } from "../segment.js";

export const WRITE_MAX_BYTES = 256 * 1024;
/** The queue size at which back-pressure starts. Each connection can exceed it by at most one request. */
export const QUEUE_MAX_BYTES = 16 * 1024 * 1024;

const COMPACT_FROM = 256; // the number of consumed items at which the array is compacted

export interface QueuedBatch {
  readonly kind: "batch";
  readonly segment: Segment;
  readonly position: number;
  readonly bytes: Uint8Array;
  /** Offset after the batch. */
  readonly next: number;
}

/**
 * A roll from `sealed` to `segment`. The sealed segment is synced before the first write to the new segment, so only
 * the newest segment can be torn.
 */
export interface QueuedRoll {
  readonly kind: "roll";
  readonly sealed: Segment;
  readonly segment: Segment;
  readonly files: readonly { readonly name: string; readonly bytes: Uint8Array }[];
}

export interface NextWrite {
  readonly kind: "write";
  readonly segment: Segment;
  readonly position: number;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  /** The offset after the last batch that this write completes, or null if it completes no batch. */
  readonly next: number | null;
  /** The file position after the last batch that this write completes. */
  readonly end: number;
}

export class WriteQueue {
  #items: (QueuedBatch | QueuedRoll)[] = [];
  #head = 0;
  /** Bytes of the first batch that are written already. */
  #done = 0;
  #bytes = 0;
  /** A write or roll that was put back. It is retried before all queued items. */
  #requeued: NextWrite | QueuedRoll | null = null;

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#head === this.#items.length && this.#requeued === null;
  }

  push(item: QueuedBatch | QueuedRoll): void {
    this.#items.push(item);
    if (item.kind === "batch") this.#bytes += item.bytes.length;
  }

  /** The roll at the head of the queue, or null. */
  get roll(): QueuedRoll | null {
    const item = this.#requeued ?? this.#items[this.#head];
    return item?.kind === "roll" ? item : null;
  }

  takeRoll(): QueuedRoll {
    const roll = this.roll;
    assert(roll !== null, "a roll comes next");
    if (this.#requeued === null) this.#advance();
    this.#requeued = null;
    return roll;
  }

  /**
   * Requeues the last taken item after disk space or descriptors ran out. Its bytes are copied, because a follower
   * reuses its buffer.
   */
  putBack(taken: NextWrite | QueuedRoll): void {
    this.#requeued = taken.kind === "roll" ? taken : { ...taken, parts: [Buffer.concat(taken.parts)] };
    if (taken.kind === "write") this.#bytes += taken.bytes;
  }

  /** Dequeues the next write, of at most `maxBytes` bytes. Returns null if the queue is empty or a roll is next. */
  takeWrite(maxBytes: number): NextWrite | null {
    const first = this.#requeued ?? this.#items[this.#head];
    if (first?.kind === "write") {
      this.#requeued = null;
      this.#bytes -= first.bytes;
      return first;
    }
    if (first?.kind !== "batch" || maxBytes <= 0) return null;
    const position = first.position + this.#done;
    const parts: Uint8Array[] = [];
    let bytes = 0;
    let next: number | null = null;
    let end = position;
    for (;;) {
      const item = this.#items[this.#head];
      if (item?.kind !== "batch" || item.segment !== first.segment || bytes >= maxBytes) break;
      const rest = item.bytes.length - this.#done;
      const some = Math.min(rest, maxBytes - bytes);
      parts.push(some === item.bytes.length ? item.bytes : item.bytes.subarray(this.#done, this.#done + some));
      bytes += some;
      if (some < rest) {
        this.#done += some;
        break;
      }
      this.#done = 0;
      next = item.next;
      end = position + bytes;
      this.#advance();
    }
    this.#bytes -= bytes;
    return { kind: "write", segment: first.segment, position, parts, bytes, next, end };
  }

  /** Copies the bytes of all queued batches: the caller reuses its buffer. */
  copyBytes(): void {
    if (this.isEmpty) return;
    this.#items = this.#items
      .slice(this.#head)
      .map((item) => (item.kind === "batch" ? { ...item, bytes: new Uint8Array(item.bytes) } : item));
    this.#head = 0;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
    this.#done = 0;
    this.#bytes = 0;
    this.#requeued = null;
  }

  #advance(): void {
    this.#head++;
    if (this.#head === this.#items.length || this.#head === COMPACT_FROM) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
  }
}
