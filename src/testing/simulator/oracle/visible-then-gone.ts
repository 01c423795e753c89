import { type FinalLog, valueText } from "./history.js";
import type { Rule } from "./rule.js";

export const visibleThenGone: Rule = {
  name: "visible-then-gone",
  source: "KIP-320",
  says: "A record that a consumer has read stays in the log, at its offset.",
  watch({ allowances, observed }, violate) {
    function check(log: FinalLog): void {
      const seen = observed.values(log.partition);
      for (let at = log.start; at < seen.length; at++) {
        const value = seen[at];
        if (log.values[at - log.start] === undefined && allowances.isCompacted(log.partition)) continue;
        if (value !== undefined && log.values[at - log.start] !== value)
          return violate(
            `${log.partition.text}: offset ${at} held ${valueText(value)}, and ${valueText(log.values[at - log.start])} at the end; the log is ${log.start}..${log.end}`,
          );
      }
    }
    return (entry) => {
      if (entry.f === "out-of-range" && entry.refused.follower === undefined) {
        const { partition, position, start, reader, epoch } = entry.refused;
        if (start <= position && !allowances.mayLose(partition))
          violate(
            `${partition.text}: ${reader} has read up to ${position}, but got OFFSET_OUT_OF_RANGE in epoch ${epoch}; the log begins at ${start}`,
          );
      } else if (entry.f === "final-log" && !allowances.mayLose(entry.log.partition)) check(entry.log);
    };
  },
};
