/**
 * Divides the unread rest of a verified block into ranges that can be downloaded and verified on their own. The index
 * has a checksum only for the whole block. No I/O.
 */
import { crc32c } from "../../platform/base/crc32c.js";
import type { BlockLocation } from "./remote-log.js";
import { headersOf } from "./select-batches.js";

/** @returns consecutive places from offset `from` to the block's last record. Each but the last has `minBytes`. */
export function sliceBlock(
  location: BlockLocation,
  batches: Uint8Array,
  from: number,
  minBytes: number,
): BlockLocation[] {
  const slices: BlockLocation[] = [];
  let [base, start] = [from, 0];
  for (const [header, position] of headersOf(batches)) {
    const [next, end] = [header.lastOffset + 1, position + header.bytes];
    if (next <= from) start = end;
    if (next <= from || header.recordCount === 0 || (end - start < minBytes && next < location.entry.recordsEnd))
      continue;
    const range = { position: location.entry.position + start, bytes: end - start, abortedBytes: 0 };
    const crc = crc32c(batches.subarray(start, end));
    slices.push({ ...location, entry: { ...location.entry, ...range, base, next, recordsEnd: next, crc } });
    [base, start] = [next, end];
  }
  return slices;
}
