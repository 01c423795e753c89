/** Rules for the records that consumers receive. */
import { getOrInsert } from "../map-helpers.js";
import {
  MARKER,
  valueText,
  writeText,
  type Transaction,
  type Write,
  type FinalLog,
  counterOf,
} from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import { mayRepeat } from "./producer-expiry.js";
import { mayBeLost, mayBeOutside, type Rule } from "./rule-interface.js";

export const badBytes: Rule = {
  name: "bad-bytes",
  source: "Kafka's record format: each batch has a checksum",
  says: "Consumers receive only intact records that producers sent to that partition, in batches with valid checksums.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, reader, damage: corruption } = entry.poll;
      if (corruption !== null) return violate(`${partition.text}: ${reader}: ${corruption}`);
      for (const { offset, value, write } of observed.polled) {
        if (value === MARKER) continue;
        if (write === null)
          return violate(`${partition.text}: offset ${offset} holds ${valueText(value)}, which was never sent`);
        if (write.partition.topic !== partition.topic || write.partition.index !== partition.index)
          return violate(
            `${partition.text}: offset ${offset} holds a record for ${write.partition.text}: ${writeText(write)}`,
          );
      }
    };
  },
};

export const deletedData: Rule = {
  name: "deleted-data",
  source: "KIP-516",
  says: "A topic that is deleted and recreated with the same name starts empty.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition } = entry.poll;
      for (const { offset, value, write } of observed.polled) {
        if (
          write !== null &&
          write.partition.topic === partition.topic &&
          write.partition.topicId !== partition.topicId
        ) {
          return violate(
            `${partition.text} of id ${partition.topicId}: offset ${offset} holds ${valueText(value)}, written to the topic with id ${write.partition.topicId}`,
          );
        }
      }
    };
  },
};

export const inconsistentOffsets: Rule = {
  name: "inconsistent-offsets",
  source: "Jepsen's Kafka workload: inconsistent-offsets",
  says: "All consumers read the same record at a given offset, and each record is stored at the offset that was acknowledged to its producer.",
  watch({ allowances, observed }, violate) {
    const elsewhere = (write: Write) => {
      if (write.outcome !== "ok" || write.offset < 0 || write.baseOffsets.length === 0) return;
      // Earlier attempts may be in the log too; `lostWrite` checks the acknowledged one.
      if (!write.writer.idempotent && write.attempts > 1) return;
      if (
        write.baseOffsets.includes(write.offset) ||
        mayBeLost(allowances, write) ||
        (write.writer.idempotent && mayRepeat(allowances, write, [...write.baseOffsets, write.offset]))
      )
        return;
      violate(
        `${write.partition.text}: read at offset ${write.baseOffsets.join(" and ")}, acknowledged elsewhere: ${writeText(write)}`,
      );
    };
    return (entry) => {
      if (entry.f === "write" && entry.type === "ok") elsewhere(entry.write);
      if (entry.f !== "poll") return;
      for (const { offset, value, before, write, isNew } of observed.polled) {
        if (before !== undefined && before !== value && !allowances.mayLose(entry.poll.partition, offset))
          return violate(
            `${entry.poll.partition.text}: offset ${offset} held ${valueText(before)}, and now ${valueText(value)} for ${entry.poll.reader} in epoch ${entry.poll.epoch}`,
          );
        if (isNew && write !== null) elsewhere(write);
      }
    };
  },
};

/** This is checked for consumers with assigned partitions. Only compacted and copied logs have gaps. */
export const pollSkip: Rule = {
  name: "poll-skip",
  source: "Jepsen's Kafka workload: int-poll-skip",
  says: "A consumer receives records starting at the requested offset, and no record is skipped.",
  watch({ allowances }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, offsets, position, logStart, reader } = entry.poll;
      if (allowances.isCompacted(partition)) return;
      let expected = position;
      for (const offset of offsets) {
        if (offset > expected) expected = allowances.gapEnd?.(partition, expected) ?? expected;
        if (offset > expected && logStart < offset && !allowances.mayLose(partition, expected))
          return violate(
            `${partition.text}: ${reader} requested offset ${position} and got ${offset}, expected ${expected}; the log begins at ${logStart}`,
          );
        expected = offset + 1;
      }
    };
  },
};

