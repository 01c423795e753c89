import { mayRepeat } from "./producer-expiry.js";
import { valueText, writeText } from "./history.js";
import { copiesMax, type Rule } from "./rule.js";

/** A leader may append a batch again after the state of its idempotent producer has expired. */
export const duplicate: Rule = {
  name: "duplicate",
  source: "KIP-98; Jepsen's Kafka workload: duplicate",
  says: "A record of an idempotent producer is in the log only once, any other at most as often as it was sent and not refused.",
  watch({ allowances, observed, cover }, violate) {
    return (entry) => {
      if (entry.f !== "poll" || allowances.mayLose(entry.poll.partition)) return;
      for (const { write, isNew, offset, value } of observed.polled) {
        if (!isNew || write === null || write.places.length <= copiesMax(write)) continue;
        if (write.writer.idempotent && mayRepeat(allowances, write, write.places)) {
          cover("batch taken again from a forgotten producer");
          continue;
        }
        return violate(
          `${entry.poll.partition.text}: ${valueText(value)} at offset ${offset}: its batch is at ${write.places.join(" and ")}: ${writeText(write)}`,
        );
      }
    };
  },
};
