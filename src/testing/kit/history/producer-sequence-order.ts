/**
 * Orders one idempotent producer's batches in one partition by sequence number. Some clients (KafkaJS) reuse a failed
 * batch's sequence numbers for different records. Brokers detect retries only by sequence number, so they acknowledge
 * those records without writing them.
 */
import { getOrInsert } from "../../simulator/map-helpers.js";
import { acknowledgement, isRejected, type Sent } from "./sent-batches.js";

export interface Sequence {
  /** Maps each batch to the batch that must precede it in the log. */
  readonly previous: ReadonlyMap<Sent, Sent>;
  /** Acknowledged batches that the broker may have mistaken for a retry of different records. */
  readonly mistaken: ReadonlySet<Sent>;
  readonly reusesNumbers: boolean;
}

export const NO_SEQUENCE: Sequence = { previous: new Map(), mistaken: new Set(), reusesNumbers: false };

export function firstSequence({ batch }: Sent): number {
  return batch.header.baseSequence;
}

/** @param batches ordered by `firstSequence` */
export function sequenceOf(batches: readonly Sent[]): Sequence {
  const previous = new Map<Sent, Sent>();
  const byEnd = new Map<number, Sent[]>();
  const bySender = new Map<string, Sent[]>();
  let reusesNumbers = false;
  let end = 0;
  let firstFound = Infinity;
  for (const one of batches) {
    const first = firstSequence(one);
    const candidates = byEnd.get(first) ?? [];
    // A leader without state for a producer accepts any sequence number, so the producer's first batches may be missing
    // (docs/concepts/guarantees.md).
    const before =
      candidates.find(isFound) ??
      (firstFound < first || candidates.some(acknowledgement) ? candidates.at(-1) : undefined);
    if (before !== undefined && !before.isEarlier) previous.set(one, before);
    if (isFound(one)) firstFound = Math.min(firstFound, first);
    reusesNumbers ||= first < end;
    end = Math.max(end, first + one.batch.count);
    getOrInsert(byEnd, first + one.batch.count, () => []).push(one);
    getOrInsert(bySender, one.batch.sender, () => []).push(one);
  }
  const mistaken = [...bySender.values()].flatMap((rivals) =>
    rivals.filter((one) => {
      const ack = acknowledgement(one);
      if (ack === undefined || one.baseOffsets.includes(ack.offset)) return false;
      return rivals.some(
        (other) => other !== one && !isRejected(other) && other.attempts[0].call.sentMs <= ack.call.endedMs,
      );
    }),
  );
  return { previous, mistaken: new Set(mistaken), reusesNumbers };
}

function isFound({ baseOffsets }: Sent): boolean {
  return baseOffsets.length > 0;
}
