/**
 * Merges record states. For each record the more advanced state wins, regardless of arrival order. The merge is
 * commutative, associative and idempotent, so a retried or late write undoes nothing.
 */
import { DELIVERY_STATE, type StateBatch } from "../persister.js";

const COUNT_MAX = 0x7fff;

/**
 * @param stored ascending, without overlaps
 * @param added  in any order; they may overlap
 * @returns ascending, without overlaps, none below `startOffset`, equal neighbours joined
 */
export function mergeBatches(
  stored: readonly StateBatch[],
  added: readonly StateBatch[],
  startOffset: number,
): readonly StateBatch[] {
  return mergeOrdered(stored, ordered(added), startOffset);
}

export function isValidBatch({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch): boolean {
  return (
    firstOffset >= 0 &&
    firstOffset <= lastOffset &&
    lastOffset < Number.MAX_SAFE_INTEGER &&
    deliveryState >= DELIVERY_STATE.available &&
    deliveryState <= DELIVERY_STATE.archived &&
    deliveryCount >= 0 &&
    deliveryCount <= COUNT_MAX
  );
}

/**
 * Compares states before delivery counts. Kafka compares counts first, so a late release can undo an acknowledgement.
 */
function isFurther(a: StateBatch, b: StateBatch): boolean {
  return (stageOf(a) - stageOf(b) || a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState) > 0;
}

function stageOf({ deliveryState }: StateBatch): number {
  if (deliveryState <= DELIVERY_STATE.acquired) return 0;
  return deliveryState === DELIVERY_STATE.archiving ? 1 : 2;
}

function ordered(batches: readonly StateBatch[]): readonly StateBatch[] {
  if (batches.every((batch, i) => batch.firstOffset > (batches[i - 1]?.lastOffset ?? -1))) return batches;
  const half = batches.length >> 1;
  return half === 0 ? batches : mergeOrdered(ordered(batches.slice(0, half)), ordered(batches.slice(half)), 0);
}

/** Merges two sorted lists in one pass. `from` is the first offset that has not been merged yet. */
function mergeOrdered(left: readonly StateBatch[], right: readonly StateBatch[], from: number): StateBatch[] {
  const merged: StateBatch[] = [];
  for (let i = 0, j = 0; ;) {
    while ((left[i]?.lastOffset ?? Infinity) < from) i++;
    while ((right[j]?.lastOffset ?? Infinity) < from) j++;
    const a = left[i];
    const b = right[j];
    const aFirst = Math.max(from, a?.firstOffset ?? Infinity);
    const bFirst = Math.max(from, b?.firstOffset ?? Infinity);
    const overlap = a !== undefined && b !== undefined && aFirst === bFirst;
    const winner = (overlap ? isFurther(a, b) : aFirst < bFirst) ? a : b;
    if (winner === undefined) return merged;
    const last = overlap
      ? Math.min(a.lastOffset, b.lastOffset)
      : Math.min(winner.lastOffset, Math.max(aFirst, bFirst) - 1);
    append(merged, winner, Math.min(aFirst, bFirst), last);
    from = last + 1;
  }
}

function append(merged: StateBatch[], batch: StateBatch, firstOffset: number, lastOffset: number): void {
  const { deliveryState, deliveryCount } = batch;
  const before = merged.at(-1);
  if (
    before?.lastOffset === firstOffset - 1 &&
    before.deliveryState === deliveryState &&
    before.deliveryCount === deliveryCount
  )
    merged[merged.length - 1] = { firstOffset: before.firstOffset, lastOffset, deliveryState, deliveryCount };
  else if (firstOffset === batch.firstOffset && lastOffset === batch.lastOffset) merged.push(batch);
  else merged.push({ firstOffset, lastOffset, deliveryState, deliveryCount });
}
