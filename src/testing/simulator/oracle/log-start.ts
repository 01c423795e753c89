import type { Rule, RuleContext } from "./rule.js";

export const logStart: Rule = {
  name: "log-start",
  source: "KIP-107",
  says: "The log start offset advances only by retention or DeleteRecords, and deleted records stay deleted.",
  watch({ allowances }, violate) {
    const asked = new Map<number, number>();
    const left = new Map<number, number>();
    const check = (partition: Parameters<RuleContext["allowances"]["hasRetention"]>[0], start: number) => {
      if (!allowances.hasRetention(partition) && start > (asked.get(partition.number) ?? 0))
        violate(`${partition.text} begins at ${start}, but records were not deleted up to there`);
    };
    return (entry) => {
      if (entry.f === "admin" && entry.op.work.kind === "trim") {
        const { work } = entry.op;
        const key = work.partition.number;
        if (entry.type === "invoke") asked.set(key, Math.max(asked.get(key) ?? 0, work.offset));
        else if (entry.type === "ok") {
          if (work.lowWatermark < work.offset)
            violate(
              `${work.partition.text}: records up to ${work.offset} were deleted, yet the log begins at ${work.lowWatermark}`,
            );
          left.set(key, Math.max(left.get(key) ?? 0, work.lowWatermark));
        }
      } else if (entry.f === "start") check(entry.shown.partition, entry.shown.start);
      else if (entry.f === "poll" && entry.poll.logStart >= 0) check(entry.poll.partition, entry.poll.logStart);
      else if (entry.f === "final-log") {
        const { partition, start } = entry.log;
        check(partition, start);
        const least = left.get(partition.number) ?? 0;
        if (start < least) violate(`${partition.text} begins at ${start}, but records up to ${least} were deleted`);
      }
    };
  },
};
