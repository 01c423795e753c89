/** Verifies the batches of a read: the fields that no checksum covers always, and checksums if they come from the disk. */
import { crc32c } from "../../base/crc32c.js";
import {
  CHECKSUM_FROM,
  HEADER_BYTES,
  MAGIC,
  baseOffsetAt,
  crcAt,
  lastOffsetAt,
  leaderEpochAt,
  magicAt,
  sizeAt,
} from "../../records/batch.js";
import { LogError, type PlanStamps, type ReadPlan } from "../types.js";

/**
 * A rough plan ends before the first batch in doubt, which may only be a wrong index entry: the next read begins there, and finds out.
 *
 * @param parts the plan's bytes, split anywhere
 * @returns how many of them may be served
 * @throws LogError "corrupt-batch" with the first offset in doubt
 */
export function checkBatches(parts: readonly Uint8Array[], plan: ReadPlan, stamps: PlanStamps): number {
  const bytes = new Pieces(parts);
  let next = stamps.first;
  // Of the batches that are right. One behind a gap is so once its successor is seen to begin after it: ordered-walk.ts.
  let goodBytes = 0;
  let goodNext = next;
  while (bytes.left >= HEADER_BYTES) {
    const { header, at } = bytes.peek();
    const base = baseOffsetAt(header, at);
    if (base < next) break;
    goodBytes = plan.bytes - bytes.left;
    goodNext = next;
    const last = lastOffsetAt(header, at);
    const size = sizeAt(header, at);
    if (goodBytes === 0 && base !== next) break;
    if (magicAt(header, at) !== MAGIC || size < HEADER_BYTES || size > bytes.left) break;
    if (last < base || last >= plan.next || !stamps.epochs.accepts(base, last, leaderEpochAt(header, at))) break;
    bytes.skip(plan.fromDisk ? CHECKSUM_FROM : size);
    if (plan.fromDisk && bytes.sum(size - CHECKSUM_FROM) !== crcAt(header, at)) break;
    if (base === next || (bytes.left === 0 && !stamps.isRough)) {
      goodBytes += size;
      goodNext = last + 1;
    }
    next = last + 1;
  }
  if (goodBytes === plan.bytes || (stamps.isRough && goodBytes > 0)) return goodBytes;
  throw new LogError("corrupt-batch", `${pathAt(plan, goodBytes)} has a corrupt batch at ${goodNext}`, goodNext);
}

function pathAt({ ranges }: ReadPlan, position: number): string {
  let end = 0;
  return ranges.find(({ bytes }) => (end += bytes) > position)?.file.path ?? "a segment";
}

class Pieces {
  left: number;
  #part = 0;
  #at = 0;

  constructor(readonly parts: readonly Uint8Array[]) {
    this.left = parts.reduce((sum, part) => sum + part.length, 0);
  }

  /** The next header in one buffer, copied only if it is split. */
  peek(): { readonly header: Uint8Array; readonly at: number } {
    const here = this.parts[this.#part] ?? new Uint8Array(0);
    if (here.length - this.#at >= HEADER_BYTES) return { header: here, at: this.#at };
    const rest = [here.subarray(this.#at), ...this.parts.slice(this.#part + 1)];
    return { header: Buffer.concat(rest, HEADER_BYTES), at: 0 };
  }

  skip(count: number): void {
    this.left -= count;
    this.#at += count;
    for (let part; (part = this.parts[this.#part]) !== undefined && this.#at >= part.length; this.#part++)
      this.#at -= part.length;
  }

  sum(count: number): number {
    let sum = 0;
    for (let wanted = count; wanted > 0;) {
      const bytes = (this.parts[this.#part] as Uint8Array).subarray(this.#at, this.#at + wanted); // `count` are left
      sum = crc32c(bytes, sum);
      wanted -= bytes.length;
      this.skip(bytes.length);
    }
    return sum;
  }
}
