/** Applies one member's acknowledgements for one partition atomically. The errors match Apache Kafka 4.3. */
import { unreachable } from "../../../platform/base/assert.js";
import { RENEW_SETTING } from "../../../platform/base/stable-error-message-phrases.js";
import { givenUp, inState, released, rewriteSpans } from "./ranges.js";
import type { Delay, InFlight, Limits, Range, Span } from "./ranges.js";

/** The acknowledgement types, indexed by their protocol code. */
export const ACKNOWLEDGE_TYPES = ["gap", "accept", "release", "reject", "renew"] as const;
export type AcknowledgeType = (typeof ACKNOWLEDGE_TYPES)[number];

export interface Acknowledgement extends Span {
  readonly type: AcknowledgeType;
  /** The reason for a rejection, which is included in the dead letter. */
  readonly reason: string | null;
  /** The redelivery delay of a release. */
  readonly delay?: Delay;
}

export interface Acknowledger {
  readonly memberId: string;
  /** When a renewed lock ends; null if the group does not allow renewals. */
  readonly renewUntilMs: number | null;
}

export type Acknowledged =
  | { readonly ok: true; readonly state: InFlight }
  | { readonly ok: false; readonly error: "INVALID_RECORD_STATE" | "INVALID_REQUEST"; readonly message: string };

/**
 * Offsets below the start offset are already complete and are ignored, so that a retry succeeds.
 * @param acknowledgements in ascending offset order
 */
export function acknowledge(
  state: InFlight,
  acknowledgements: readonly Acknowledgement[],
  by: Acknowledger,
  limits: Limits,
): Acknowledged {
  const wanted = acknowledgements.filter(({ last }) => last >= state.start);
  let at = 0;
  let next = -Infinity;
  for (const { first, last, type } of wanted) {
    if (last >= state.end) {
      const error = state.ranges.length === 0 ? "INVALID_RECORD_STATE" : "INVALID_REQUEST";
      return { ok: false, error, message: `Offset ${Math.max(first, state.end)} has not been acquired.` };
    }
    if (first < next) return invalid(`Offset ${first} is acknowledged twice.`);
    next = last + 1;
    while ((state.ranges[at]?.last ?? Infinity) < first) at++;
    for (let i = at, range = state.ranges[i]; range !== undefined && range.first <= last; range = state.ranges[++i])
      if (range.lock?.holder.memberId !== by.memberId) return invalid(notHeld(range, Math.max(first, range.first)));
    if (type === "renew" && by.renewUntilMs === null)
      return invalid(`Locks cannot be renewed: the group has ${RENEW_SETTING}=false.`);
  }
  return { ok: true, state: rewriteSpans(state, wanted, (part, one) => applied(part, one, by, limits)) };
}

const invalid = (message: string): Acknowledged => ({ ok: false, error: "INVALID_RECORD_STATE", message });

function notHeld({ state }: Range, offset: number): string {
  if (state === "acquired") return `Offset ${offset} is acquired by another member.`;
  if (state === "available") return `Offset ${offset} is no longer acquired: it was released, or its lock has expired.`;
  return `Offset ${offset} is already ${state}.`;
}

function applied(part: Range, { type, reason, delay }: Acknowledgement, by: Acknowledger, limits: Limits): Range {
  switch (type) {
    case "gap":
      return inState(part, "archived");
    case "accept":
      return inState(part, "acknowledged");
    case "release": {
      const next = released(part, limits);
      return next.state === "available" && delay !== undefined ? { ...next, delay } : next;
    }
    case "reject":
      return givenUp(part, { cause: "rejected", reason });
    case "renew":
      return { ...part, lock: part.lock && { ...part.lock, untilMs: by.renewUntilMs ?? part.lock.untilMs } };
    default:
      return unreachable(type);
  }
}
