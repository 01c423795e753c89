import type { Rule } from "./rule.js";
import { ReportedEnds } from "./reported-ends.js";

/**
 * Checked for requests that were sent after an earlier response: within a leader epoch, and for ListOffsets also across
 * epochs, since a new leader returns OFFSET_NOT_AVAILABLE until it knows the previous high watermark. A replaced leader
 * may still return an older end, and so may a follower.
 */
export const endGoesBack: Rule = {
  name: "end-goes-back",
  source: "KIP-207",
  says: "The high watermark that clients see does not decrease, not even with a new leader.",
  watch({ allowances }, violate) {
    const reported = new ReportedEnds();
    return (entry) => {
      if (entry.f !== "poll" && entry.f !== "end") return;
      const shown = entry.f === "end" ? entry.shown : { ...entry.poll, end: entry.poll.highWatermark, fetched: true };
      const { partition, epoch, end, invokedMs, reader, fetched } = shown;
      if (epoch < 0 || end < 0 || shown.follower !== undefined) return;
      const before = reported.larger(partition, end, {
        invokedMs,
        epochs: (then) => then === epoch || (!fetched && then < epoch),
      });
      if (before !== null && !allowances.mayLose(partition))
        return violate(
          `${partition.text}: ${reader} got end ${end} in epoch ${epoch}, but ${before.by} had got ${before.end} in epoch ${before.epoch} at ${Math.round(before.atMs)} ms, before that request`,
        );
      reported.note(partition, { atMs: entry.atMs, end, epoch, by: reader });
    };
  },
};
