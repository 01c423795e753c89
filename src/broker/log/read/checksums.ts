/**
 * Verifies the batches of a read. Header fields outside the checksum are always checked, and checksums are verified if
 * the data came from disk.
 */
import { bytesTotal } from "../../../platform/base/bytes.js";
import { crc32c } from "../../../platform/base/crc32c.js";
import { CHECKSUM_FROM, FIELD_AT, HEADER_BYTES, LOG_OVERHEAD_BYTES, MAGIC } from "../../../protocol/records/batch.js";
import { LogError, type PlanStamps, type ReadPlan } from "../types.js";

/**
 * An approximate (`isRough`) plan is cut short before the first suspect batch, because the cause may only be a bad
 * index entry. The next read starts at that batch and resolves the question.
 *
 * @param parts the plan's bytes, split at arbitrary positions
 * @returns the number of bytes that may be served
 * @throws LogError "corrupt-batch" with the first suspect offset
 */
export function checkBatches(parts: readonly Uint8Array[], plan: ReadPlan, stamps: PlanStamps): number {
  const bytes = new Pieces(parts);
  let next = stamps.first;
  // The size and end offset of the verified prefix. A batch after an offset gap counts as verified only once the next
  // batch is known to start after it, and to be intact unless gaps are expected (verified-header-walk.ts).
  let goodBytes = 0;
  let goodNext = next;
  while (bytes.left >= HEADER_BYTES) {
    // This runs for each batch of each fetch: a DataView is several times faster than a Buffer's methods.
    const at = bytes.peek();
    const { header } = bytes;
    const base = header.getInt32(at) * 2 ** 32 + header.getUint32(at + 4);
    if (base < next) {
      const raised = stamps.gaps === "corrupt" ? null : firstOverlapped(parts, stamps.first, bytes);
      if (raised !== null && raised.position < goodBytes) [goodBytes, goodNext] = [raised.position, raised.from];
      break;
    }
    const position = plan.bytes - bytes.left;
    if (stamps.gaps === "expected") {
      goodBytes = position;
      goodNext = next;
    }
    const last = base + header.getInt32(at + FIELD_AT.lastDelta);
    const size = LOG_OVERHEAD_BYTES + header.getInt32(at + FIELD_AT.length);
    if (base !== next && (position === 0 || stamps.gaps === "corrupt")) break;
    if (header.getInt8(at + FIELD_AT.magic) !== MAGIC || size < HEADER_BYTES || size > bytes.left) break;
    if (last < base || last >= plan.next || !stamps.epochs.accepts(base, last, header.getInt32(at + FIELD_AT.epoch)))
      break;
    bytes.skip(plan.fromDisk ? CHECKSUM_FROM : size);
    if (plan.fromDisk && bytes.sum(size - CHECKSUM_FROM) !== header.getUint32(at + FIELD_AT.crc)) break;
    const isVerified = base === next || (bytes.left === 0 && !stamps.isRough);
    goodBytes = isVerified ? position + size : position;
    goodNext = isVerified ? last + 1 : next;
    next = last + 1;
  }
  if (goodBytes === plan.bytes || (stamps.isRough && goodBytes > 0)) return goodBytes;
  throw new LogError("corrupt-batch", `${pathAt(plan, goodBytes)} has a corrupt batch at ${goodNext}`, goodNext);
}

/**
 * Adjacent batches with raised base offsets confirm each other. This finds the first of them: the first batch that the
 * next two of `rest` both overlap. A single overlapping batch may itself be the corrupt one.
 * @returns its position, and the end offset of the batches before it
 */
function firstOverlapped(parts: readonly Uint8Array[], first: number, rest: Pieces) {
  const [one, two] = [rest.takeBatch(), rest.takeBatch()];
  if (one === null || two === null) return null;
  const bytes = new Pieces(parts);
  for (let position = 0, from = first, batch; (batch = bytes.takeBatch()) !== null; position += batch.size) {
    if (batch.last >= Math.max(one.base, two.base)) return { position, from };
    from = batch.last + 1;
  }
  return null;
}

function pathAt({ ranges }: ReadPlan, position: number): string {
  let end = 0;
  return ranges.find(({ bytes }) => (end += bytes) > position)?.file.path ?? "a segment";
}

const NO_HEADER: DataView = new DataView(new ArrayBuffer(0));

class Pieces {
  left: number;
  /** The view that contains the next batch header. Set by `peek`. */
  header = NO_HEADER;
  #viewed: Uint8Array | null = null;
  #part = 0;
  #at = 0;

  constructor(readonly parts: readonly Uint8Array[]) {
    this.left = bytesTotal(parts);
  }

  /** Puts the next header into `header`, copied only if it is split. @returns its position there */
  peek(): number {
    const here = this.parts[this.#part] as Uint8Array; // the caller has checked that a header remains
    const isSplit = here.length - this.#at < HEADER_BYTES;
    const bytes = isSplit
      ? Buffer.concat([here.subarray(this.#at), ...this.parts.slice(this.#part + 1)], HEADER_BYTES)
      : here;
    if (bytes !== this.#viewed) this.header = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#viewed = bytes;
    return isSplit ? 0 : this.#at;
  }

  /** Skips the next batch without verifying it. @returns null if it is incomplete */
  takeBatch(): { readonly base: number; readonly last: number; readonly size: number } | null {
    if (this.left < HEADER_BYTES) return null;
    const at = this.peek();
    const base = Number(this.header.getBigInt64(at));
    const last = base + this.header.getInt32(at + FIELD_AT.lastDelta);
    const size = LOG_OVERHEAD_BYTES + this.header.getInt32(at + FIELD_AT.length);
    if (size < HEADER_BYTES || size > this.left) return null;
    this.skip(size);
    return { base, last, size };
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
      // The cast is safe, because at least `count` bytes remain.
      const bytes = (this.parts[this.#part] as Uint8Array).subarray(this.#at, this.#at + wanted);
      sum = crc32c(bytes, sum);
      wanted -= bytes.length;
      this.skip(bytes.length);
    }
    return sum;
  }
}
