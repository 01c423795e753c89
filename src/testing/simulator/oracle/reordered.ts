import { mayHaveExpired } from "./producer-expiry.js";
import { type Write, writeText } from "./history.js";
import type { Rule } from "./rule.js";

/** A leader accepts a batch out of sequence only after the producer's state has expired. */
export const reordered: Rule = {
  name: "reordered",
  source: "KIP-98",
  says: "Batches of an idempotent producer are in the log in the order in which it sent them, without gaps.",
  watch({ allowances, observed }, violate) {
    return (entry) => {
      if (entry.f === "poll") {
        if (allowances.mayLose(entry.poll.partition)) return;
        for (const { write, isNew } of observed.polled) {
          if (!isNew || write === null || !write.writer.idempotent) continue;
          let before = write.before;
          for (let i = 0; before !== null && before.places.length === 0 && i < LOOK_BACK_MAX; i++)
            before = before.before;
          if (before !== null) compare(before, write);
        }
      } else if (entry.f === "final-log") {
        const { partition, start } = entry.log;
        if (allowances.mayLose(partition) || allowances.isCompacted(partition)) return;
        for (const writer of observed.writers.values()) {
          if (!writer.idempotent) continue;
          for (const write of writer.writes) if (write.partition === partition) check(write, start);
        }
      }
    };

    function check(write: Write, start: number): void {
      const { before } = write;
      if (write.places.length === 0 || before === null) return;
      if (before.places.length > 0) return compare(before, write);
      // It may have been deleted, or lost with a leader that had both if acks=1.
      if (start > 0 || before.acks !== -1) return;
      const place = first(write);
      const last = lastBelow(write, place);
      if (last === null || !mayHaveExpired(allowances, last, write, place))
        violate(
          `${write.partition.text}: ${writeText(write)} is at ${place}, but the batch before it is missing: ${writeText(before)}`,
        );
    }

    function compare(before: Write, write: Write): void {
      const [earlier, place] = [first(before), first(write)];
      if (earlier > place && !mayHaveExpired(allowances, write, before, earlier))
        violate(
          `${write.partition.text}: ${writeText(write)} is at ${place}, before ${writeText(before)} at ${before.places.join(" and ")}`,
        );
    }
  },
};

const LOOK_BACK_MAX = 50;

function first({ places }: Write): number {
  return Math.min(...places);
}

/** The producer's last batch in the log before the one at `place`. */
function lastBelow(write: Write, place: number): Write | null {
  let last: Write | null = null;
  let at = -1;
  for (const one of write.writer.writes) {
    if (one.partition !== write.partition) continue;
    for (const taken of one.places) if (taken < place && taken > at) [last, at] = [one, taken];
  }
  return last;
}
