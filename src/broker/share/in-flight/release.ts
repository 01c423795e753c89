/** What happens to in-flight records without an acknowledgement: locks begin and end, and dead letters are written. */
import type { DeadRecords } from "../dead-letters/dead-letters.js";
import { inState, isAvailable, NOT_STARTED, released, rewriteSpans, rewriteWhere } from "./ranges.js";
import type { Delay, Holder, InFlight, Limits, Range } from "./ranges.js";

const isUnsent = ({ lock }: Range, holder: Holder): boolean => lock?.holder === holder && lock.untilMs === NOT_STARTED;

/** The records of this acquisition leave now. */
export function startLocks(state: InFlight, holder: Holder, untilMs: number): InFlight {
  const lock = { holder, untilMs };
  return rewriteWhere(
    state,
    (range) => isUnsent(range, holder),
    (range) => ({ ...range, lock }),
  );
}

/** The records of this acquisition will not leave, so it is no delivery. */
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

/** Infinity if no lock runs. */
export function nextExpiryMs({ ranges }: InFlight): number {
  return ranges.reduce((earliest, { lock }) => Math.min(earliest, lock?.untilMs ?? Infinity), Infinity);
}

/** The member's session has ended. The deliveries count: a record may be what has crashed it. */
export function releaseMember(state: InFlight, memberId: string, limits: Limits): InFlight {
  return rewriteWhere(
    state,
    ({ lock }) => lock?.holder.memberId === memberId && lock.untilMs !== NOT_STARTED,
    (range) => released(range, limits),
  );
}

/** Available records without a delivery left: the previous leader had handed them out for the last time, or the limit was lowered. */
export function giveUpExhausted(state: InFlight, limits: Limits): InFlight {
  return rewriteWhere(
    state,
    (range) => isAvailable(range) && range.deliveryCount >= limits.deliveryCountLimit,
    (range) => released(range, limits),
  );
}

/** The archiving records whose letters nobody is writing yet. They are marked, so that each is returned once. */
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
