import type { Rule } from "./rule.js";

/** Checked for consumers with assigned partitions. Only compacted logs have gaps. */
export const pollSkip: Rule = {
  name: "poll-skip",
  source: "Jepsen's Kafka workload: int-poll-skip",
  says: "A consumer gets the record at the requested offset and all after it, without gaps.",
  watch({ allowances }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, offsets, position, logStart, reader } = entry.poll;
      if (allowances.mayLose(partition) || allowances.isCompacted(partition)) return;
      let expected = position;
      for (const offset of offsets) {
        if (offset > expected && logStart < offset)
          return violate(
            `${partition.text}: ${reader} requested offset ${position} and got ${offset}, expected ${expected}; the log begins at ${logStart}`,
          );
        expected = offset + 1;
      }
    };
  },
};
