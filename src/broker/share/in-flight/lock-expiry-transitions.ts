/**
 * State transitions of in-flight records that need no acknowledgement: starting and expiring locks, and dead-lettering.
 */
import type { DeadRecords } from "../dead-letters/dead-letters.js";
import { inState, isAvailable, NOT_STARTED, released, rewriteSpans, rewriteWhere } from "./ranges.js";
import type { Delay, Holder, InFlight, Limits, Range } from "./ranges.js";

const isUnsent = ({ lock }: Range, holder: Holder): boolean => lock?.holder === holder && lock.untilMs === NOT_STARTED;

/** Starts the lock timeout when the acquired records are sent to the member. */
export function startLocks(state: InFlight, holder: Holder, untilMs: number): InFlight {
  const lock = { holder, untilMs };
  return rewriteWhere(
    state,
    (range) => isUnsent(range, holder),
    (range) => ({ ...range, lock }),
  );
}

/** Undoes an acquisition whose records will not be sent, so that it does not count as a delivery. */
export function undoAcquisition(state: InFlight, holder: Holder): InFlight {
  return rewriteWhere(
    state,
    (range) => isUnsent(range, holder),
    (range) => ({ ...inState(range, "available"), deliveryCount: range.deliveryCount - 1 }),
  );
}

export function expireLocks(state: InFlight, nowMs: number, limits: Limits): InFlight {
  return rewriteWhere(
    state,
    ({ lock }) => lock !== null && lock.untilMs <= nowMs,
    (range) => released(range, limits),
  );
}

export function endDelay(state: InFlight, delay: Delay): InFlight {
  return rewriteWhere(
    state,
    (range) => range.delay === delay,
    (range) => ({ ...range, delay: "over" }),
  );
}

/** Returns the earliest lock expiration, or Infinity if no lock has started. */
export function nextExpiryMs({ ranges }: InFlight): number {
  return ranges.reduce((earliest, { lock }) => Math.min(earliest, lock?.untilMs ?? Infinity), Infinity);
}

/**
 * Releases a member's records when its session ends. The deliveries still count, because a record may have crashed it.
 */
export function releaseMember(state: InFlight, memberId: string, limits: Limits): InFlight {
  return rewriteWhere(
    state,
    ({ lock }) => lock?.holder.memberId === memberId && lock.untilMs !== NOT_STARTED,
    (range) => released(range, limits),
  );
}

/**
 * Starts archiving available records that have reached the delivery limit. They occur if the previous leader made the
 * last delivery, or if the limit was lowered.
 */
export function giveUpExhausted(state: InFlight, limits: Limits): InFlight {
  return rewriteWhere(
    state,
    (range) => isAvailable(range) && range.deliveryCount >= limits.deliveryCountLimit,
    (range) => released(range, limits),
  );
}

/** Returns the archiving records whose dead letters are not being written yet, and marks them as being written. */
export function takeLetters(before: InFlight): { readonly state: InFlight; readonly letters: readonly DeadRecords[] } {
  const letters: DeadRecords[] = [];
  const state = rewriteWhere(
    before,
    ({ letter }) => letter?.isSending === false,
    (range) => {
      const { first: firstOffset, last: lastOffset, deliveryCount, letter } = range;
      if (letter === null) return range;
      letters.push({ firstOffset, lastOffset, deliveryCount, cause: letter.cause, reason: letter.reason });
      return { ...range, letter: { ...letter, isSending: true } };
    },
  );
  return { state, letters };
}

export function onLettersWritten(state: InFlight, letters: readonly DeadRecords[]): InFlight {
  const spans = letters.map(({ firstOffset, lastOffset }) => ({ first: firstOffset, last: lastOffset }));
  return rewriteSpans(state, spans, (part) => inState(part, "archived"));
}
