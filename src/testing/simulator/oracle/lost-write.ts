import { getOrInsert } from "../maps.js";
import { type FinalLog, valueOf, valueText, type Write, writeText } from "./history.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

/**
 * Always checked for acks=all, and for acks=1 if the leader epoch is still the same, since the next leader may lack the record.
 * With acks=0 there is no guarantee. Records below the log start offset were deleted, which log-start.ts checks, and
 * last-value.ts checks compacted logs.
 */
export const lostWrite: Rule = {
  name: "lost-write",
  source: "Jepsen's Kafka workload: lost-write",
  says: "At the end of the run an acknowledged record is in the log, at the offset of its acknowledgement.",
  watch({ allowances, cover }, violate) {
    const acknowledged = new Map<Partition, Write[]>();

    function check(log: FinalLog): void {
      if (allowances.mayLose(log.partition) || allowances.isCompacted(log.partition)) return;
      for (const write of acknowledged.get(log.partition) ?? []) {
        const gone = firstMissing(write, log);
        if (gone === null) continue;
        if (write.acks === 1 && write.epoch !== log.epoch) cover("written batch lost with its leader");
        else
          return violate(
            `${log.partition.text}: offset ${gone} holds ${valueText(log.values[gone - log.start])}, not its record of ${writeText(write)}; the log is ${log.start}..${log.end} in epoch ${log.epoch}`,
          );
      }
    }

    return (entry) => {
      if (entry.f === "write" && entry.type === "ok" && entry.write.offset >= 0)
        getOrInsert(acknowledged, entry.write.partition, () => []).push(entry.write);
      else if (entry.f === "final-log") check(entry.log);
    };
  },
};

/** First offset at which a record of the batch is missing. */
function firstMissing(write: Write, log: FinalLog): number | null {
  for (let i = 0; i < write.count; i++) {
    const at = write.offset + i;
    if (
      at >= log.start &&
      log.values[at - log.start] !== valueOf(write.writer.number, write.index * write.writer.perBatch + i)
    )
      return at;
  }
  return null;
}
