/**
 * The in-flight state as the share coordinator stores it. Locks are not stored: an acquired record is stored as
 * available, with its incremented delivery count.
 */
import { DELIVERY_STATE, type StateBatch } from "../persister.js";
import { inFlight, inState, undelivered } from "./ranges.js";
import type { InFlight, Limits, Range } from "./ranges.js";

export interface Stored {
  readonly startOffset: number;
  /** Ascending, without overlaps. Records that were never delivered are left out. */
  readonly stateBatches: readonly StateBatch[];
}

export function toStored({ start, ranges }: InFlight): Stored {
  const stateBatches: StateBatch[] = [];
  for (const { first, last, state, deliveryCount } of ranges) {
    if (state === "available" && deliveryCount === 0) continue;
    const deliveryState = DELIVERY_STATE[state === "acquired" ? "available" : state];
    const batch = { firstOffset: first, lastOffset: last, deliveryState, deliveryCount };
    const before = stateBatches.at(-1);
    if (before?.lastOffset === first - 1 && isAlike(before, batch))
      stateBatches[stateBatches.length - 1] = { ...before, lastOffset: last };
    else stateBatches.push(batch);
  }
  return { startOffset: start, stateBatches };
}

const isAlike = (a: StateBatch, b: StateBatch): boolean =>
  a.deliveryState === b.deliveryState && a.deliveryCount === b.deliveryCount;

/** The batches of `next` that `before` does not have. */
export function changedBatches(before: Stored, next: Stored): readonly StateBatch[] {
  let i = 0;
  return next.stateBatches.filter((batch) => {
    while ((before.stateBatches[i]?.lastOffset ?? Infinity) < batch.lastOffset) i++;
    const known = before.stateBatches[i];
    return known === undefined || known.firstOffset > batch.firstOffset || !isAlike(known, batch);
  });
}

export function fromStored({ startOffset, stateBatches }: Stored, limits: Limits): InFlight {
  const ranges: Range[] = [];
  let end = startOffset;
  for (const batch of stateBatches) {
    if (batch.lastOffset < end) continue;
    if (batch.firstOffset > end) ranges.push(undelivered({ first: end, last: batch.firstOffset - 1 }));
    ranges.push(rangeOf({ ...batch, firstOffset: Math.max(end, batch.firstOffset) }, limits));
    end = batch.lastOffset + 1;
  }
  return inFlight(ranges, end);
}

function rangeOf({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch, limits: Limits): Range {
  const range = { ...undelivered({ first: firstOffset, last: lastOffset, isLoaded: true }), deliveryCount };
  if (deliveryState === DELIVERY_STATE.acknowledged) return inState(range, "acknowledged");
  if (deliveryState === DELIVERY_STATE.archived) return inState(range, "archived");
  if (deliveryState !== DELIVERY_STATE.archiving) return range;
  // The cause is not stored, so it is inferred from the delivery count.
  const cause = deliveryCount >= limits.deliveryCountLimit ? "delivery-limit" : "rejected";
  return { ...range, state: "archiving", letter: { cause, reason: null, isSending: false } };
}
