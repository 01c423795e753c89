/** Rules for writes: each is stored once and in order, and none that was acknowledged is lost. */
import { getOrInsert } from "../map-helpers.js";
import { valueText, writeText, type Write, type FinalLog, valueOf } from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import { mayRepeat, mayHaveExpired } from "./producer-expiry.js";
import { copiesMax, mayBeLost, type Rule } from "./rule-interface.js";

/** A leader may append a batch again after the state of its idempotent producer has expired. */
export const duplicate: Rule = {
  name: "duplicate",
  source: "KIP-98; Jepsen's Kafka workload: duplicate",
  says: "A record from an idempotent producer appears in the log only once. Any other record appears at most once for each send attempt that was not rejected.",
  watch({ allowances, observed, cover }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      for (const { write, isNew, offset, value } of observed.polled) {
        if (!isNew || write === null || write.baseOffsets.length <= copiesMax(write)) continue;
        const kept = write.baseOffsets.filter((at) => !allowances.mayLose(write.partition, at));
        if (kept.length <= copiesMax(write) && mayBeLost(allowances, write)) continue;
        if (write.writer.idempotent && mayRepeat(allowances, write, write.baseOffsets)) {
          allowances.excuse?.("expired-producer", write.partition);
          cover("batch taken again from a forgotten producer");
          continue;
        }
        return violate(
          `${entry.poll.partition.text}: ${valueText(value)} at offset ${offset}: its batch is at ${write.baseOffsets.join(" and ")}: ${writeText(write)}`,
        );
      }
    };
  },
};

/** A leader accepts a batch out of sequence only after the producer's state has expired. */
export const reordered: Rule = {
  name: "reordered",
  source: "KIP-98",
  says: "Batches from an idempotent producer appear in the log in the order in which they were sent, without gaps.",
  watch({ allowances, observed }, violate) {
    return (entry) => {
      if (entry.f === "poll") {
        for (const { write, isNew } of observed.polled) {
          if (!isNew || write === null || !write.writer.idempotent) continue;
          let before = write.before;
          for (let i = 0; before !== null && before.baseOffsets.length === 0 && i < LOOK_BACK_MAX; i++)
            before = before.before;
          if (before !== null) compare(before, write);
        }
      } else if (entry.f === "final-log") {
        const { partition, start } = entry.log;
        if (allowances.isCompacted(partition)) return;
        for (const writer of observed.writers.values()) {
          if (!writer.idempotent) continue;
          for (const write of writer.writes) if (write.partition === partition) check(write, start);
        }
      }
    };

    function check(write: Write, start: number): void {
      const { before } = write;
      if (write.baseOffsets.length === 0 || before === null) return;
      if (before.baseOffsets.length > 0) return compare(before, write);
      // The previous batch may have been deleted or, with acks=1, lost together with a leader that had both batches.
      if (start > 0 || before.acks !== -1) return;
      if (allowances.mayLose(write.partition, before.offset < 0 ? undefined : before.offset)) return;
      const offset = first(write);
      const last = lastBelow(write, offset);
      if (last === null || !mayHaveExpired(allowances, last, write, offset))
        violate(
          `${write.partition.text}: ${writeText(write)} is at ${offset}, but the batch before it is missing: ${writeText(before)}`,
        );
    }

    function compare(before: Write, write: Write): void {
      const [earlier, offset] = [first(before), first(write)];
      if (earlier <= offset || mayBeLost(allowances, before) || mayBeLost(allowances, write)) return;
      if (!mayHaveExpired(allowances, write, before, earlier))
        violate(
          `${write.partition.text}: ${writeText(write)} is at ${offset}, before ${writeText(before)} at ${before.baseOffsets.join(" and ")}`,
        );
    }
  },
};

const LOOK_BACK_MAX = 50;

function first({ baseOffsets }: Write): number {
  return Math.min(...baseOffsets);
}

