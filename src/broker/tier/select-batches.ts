/** Finds batches in a verified block. No I/O. */
import { type BatchHeader, readBatchHeader } from "../../protocol/records/batch.js";
import { abortedIn } from "../log/producers/aborted-transaction-index-format.js";
import type { ReadRecords } from "../log/read/read-records.js";
import { inMemory } from "../replication/leader/tiered-reads.js";
import type { TierRange } from "../replication/tier-interface.js";
import type { BlockContent } from "./remote-log.js";

export function* headersOf(batches: Uint8Array): Generator<readonly [BatchHeader, position: number]> {
  for (let position = 0; position < batches.length;) {
    const header = readBatchHeader(batches, position);
    yield [header, position];
    position += header.bytes;
  }
}

/** Selects whole batches as a read of the local log would, skipping leading batches without records. */
export function selectBatches({ batches, aborted }: BlockContent, range: TierRange): ReadRecords {
  let [start, bytes, begin, next] = [0, 0, range.from, range.from];
  for (const [header, position] of headersOf(batches)) {
    const isFirst = bytes === 0;
    if (isFirst && (header.lastOffset < range.from || header.recordCount === 0)) continue;
    if (header.baseOffset >= range.upTo) break;
    if (bytes + header.bytes > range.maxBytes && !(isFirst && range.wholeFirstBatch)) break;
    if (isFirst) [start, begin] = [position, Math.max(range.from, header.baseOffset)];
    bytes += header.bytes;
    next = header.lastOffset + 1;
  }
  const view = batches.subarray(start, start + bytes);
  // A response accounts only for its own size, so it must not keep a much larger block alive.
  const part = 2 * bytes < batches.length ? new Uint8Array(view) : view;
  return { ...inMemory([part], begin, next), aborted: abortedIn(aborted, begin, next) };
}
