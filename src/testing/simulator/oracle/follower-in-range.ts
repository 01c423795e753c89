import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

/** Clients that do not ask the leader again would reset their position. A record counts as deleted once any broker has said so. */
export const followerInRange: Rule = {
  name: "follower-in-range",
  source: "KIP-392",
  says: "A follower never returns OFFSET_OUT_OF_RANGE for an offset that the leader has, however far it lags.",
  watch({ allowances }, violate) {
    const starts = new Map<Partition, number>();
    const note = (partition: Partition, start: number) => {
      if (start > (starts.get(partition) ?? 0)) starts.set(partition, start);
    };
    return (entry) => {
      if (entry.f === "poll") note(entry.poll.partition, entry.poll.logStart);
      if (entry.f !== "out-of-range" || entry.refused.follower === undefined) return;
      const { partition, position, start, reader, follower, epoch } = entry.refused;
      note(partition, start);
      if (position >= (starts.get(partition) ?? 0) && !allowances.mayLose(partition))
        violate(
          `${partition.text}: ${reader} has read up to ${position}, but got OFFSET_OUT_OF_RANGE from follower ${follower} in epoch ${epoch}; the log begins at ${start}`,
        );
    };
  },
};