/** The producer's last batch in the log before the one at `place`. */
function lastBelow(write: Write, offset: number): Write | null {
  let last: Write | null = null;
  let at = -1;
  for (const earlier of write.writer.writes) {
    if (earlier.partition !== write.partition) continue;
    for (const taken of earlier.baseOffsets) if (taken < offset && taken > at) [last, at] = [earlier, taken];
  }
  return last;
}

export const rejectedWritePresent: Rule = {
  name: "refused-write-present",
  source: "Kafka's error codes: error-outcomes.ts lists the definite ones",
  says: "A batch that was definitively rejected never appears in the log.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f === "write" && entry.type === "fail" && entry.write.baseOffsets.length > 0)
        violate(
          `${entry.write.partition.text}: refused, but read at ${entry.write.baseOffsets.join(" and ")}: ${writeText(entry.write)}`,
        );
      if (entry.f !== "poll") return;
      for (const { write, offset } of observed.polled)
        if (write !== null && write.outcome === "fail")
          return violate(`${entry.poll.partition.text}: offset ${offset} holds a record of ${writeText(write)}`);
    };
  },
};

/**
 * This is always checked for acks=all, and for acks=1 if the leader epoch is still the same, since the next leader may
 * lack the record. With acks=0 there is no guarantee. Records below the log start offset were deleted, which
 * `logStart` and the invariant `retention` check, and `lastValue` checks compacted logs.
 */
export const lostWrite: Rule = {
  name: "lost-write",
  source: "Jepsen's Kafka workload: lost-write",
  says: "At the end of the run, every acknowledged record is in the log at its acknowledged offset.",
  watch({ allowances, cover }, violate) {
    const acknowledged = new Map<Partition, Write[]>();

    function check(log: FinalLog): void {
      if (allowances.isCompacted(log.partition)) return;
      for (const write of acknowledged.get(log.partition) ?? []) {
        const gone = firstMissing(write, log);
        if (gone === null || allowances.mayLose(log.partition, gone, write.epoch)) continue;
        if (write.acks !== 1 || write.epoch === log.epoch)
          return violate(
            `${log.partition.text}: offset ${gone} holds ${valueText(log.values[gone - log.start])}, not its record of ${writeText(write)}; the log is ${log.start}..${log.end} in epoch ${log.epoch}`,
          );
        allowances.excuse?.("lost-with-acks-1", log.partition);
        cover("written batch lost with its leader");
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

/**
 * The number of recent batches that a leader remembers for each producer and partition. A batch that was delayed at a
 * deposed leader may be older.
 */
const REMEMBERED = 5;

/**
 * This applies to new batches and to retries. After a producer's state has expired, a leader accepts any sequence, so a
 * batch can be out of order only if another batch was accepted first.
 */
export const sequenceForgotten: Rule = {
  name: "sequence-forgotten",
  source: "KIP-98",
  says: "After a batch from an idempotent producer is acknowledged, the producer's next batch is never rejected as out of order.",
  watch({ allowances }, violate) {
    return (entry) => {
      if (entry.f !== "sequence-broken") return;
      const { write } = entry;
      const { before } = write;
      if (write.acks !== -1 || (before !== null && mayBeLost(allowances, before))) return;
      if (
        before !== null &&
        (before.outcome !== "ok" ||
          (allowances.producerExpiresMs(before.sentMs) <= entry.atMs && mayBeOvertaken(write)))
      )
        return;
      if (
        write.writer.writes.filter(
          // This includes batches without a response yet.
          (later) => later.partition === write.partition && later.index > write.index && later.attempts > 0,
        ).length >= REMEMBERED
      )
        return;
      violate(
        `${write.partition.text}: ${writeText(write)} was rejected as out of order although the batch before it was acknowledged: ${before === null ? "none" : writeText(before)}`,
      );
    };
  },
};

/** Whether another batch of its producer may have been accepted first. */
function mayBeOvertaken(write: Write): boolean {
  return write.writer.writes.some(
    (other) =>
      other.partition === write.partition &&
      (other.index > write.index ? other.attempts > 0 : other !== write && other.attempts > 1),
  );
}
