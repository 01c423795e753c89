import type { Rule } from "./rule.js";
import { ReportedEnds } from "./reported-ends.js";

/** Records of a transaction are above it until the transaction has ended, so it cannot decrease while the leader stays the same. */
export const lastStable: Rule = {
  name: "last-stable",
  source: "KIP-98; KAFKA-9807",
  says: "The last stable offset is never above the high watermark and does not decrease within a leader epoch, and read_committed consumers get no record beyond it. After recovery it reaches the end of the log.",
  watch({ allowances }, violate) {
    const reported = new ReportedEnds();
    return (entry) => {
      if (entry.f === "final-log") {
        const { partition, committed, end } = entry.log;
        if (committed !== undefined && committed.lastStable < end && !allowances.mayLose(partition))
          violate(
            `${partition.text}: the last stable offset stays at ${committed.lastStable} although the cluster has recovered and all transactions have timed out; the log ends at ${end}`,
          );
      }
      if (entry.f !== "poll" || entry.poll.committed === undefined) return;
      const { partition, epoch, invokedMs, reader, highWatermark, last } = entry.poll;
      const { lastStable: end } = entry.poll.committed;
      const what = `${partition.text}: ${reader} got last stable offset ${end} in epoch ${epoch}`;
      if (end > highWatermark) return violate(`${what} with high watermark ${highWatermark}`);
      if (last >= end) return violate(`${what} with records up to ${last}`);
      if (entry.poll.follower !== undefined) return; // it may lag
      const before = reported.larger(partition, end, { invokedMs, epochs: (then) => then === epoch && epoch >= 0 });
      if (before !== null && !allowances.mayLose(partition))
        return violate(
          `${what}, but ${before.by} had got ${before.end} at ${Math.round(before.atMs)} ms, before that request`,
        );
      reported.note(partition, { atMs: entry.atMs, end, epoch, by: reader });
    };
  },
};