/** This is checked for consumers with assigned partitions. */
export const nonmonotonicPoll: Rule = {
  name: "nonmonotonic-poll",
  source: "Jepsen's Kafka workload: int-nonmonotonic-poll; KIP-74",
  says: "A consumer receives records in ascending offset order, and never receives records before its position.",
  watch(_, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, offsets, position, early, reader } = entry.poll;
      if (early >= 0)
        return violate(
          `${partition.text}: ${reader} requested offset ${position} and got a batch that ends with ${early}`,
        );
      for (let i = 1; i < offsets.length; i++) {
        const [a, b] = [offsets[i - 1] ?? 0, offsets[i] ?? 0];
        if (b <= a) return violate(`${partition.text}: ${reader} got offset ${b} after ${a} in one response`);
      }
    };
  },
};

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
        if (value !== undefined && log.values[at - log.start] !== value && !allowances.mayLose(log.partition, at))
          return violate(
            `${log.partition.text}: offset ${at} held ${valueText(value)}, and ${valueText(log.values[at - log.start])} at the end; the log is ${log.start}..${log.end}`,
          );
      }
    }
    return (entry) => {
      if (entry.f === "out-of-range" && entry.refused.follower === undefined) {
        const { partition, position, start, reader, epoch } = entry.refused;
        if (start <= position && !mayBeOutside(allowances, partition, position))
          violate(
            `${partition.text}: ${reader} has read up to ${position}, but got OFFSET_OUT_OF_RANGE in epoch ${epoch}; the log begins at ${start}`,
          );
      } else if (entry.f === "final-log") check(entry.log);
    };
  },
};

export const unseen: Rule = {
  name: "unseen",
  source: "Jepsen's Kafka workload: unseen",
  says: "After recovery, once producers have stopped, every consumer reaches the end of its partitions, and the lag of every share group falls to zero.",
  watch(_, violate) {
    const logs = new Map<number, FinalLog>();
    return (entry) => {
      if (entry.f === "final-log") logs.set(entry.log.partition.number, entry.log);
      else if (entry.f === "final-position") {
        const { reader, partition, position } = entry.at;
        const log = logs.get(partition.number);
        if (log !== undefined && position < log.end)
          violate(`${partition.text}: ${reader} is at ${position}, but the log ends at ${log.end}`);
      }
    };
  },
};

interface Newest {
  readonly offset: number;
  readonly tombstone: boolean;
  readonly write: Write;
}

/** A later record replaces a key's value, unless its transaction was aborted. Compaction may remove tombstones. */
export const lastValue: Rule = {
  name: "last-value",
  source: "Kafka's log compaction; KAFKA-14055",
  says: "A compacted log retains the latest value of each key at its original offset, and deleted keys do not reappear.",
  watch({ allowances, observed }, violate) {
    /** Partition → key → the newest record that was acknowledged or read. */
    const newest = new Map<Partition, Map<string, Newest>>();

    /** Writes whose outcome the producer never learned. */
    const unknown: Write[] = [];

    /** A tombstone that timed out may have been appended, and removed again before any consumer read it. */
    function mayBeDeleted(key: string, value: Write): boolean {
      return unknown.some(
        ({ partition, keys, baseOffsets, endedMs }) =>
          partition === value.partition &&
          baseOffsets.length === 0 &&
          endedMs > value.invokedMs &&
          keys?.some((one) => one.key === key && one.tombstone),
      );
    }

    function note(write: Write, base: number): void {
      if (write.keys === undefined) return;
      const keys = getOrInsert(newest, write.partition, () => new Map());
      for (const [i, { key, tombstone }] of write.keys.entries())
        if ((keys.get(key)?.offset ?? -1) < base + i) keys.set(key, { offset: base + i, tombstone, write });
    }

    const committedTransactions = new Set<Transaction>();

    function noteCommit(transaction: Transaction): void {
      if (committedTransactions.has(transaction)) return;
      committedTransactions.add(transaction);
      for (const write of transaction.writes) if (write.outcome === "ok") note(write, write.offset);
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
        if (at >= offset || (at < 0 && (tombstone || mayBeDeleted(key, write)))) continue;
        // A transaction's value is also lost with its marker.
        if (allowances.mayLose(partition, write.transaction === undefined ? offset : undefined)) continue;
        return violate(
          `${partition.text}: ${tombstone ? "the deletion" : "the value"} of ${key} at offset ${offset} is gone, and ${at < 0 ? "the key has no record" : `the key's last record is at ${at}`}: ${writeText(write)}`,
        );
      }
    }

    return (entry) => {
      if (entry.f === "write" && entry.type === "ok" && entry.write.transaction === undefined)
        note(entry.write, entry.write.offset);
      else if (entry.f === "write" && entry.type === "info" && entry.write.transaction === undefined)
        unknown.push(entry.write);
      else if (entry.f === "transaction" && entry.type === "ok" && entry.transaction.asked === "commit")
        noteCommit(entry.transaction);
      else if (entry.f === "poll") {
        for (const { write, base, isNew } of observed.polled)
          if (isNew && write !== null && write.transaction === undefined) note(write, base);
        // A commit whose response was lost has succeeded if a read_committed consumer receives one of its records.
        const { committed, partition } = entry.poll;
        if (committed === undefined) return;
        const hidden = new Set(committed.hidden);
        for (const { write, offset } of observed.polled)
          if (write?.transaction?.asked === "commit" && !hidden.has(offset) && !allowances.mayLose(partition))
            noteCommit(write.transaction);
      } else if (entry.f === "final-log") check(entry.log);
    };
  },
};
