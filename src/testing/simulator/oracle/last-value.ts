import { getOrInsert } from "../maps.js";
import { counterOf, type FinalLog, type Write, writeText } from "./history.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

interface Newest {
  readonly offset: number;
  readonly tombstone: boolean;
  readonly write: Write;
}

/** A later record replaces it, unless its transaction was aborted. Tombstones may be removed. */
export const lastValue: Rule = {
  name: "last-value",
  source: "Kafka's log compaction; KAFKA-14055",
  says: "A compacted log keeps the last value of each key at its offset, and no value of a deleted key.",
  watch({ allowances, observed }, violate) {
    /** Of records that were acknowledged or read. */
    const newest = new Map<Partition, Map<string, Newest>>();

    function note(write: Write, base: number): void {
      if (write.keys === undefined) return;
      const keys = getOrInsert(newest, write.partition, () => new Map());
      for (const [i, { key, tombstone }] of write.keys.entries())
        if ((keys.get(key)?.offset ?? -1) < base + i) keys.set(key, { offset: base + i, tombstone, write });
    }

    function check(log: FinalLog): void {
      const { partition, start, values, committed } = log;
      const last = new Map<string, number>();
      for (const [i, value] of values.entries()) {
        const write = value === undefined ? null : observed.write(value);
        if (write?.keys === undefined || committed?.hidden.has(start + i) === true) continue;
        const key = write.keys[counterOf(value ?? 0) % write.writer.perBatch]?.key;
        if (key !== undefined) last.set(key, start + i);
      }
      for (const [key, { offset, tombstone, write }] of newest.get(partition) ?? []) {
        const at = last.get(key) ?? -1;
        if (at >= offset || (at < 0 && tombstone)) continue;
        return violate(
          `${partition.text}: ${tombstone ? "the deletion" : "the value"} of ${key} at offset ${offset} is gone, and ${at < 0 ? "the key has no record" : `the key's last record is at ${at}`}: ${writeText(write)}`,
        );
      }
    }

    return (entry) => {
      if (entry.f === "write" && entry.type === "ok" && entry.write.transaction === undefined)
        note(entry.write, entry.write.offset);
      else if (entry.f === "transaction" && entry.type === "ok" && entry.transaction.asked === "commit") {
        for (const write of entry.transaction.writes) if (write.outcome === "ok") note(write, write.offset);
      } else if (entry.f === "poll") {
        for (const { write, base, isNew } of observed.polled)
          if (isNew && write !== null && write.transaction === undefined) note(write, base);
      } else if (entry.f === "final-log" && !allowances.mayLose(entry.log.partition)) check(entry.log);
    };
  },
};
