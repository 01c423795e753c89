import { MARKER, valueText, writeText } from "./history.js";
import type { Rule } from "./rule.js";

export const badBytes: Rule = {
  name: "bad-bytes",
  source: "Kafka's record format: each batch has a checksum",
  says: "Consumers get only records that producers sent to that partition, complete, and in batches with valid checksums.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, reader, damage } = entry.poll;
      if (damage !== null) return violate(`${partition.text}: ${reader}: ${damage}`);
      for (const { offset, value, write } of observed.polled) {
        if (value === MARKER) continue;
        if (write === null)
          return violate(`${partition.text}: offset ${offset} holds ${valueText(value)}, which was never sent`);
        if (write.partition.topic !== partition.topic || write.partition.index !== partition.index)
          return violate(
            `${partition.text}: offset ${offset} holds a record for ${write.partition.text}: ${writeText(write)}`,
          );
      }
    };
  },
};
