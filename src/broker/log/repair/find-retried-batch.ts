/**
 * Recognizes a diverged batch by its retry. A deposed leader may have a batch that the producer later sent to its
 * successor. If that first attempt filled a corrupt range, the log would have the batch twice.
 */
import { readBatchHeader, splitBatches, type BatchHeader } from "../../../protocol/records/batch.js";
import type { LogState } from "../log-state.js";
import { scanStart, segmentOf } from "../read/find-batch.js";
import { scanIntact } from "../recover/find-first-corrupt-batch.js";
import type { Segment } from "../segment.js";

const hasSequence = ({ producerId, control }: BatchHeader): boolean => producerId >= 0n && !control;

/** The timestamp tells a retry from a producer that has expired, and has begun its sequence numbers again. */
const identityOf = (header: BatchHeader): string =>
  [header.producerId, header.producerEpoch, header.baseSequence, header.lastOffsetDelta, header.baseTimestamp].join();

/**
 * Scans the log only up to the next batch of each producer, because producers retry in order.
 * @param visit runs the scan of one segment
 * @returns the position in `batches` of the first one that the log has at or after `from`, or else their length
 */
export async function findRetriedBatch(
  state: LogState,
  batches: Uint8Array,
  from: number,
  visit: (segment: Segment, scan: () => Promise<unknown>) => Promise<unknown>,
): Promise<number> {
  const positions = new Map<string, number>();
  const producers = new Set<bigint>();
  for (const { position } of splitBatches(batches).spans) {
    const header = readBatchHeader(batches, position);
    if (!hasSequence(header)) continue;
    positions.set(identityOf(header), position);
    producers.add(header.producerId);
  }
  let first = batches.length;
  const compare = (header: BatchHeader): boolean => {
    if (header.baseOffset >= from && hasSequence(header) && producers.delete(header.producerId))
      first = Math.min(first, positions.get(identityOf(header)) ?? first);
    return producers.size > 0;
  };
  for (const segment of state.segments.slice(segmentOf(state.segments, from))) {
    if (producers.size === 0) break;
    await visit(segment, async () => {
      const begin = await state.services.searches.later(scanStart(state, segment, from));
      await scanIntact(state, segment, { ...begin, passesKnown: true }, compare);
    });
  }
  return first;
}
