import { type Write, writeText } from "./history.js";
import type { Rule } from "./rule.js";

/** A leader remembers so many of a producer's latest batches in a partition. A batch that was delayed at a replaced leader may be older. */
const REMEMBERED = 5;

/**
 * This applies to new batches and to retries. After a producer's state has expired, a leader accepts any batch; this one
 * is out of order only if another one was accepted first.
 */
export const sequenceForgotten: Rule = {
  name: "sequence-forgotten",
  source: "KIP-98",
  says: "After an acknowledged batch of an idempotent producer, the next one is never rejected as out of order.",
  watch({ allowances }, violate) {
    return (entry) => {
      if (entry.f !== "sequence-broken") return;
      const { write } = entry;
      const { before } = write;
      if (write.acks !== -1 || allowances.mayLose(write.partition)) return;
      if (
        before !== null &&
        (before.outcome !== "ok" ||
          (allowances.producerExpiresMs(before.sentMs) <= entry.atMs && mayBeOvertaken(write)))
      )
        return;
      if (
        write.writer.writes.filter(
          (one) => one.partition === write.partition && one.index > write.index && one.attempts > 0, // including those without a response yet
        ).length >= REMEMBERED
      )
        return;
      violate(
        `${write.partition.text}: ${writeText(write)} was rejected as out of order although the batch before it was acknowledged: ${before === null ? "none" : writeText(before)}`,
      );
    };
  },
};

/** Whether another batch of its producer may have been accepted first. */
function mayBeOvertaken(write: Write): boolean {
  return write.writer.writes.some(
    (one) =>
      one.partition === write.partition &&
      (one.index > write.index ? one.attempts > 0 : one !== write && one.attempts > 1),
  );
}
