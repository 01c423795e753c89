import { getOrInsert } from "../maps.js";
import { counterOf, type FinalLog, FOREIGN, type TimeFound } from "./history.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

interface Lookup extends TimeFound {
  readonly answeredMs: number;
}

/** If it returns none, there was none. */
export const foundByTime: Rule = {
  name: "found-by-time",
  source: "KIP-79",
  says: "ListOffsets for a timestamp returns the first record with that timestamp or a later one.",
  watch({ allowances, observed }, violate) {
    const lookups = new Map<Partition, Lookup[]>();

    /**
     * Each replica compacts its own log, so the leader that answered may have lacked a record that the next leader still has. But compaction removes a value only after a
     * later record of its key, and a tombstone after any later record: such a record must have been sent before the response.
     */
    function mayBeCompacted(log: FinalLog, at: number, answeredMs: number): boolean {
      if (!allowances.isCompacted(log.partition)) return false;
      const value = log.values[at - log.start] ?? FOREIGN;
      const write = observed.write(value);
      const own = write?.keys?.[counterOf(value) % write.writer.perBatch];
      if (own === undefined) return false;
      for (const { writes } of observed.writers.values())
        for (const { partition, keys = [], sentMs, offset, places } of writes) {
          if (partition !== log.partition || sentMs >= answeredMs) continue;
          const base = Math.max(offset, ...places);
          if (base >= 0 && keys.some(({ key }, i) => base + i > at && (own.tombstone || key === own.key))) return true;
        }
      return false;
    }

    /** Offset of the record that should have been returned. */
    function missed(log: FinalLog, { sinceMs, offset, epoch, invokedMs, answeredMs }: Lookup): number | null {
      // Retention may have deleted the record on that leader, but not yet on the next one.
      if (offset >= 0 && allowances.hasRetention(log.partition)) return null;
      const end = offset < 0 ? log.end : offset;
      for (let at = log.start; at < end; at++) {
        if ((log.times[at - log.start] ?? -1) < sinceMs || mayBeCompacted(log, at, answeredMs)) continue;
        if (offset >= 0) return at;
        // No record was returned: only records that this leader had acknowledged by then were certainly there.
        const write = observed.write(log.values[at - log.start] ?? -1);
        const takenIn = log.epochs?.[at - log.start] ?? write?.epoch ?? -1; // the client may have known only an older epoch
        if (write?.outcome === "ok" && write.acks === -1 && write.endedMs < invokedMs && takenIn <= epoch) return at;
      }
      return null;
    }

    function check(log: FinalLog): void {
      if (allowances.mayLose(log.partition)) return;
      for (const one of lookups.get(log.partition) ?? []) {
        const { reader, sinceMs, offset } = one;
        const time = log.times[offset - log.start];
        const before = missed(log, one);
        const what = `${log.partition.text}: ${reader} looked up timestamp ${sinceMs} and got offset ${offset}`;
        if (offset >= log.start && time !== undefined && time < sinceMs)
          return violate(`${what}, which has timestamp ${time}`);
        if (before !== null)
          return violate(`${what}, but offset ${before} has timestamp ${log.times[before - log.start] ?? -1}`);
      }
    }

    return (entry) => {
      if (entry.f === "final-log") check(entry.log);
      if (entry.f === "time")
        getOrInsert(lookups, entry.shown.partition, () => []).push({ ...entry.shown, answeredMs: entry.atMs });
    };
  },
};
