import { assembleBatch } from "../../../protocol/records/build-batch.js";

const OFFSETS_MAX = 0x7fffffff;
const NOTHING = { attributes: 0, recordCount: 0, baseTimestamp: -1, maxTimestamp: -1 };
const NOBODY = { producerId: -1n, producerEpoch: -1, baseSequence: -1 };

/**
 * Builds the fewest empty batches that cover [base, next). They replace lost records, and consumers skip them like the
 * empty batches that compaction leaves.
 */
export function emptyBatches(
  range: { readonly base: number; readonly next: number },
  leaderEpoch: number,
): Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (let baseOffset = range.base; baseOffset < range.next; baseOffset += OFFSETS_MAX) {
    const lastOffsetDelta = Math.min(range.next - baseOffset, OFFSETS_MAX) - 1;
    batches.push(assembleBatch(new Uint8Array(0), { ...NOTHING, ...NOBODY, baseOffset, lastOffsetDelta, leaderEpoch }));
  }
  return batches;
}
