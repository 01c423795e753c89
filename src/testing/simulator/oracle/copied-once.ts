import { getOrInsert } from "../maps.js";
import { counterOf, type FinalLog, MARKER, type Source } from "./history.js";
import type { Partition } from "./operation.js";
import type { ObservedRecord } from "./observed-logs.js";
import type { Rule } from "./rule.js";

/** Copies and the offsets of the records that were read are committed in one transaction. */
export const copiedOnce: Rule = {
  name: "copied-once",
  source: "KIP-98; KIP-447",
  says: "A job that copies records in transactions produces exactly one committed copy of each, whatever failures happen.",
  watch({ allowances, observed }, violate) {
    /** Source partition → offset → position of the copy. */
    const copies = new Map<Partition, Map<number, string>>();
    const logs: FinalLog[] = [];

    function copied({ write, value, offset }: ObservedRecord, partition: Partition): void {
      const source: Source | undefined = write?.sources?.[counterOf(value) % write.writer.perBatch];
      if (source === undefined || allowances.mayLose(source.partition)) return;
      const place = `${partition.text} at ${offset}`;
      const of = getOrInsert(copies, source.partition, () => new Map());
      const before = getOrInsert(of, source.offset, () => place);
      if (before !== place)
        violate(`offset ${source.offset} of ${source.partition.text} was copied to ${before}, and to ${place}`);
    }

    function missing({ partition, start, end, values, committed }: FinalLog): number | null {
      const of = copies.get(partition);
      if (of === undefined || allowances.mayLose(partition)) return null;
      for (let at = start; at < end; at++) {
        const value = values[at - start];
        if (value !== undefined && value !== MARKER && committed?.hidden.has(at) !== true && !of.has(at)) return at;
      }
      return null;
    }

    return (entry) => {
      if (entry.f === "poll" && entry.poll.committed !== undefined) {
        const { partition, committed } = entry.poll;
        if (allowances.mayLose(partition)) return;
        for (const record of observed.polled) if (!committed.hidden.includes(record.offset)) copied(record, partition);
      } else if (entry.f === "final-log") logs.push(entry.log);
      else if (entry.f === "over" && !logs.some(({ partition }) => allowances.mayLose(partition))) {
        for (const log of logs) {
          const at = missing(log);
          if (at !== null)
            return violate(`offset ${at} of ${log.partition.text} was never copied; the log ends at ${log.end}`);
        }
      }
    };
  },
};
