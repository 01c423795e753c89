/** Verifies the batches of a read: the fields that no checksum covers always, and checksums if they come from the disk. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { CHECKSUM_FROM, FIELD_AT, HEADER_BYTES, LOG_OVERHEAD_BYTES, MAGIC } from "../../../protocol/records/batch.js";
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
    // This runs for each batch of each fetch: a DataView is several times faster than a Buffer's methods.
    const at = bytes.peek();
    const { header } = bytes;
    const base = header.getInt32(at) * 2 ** 32 + header.getUint32(at + 4);
    if (base < next) break;
    goodBytes = plan.bytes - bytes.left;
    goodNext = next;
    const last = base + header.getInt32(at + FIELD_AT.lastDelta);
    const size = LOG_OVERHEAD_BYTES + header.getInt32(at + FIELD_AT.length);
    if (goodBytes === 0 && base !== next) break;
    if (header.getInt8(at + FIELD_AT.magic) !== MAGIC || size < HEADER_BYTES || size > bytes.left) break;
    if (last < base || last >= plan.next || !stamps.epochs.accepts(base, last, header.getInt32(at + FIELD_AT.epoch)))
      break;
    bytes.skip(plan.fromDisk ? CHECKSUM_FROM : size);
    if (plan.fromDisk && bytes.sum(size - CHECKSUM_FROM) !== header.getUint32(at + FIELD_AT.crc)) break;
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

const NO_HEADER: DataView = new DataView(new ArrayBuffer(0));

class Pieces {
  left: number;
  /** After `peek`. */
  header = NO_HEADER;
  #viewed: Uint8Array | null = null;
  #part = 0;
  #at = 0;

  constructor(readonly parts: readonly Uint8Array[]) {
    this.left = parts.reduce((sum, part) => sum + part.length, 0);
  }

  /** Puts the next header into `header`, copied only if it is split. @returns its position there */
  peek(): number {
    const here = this.parts[this.#part] as Uint8Array; // a header is left
    const isSplit = here.length - this.#at < HEADER_BYTES;
    const bytes = isSplit
      ? Buffer.concat([here.subarray(this.#at), ...this.parts.slice(this.#part + 1)], HEADER_BYTES)
      : here;
    if (bytes !== this.#viewed) this.header = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#viewed = bytes;
    return isSplit ? 0 : this.#at;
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
