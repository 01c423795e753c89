/** A follower's checks of fetched batches before it appends them. */
import { isIntact, readBatchHeader, splitBatches, type BatchHeader } from "../../../protocol/records/batch.js";
import type { LogState } from "../log-state.js";
import { LogError } from "../types.js";

/**
 * Returns the headers of the complete batches that a follower may append, in order. Batches with a leader epoch above
 * `fetchEpoch` are excluded (KAFKA-18723).
 *
 * @throws LogError "corrupt-batch" or "not-contiguous", in which case nothing may be appended
 */
export function checkFetched(batches: Uint8Array, log: LogState, fetchEpoch: number): BatchHeader[] {
  const { spans, end } = splitBatches(batches);
  if (end.reason === "bad-length" || end.reason === "bad-magic")
    throw new LogError("corrupt-batch", `invalid fetched batch: ${end.reason}`, log.end);
  const headers: BatchHeader[] = [];
  let next = log.end;
  let lastEpoch = log.epochs.last;
  for (const span of spans) {
    const header = readBatchHeader(batches, span.position);
    if (header.leaderEpoch > fetchEpoch) break;
    if (!isIntact(batches, span.position, span.bytes))
      throw new LogError(
        "corrupt-batch",
        `fetched batch ${header.baseOffset} has an invalid checksum`,
        header.baseOffset,
      );
    if (header.baseOffset < next || header.lastOffsetDelta < 0)
      throw new LogError(
        "not-contiguous",
        `fetched batch starts at offset ${header.baseOffset}, but the next expected offset is ${next}`,
        header.baseOffset,
      );
    if (header.leaderEpoch < lastEpoch)
      throw new LogError(
        "not-contiguous",
        `leader epoch ${header.leaderEpoch} of batch ${header.baseOffset} is lower than the previous epoch ${lastEpoch}`,
        header.baseOffset,
      );
    lastEpoch = header.leaderEpoch;
    next = header.lastOffset + 1;
    headers.push(header);
  }
  return headers;
}
