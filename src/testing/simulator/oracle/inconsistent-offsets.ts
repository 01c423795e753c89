import { mayRepeat } from "./producer-expiry.js";
import { valueText, type Write, writeText } from "./history.js";
import type { Rule } from "./rule.js";

export const inconsistentOffsets: Rule = {
  name: "inconsistent-offsets",
  source: "Jepsen's Kafka workload: inconsistent-offsets",
  says: "An offset always has the same record for all consumers, and a record is at the offset of its acknowledgement.",
  watch({ allowances, observed }, violate) {
    const elsewhere = (write: Write) => {
      if (write.outcome !== "ok" || write.offset < 0 || write.places.length === 0) return;
      if (!write.writer.idempotent && write.attempts > 1) return; // earlier attempts may be in the log too; lost-write.ts checks the acknowledged one
      if (
        write.places.includes(write.offset) ||
        (write.writer.idempotent && mayRepeat(allowances, write, [...write.places, write.offset]))
      )
        return;
      violate(
        `${write.partition.text}: read at offset ${write.places.join(" and ")}, acknowledged elsewhere: ${writeText(write)}`,
      );
    };
    return (entry) => {
      if (entry.f === "write" && entry.type === "ok" && !allowances.mayLose(entry.write.partition))
        elsewhere(entry.write);
      if (entry.f !== "poll" || allowances.mayLose(entry.poll.partition)) return;
      for (const { offset, value, before, write, isNew } of observed.polled) {
        if (before !== undefined && before !== value)
          return violate(
            `${entry.poll.partition.text}: offset ${offset} held ${valueText(before)}, and now ${valueText(value)} for ${entry.poll.reader} in epoch ${entry.poll.epoch}`,
          );
        if (isNew && write !== null) elsewhere(write);
      }
    };
  },
};
