/** Rules for the offsets that brokers report: the start and end of a log, and the offset of a time. */
import { getOrInsert } from "../map-helpers.js";
import { counterOf, type FinalLog, FOREIGN, MARKER, type TimeFound } from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import { ReportedEndOffsets } from "./reported-end-offsets.js";
import { mayBeOutside, type Rule, type RuleContext } from "./rule-interface.js";

/**
 * A wrong OFFSET_OUT_OF_RANGE would reset the position of clients that do not retry with the leader. A record counts as
 * deleted once any broker has reported a higher log start offset.
 */
export const followerInRange: Rule = {
  name: "follower-in-range",
  source: "KIP-392",
  says: "Even a lagging follower never returns OFFSET_OUT_OF_RANGE for an offset that exists on the leader.",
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
      if (position >= (starts.get(partition) ?? 0) && !mayBeOutside(allowances, partition, position))
        violate(
          `${partition.text}: ${reader} has read up to ${position}, but got OFFSET_OUT_OF_RANGE from follower ${follower} in epoch ${epoch}; the log begins at ${start}`,
        );
    };
  },
};

/** Clients cannot tell how much retention may delete. The invariant `retention` checks that. */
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
        const minStart = left.get(partition.number) ?? 0;
        if (start < minStart)
          violate(`${partition.text} begins at ${start}, but records up to ${minStart} were deleted`);
      }
    };
  },
};

/**
 * This is checked for requests that were sent after an earlier response: within a leader epoch, and for ListOffsets
 * also across epochs, since a new leader returns OFFSET_NOT_AVAILABLE until it knows the previous high watermark. A
 * replaced leader may still return an older end, and so may a follower.
 */
export const endGoesBack: Rule = {
  name: "end-goes-back",
  source: "KIP-207",
  says: "The high watermark reported to clients never decreases, even after a leader change.",
  watch({ allowances }, violate) {
    const reported = new ReportedEndOffsets();
    return (entry) => {
      if (entry.f !== "poll" && entry.f !== "end") return;
      const shown = entry.f === "end" ? entry.shown : { ...entry.poll, end: entry.poll.highWatermark, fetched: true };
      const { partition, epoch, end, invokedMs, reader, fetched } = shown;
      if (epoch < 0 || end < 0 || shown.follower !== undefined) return;
      const before = reported.larger(partition, end, {
        invokedMs,
        epochs: (then) => then === epoch || (!fetched && then < epoch),
      });
      if (before !== null && !allowances.mayLose(partition, before.end - 1))
        return violate(
          `${partition.text}: ${reader} got end ${end} in epoch ${epoch}, but ${before.by} had got ${before.end} in epoch ${before.epoch} at ${Math.round(before.atMs)} ms, before that request`,
        );
      reported.note(partition, { atMs: entry.atMs, end, epoch, by: reader });
    };
  },
};

interface Lookup extends TimeFound {
  readonly respondedMs: number;
}

/** A lookup by timestamp may return no offset only if no matching record existed. */
export const foundByTime: Rule = {
  name: "found-by-time",
  source: "KIP-79",
  says: "ListOffsets for a timestamp returns the first record with that timestamp or a later one.",
  watch({ allowances, observed }, violate) {
    const lookups = new Map<Partition, Lookup[]>();

    /**
     * Each replica compacts its own log, so the leader that responded may have lacked a record that the next leader
     * still has. But compaction removes a value only after a later record with its key, and a tombstone only after any
     * later record. Such a record must have been sent before the response.
     *
     * Compaction also removes aborted records and markers. Clients cannot tell when a coordinator wrote a marker, or
     * whether the marker's transaction has records left.
     */
    function mayBeCompacted(log: FinalLog, at: number, respondedMs: number): boolean {
      if (!allowances.isCompacted(log.partition)) return false;
      const value = log.values[at - log.start] ?? FOREIGN;
      if (value === MARKER || log.committed?.hidden.has(at) === true) return true;
      const write = observed.write(value);
      const own = write?.keys?.[counterOf(value) % write.writer.perBatch];
      if (own === undefined) return false;
      if (own.tombstone && log.values[at + 1 - log.start] === MARKER) return true;
      for (const { writes } of observed.writers.values())
        for (const { partition, keys = [], sentMs, offset, baseOffsets } of writes) {
          if (partition !== log.partition || sentMs >= respondedMs) continue;
          const base = Math.max(offset, ...baseOffsets);
          if (base >= 0 && keys.some(({ key }, i) => base + i > at && (own.tombstone || key === own.key))) return true;
        }
      return false;
    }

    /** Offset of the record that should have been returned. */
    function missed(log: FinalLog, { sinceMs, offset, epoch, invokedMs, respondedMs }: Lookup): number | null {
      // Retention may have deleted the record on that leader, but not yet on the next one.
      if (offset >= 0 && allowances.hasRetention(log.partition)) return null;
      const end = offset < 0 ? log.end : offset;
      for (let at = log.start; at < end; at++) {
        if ((log.times[at - log.start] ?? -1) < sinceMs || mayBeCompacted(log, at, respondedMs)) continue;
        if (offset >= 0) return at;
        // No record was returned: only records that this leader had acknowledged by then were certainly there.
        const write = observed.write(log.values[at - log.start] ?? -1);
        // The client may have known only an older epoch, and a later leader may have acknowledged a retry.
        const ackedIn = Math.max(log.epochs?.[at - log.start] ?? -1, write?.epoch ?? -1);
        if (write?.outcome === "ok" && write.acks === -1 && write.endedMs < invokedMs && ackedIn <= epoch) return at;
      }
      return null;
    }

    function check(log: FinalLog): void {
      for (const lookup of lookups.get(log.partition) ?? []) {
        const { reader, sinceMs, offset } = lookup;
        const time = log.times[offset - log.start];
        const before = missed(log, lookup);
        if ([offset, before ?? -1].some((at) => at >= 0 && allowances.mayLose(log.partition, at))) continue;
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
        getOrInsert(lookups, entry.shown.partition, () => []).push({ ...entry.shown, respondedMs: entry.atMs });
    };
  },
};
