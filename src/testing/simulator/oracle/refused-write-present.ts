import { writeText } from "./history.js";
import type { Rule } from "./rule.js";

export const refusedWritePresent: Rule = {
  name: "refused-write-present",
  source: "Kafka's error codes: outcomes.ts lists the definite ones",
  says: "A batch that was definitely refused never appears in the log.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f === "write" && entry.type === "fail" && entry.write.places.length > 0)
        violate(
          `${entry.write.partition.text}: refused, but read at ${entry.write.places.join(" and ")}: ${writeText(entry.write)}`,
        );
      if (entry.f !== "poll") return;
      for (const { write, offset } of observed.polled)
        if (write !== null && write.outcome === "fail")
          return violate(`${entry.poll.partition.text}: offset ${offset} holds a record of ${writeText(write)}`);
    };
  },
};
