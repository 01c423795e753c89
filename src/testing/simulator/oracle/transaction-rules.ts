/** Rules for transactions. */
import { count, getOrInsert } from "../map-helpers.js";
import {
  type Transaction,
  transactionText,
  type Identity,
  writeText,
  counterOf,
  type FinalLog,
  MARKER,
  type Source,
} from "./client-operation-history.js";
import type { ObservedRecord } from "./observed-logs.js";
import type { Partition } from "./client-operation-types.js";
import { ReportedEndOffsets } from "./reported-end-offsets.js";
import type { Rule } from "./rule-interface.js";

export const abortedRead: Rule = {
  name: "aborted-read",
  source: "KIP-98; Jepsen's Kafka workload: G1a, precommitted-read",
  says: "Consumers with isolation level read_committed never receive records from an aborted transaction, or from a transaction whose commit has not been requested.",
  watch({ allowances, observed }, violate) {
    const seen = new Map<Transaction, string>();
    const cannotBe = ({ asked, outcome }: Transaction) => asked !== "commit" || outcome === "fail";
    return (entry) => {
      if (entry.f === "transaction" && entry.type === "fail") {
        const where = seen.get(entry.transaction);
        if (where !== undefined && cannotBe(entry.transaction))
          violate(`${where} of an uncommitted transaction: ${transactionText(entry.transaction)}`);
      }
      if (entry.f !== "poll" || entry.poll.committed === undefined) return;
      const { partition, reader, committed } = entry.poll;
      const hidden = new Set(committed.hidden);
      for (const { write, offset } of observed.polled) {
        const transaction = write?.transaction;
        if (transaction === undefined || hidden.has(offset) || allowances.mayLose(partition)) continue;
        const where = `${partition.text}: ${reader} got offset ${offset}`;
        if (cannotBe(transaction))
          return violate(`${where} of an uncommitted transaction: ${transactionText(transaction)}`);
        if (!seen.has(transaction)) seen.set(transaction, where);
      }
    };
  },
};

interface Sight {
  readonly where: string;
  readonly hidden: boolean;
}

/**
 * If EndTxn got no response, the outcome is known from the first record of the transaction that a reader passes.
 * `lostWrite` checks that all records are in the log.
 */
export const tornTransaction: Rule = {
  name: "torn-transaction",
  source: "KIP-98",
  says: "Consumers with read_committed see all records of a transaction or none, and all of them if its commit was acknowledged.",
  watch({ allowances, observed }, violate) {
    const first = new Map<Transaction, Sight>();
    return (entry) => {
      if (entry.f !== "poll" || entry.poll.committed === undefined) return;
      const { partition, reader, committed } = entry.poll;
      const skipped = new Set(committed.hidden);
      for (const { write, offset } of observed.polled) {
        const transaction = write?.transaction;
        if (transaction === undefined || allowances.mayLose(partition)) continue;
        const hidden = skipped.has(offset);
        const where = `${partition.text}: ${reader} ${hidden ? "skipped" : "got"} offset ${offset}`;
        if (hidden && transaction.asked === "commit" && transaction.outcome === "ok")
          return violate(`${where} of a committed transaction: ${transactionText(transaction)}`);
        const before = first.get(transaction);
        if (before === undefined) first.set(transaction, { where, hidden });
        else if (before.hidden !== hidden)
          return violate(`${where}, and ${before.where}, of the same transaction: ${transactionText(transaction)}`);
      }
    };
  },
};

/** The state of one reader and topic. */
class Account {
  /** Partition → the sum of the amounts that were read. */
  readonly sums = new Map<number, number>();
  /**
   * Transaction that closes the books → the sum over the partitions in which the consumer has reached that transaction.
   */
  readonly closings = new Map<number, { sum: number; partitions: number }>();
  /** Partition → next offset. */
  readonly next = new Map<number, number>();
  /** Whether the consumer has skipped or reread records, as group members do. */
  isPartial = false;
}

/**
 * The producer periodically closes the books with a transaction that writes to every partition. The records before that
 * transaction form a consistent state of all accounts.
 */
export const booksBalance: Rule = {
  name: "books-balance",
  source: "Jepsen's bank workload",
  says: "Money that is transferred between partitions in transactions is neither created nor lost: for every read_committed consumer the accounts have the same total.",
  watch({ allowances, observed }, violate) {
    const accounts = new Map<string, Account>();
    const keyOf = (reader: string, { topicId }: Partition) => `${reader} ${topicId}`;
    return (entry) => {
      if (entry.f === "out-of-range") accounts.delete(keyOf(entry.refused.reader, entry.refused.partition));
      if (entry.f !== "poll" || entry.poll.committed === undefined) return;
      const { partition, reader, committed, position, last } = entry.poll;
      const account = getOrInsert(accounts, keyOf(reader, partition), () => new Account());
      if (position !== (account.next.get(partition.number) ?? 0)) account.isPartial = true;
      account.next.set(partition.number, Math.max(position, last + 1));
      if (account.isPartial) return;
      for (const { write, offset, base } of observed.polled) {
        if (write?.amount === undefined || offset !== base || committed.hidden.includes(offset)) continue;
        const sum = count(account.sums, partition.number, write.amount);
        const { transaction } = write;
        if (write.closes !== true || transaction === undefined) continue;
        const closing = getOrInsert(account.closings, transaction.number, () => ({ sum: 0, partitions: 0 }));
        closing.sum += sum;
        closing.partitions++;
        if (closing.partitions < transaction.writes.length) continue;
        account.closings.delete(transaction.number);
        if (closing.sum !== 0 && !transaction.writes.some((write) => allowances.mayLose(write.partition)))
          return violate(
            `${partition.topic}: ${reader} has a total of ${closing.sum}, not 0, where transaction ${transaction.number} closes the books`,
          );
      }
    };
  },
};

/** Only requests sent after the fencing are checked, because responses to earlier requests may still arrive. */
export const fencedProducer: Rule = {
  name: "fenced-producer",
  source: "KIP-98; KIP-360; KIP-890",
  says: "After a new producer has initialized a transactional id, writes and commits from the previous producer are rejected.",
  watch({ allowances }, violate) {
    const known = new Map<string, Identity[]>();
    const newer = (than: Identity, sinceMs: number) =>
      known
        .get(than.transactionalId)
        ?.find((identity) => identity.givenMs < sinceMs && identity !== than && isNewer(identity, than));
    return (entry) => {
      if (entry.f === "identity") {
        getOrInsert(known, entry.identity.transactionalId, () => []).push(entry.identity);
      } else if (entry.f === "write" && entry.type === "ok" && entry.write.transaction !== undefined) {
        const { write } = entry;
        const by = newer(entry.write.transaction.identity, write.sentMs);
        if (by !== undefined && !allowances.mayLose(write.partition))
          violate(`${write.partition.text}: ${writeText(write)} is acknowledged, though ${text(by)}`);
      } else if (entry.f === "transaction" && entry.type === "ok") {
        const { transaction } = entry;
        const by = newer(transaction.identity, transaction.askedMs);
        if (by !== undefined) violate(`${transactionText(transaction)} is ended as requested, though ${text(by)}`);
      }
    };
  },
};

function isNewer(identity: Identity, than: Identity): boolean {
  return identity.producerId === than.producerId ? identity.epoch > than.epoch : identity.invokedMs > than.givenMs;
}

function text({ transactionalId, epoch, givenMs }: Identity): string {
  return `${transactionalId} was in epoch ${epoch} by ${Math.round(givenMs)} ms`;
}

/**
 * A transaction's records are not below the last stable offset until the transaction ends, so that offset cannot
 * decrease under the same leader.
 */
export const lastStable: Rule = {
  name: "last-stable",
  source: "KIP-98; KAFKA-9807",
  says: "The last stable offset never exceeds the high watermark or decreases within a leader epoch, and read_committed consumers receive no records beyond it. After recovery, the last stable offset reaches the end of the log.",
  watch({ allowances }, violate) {
    const reported = new ReportedEndOffsets();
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
      if (entry.poll.follower !== undefined) return; // a follower may lag
      const before = reported.larger(partition, end, { invokedMs, epochs: (then) => then === epoch && epoch >= 0 });
      if (before !== null && !allowances.mayLose(partition))
        return violate(
          `${what}, but ${before.by} had got ${before.end} at ${Math.round(before.atMs)} ms, before that request`,
        );
      reported.note(partition, { atMs: entry.atMs, end, epoch, by: reader });
    };
  },
};

/** Copies and the offsets of the records that were read are committed in one transaction. */
export const copiedOnce: Rule = {
  name: "copied-once",
  source: "KIP-98; KIP-447",
  says: "A job that copies records in transactions produces exactly one committed copy of each record, regardless of failures.",
  watch({ allowances, observed }, violate) {
    /** Source partition → offset → position of the copy. */
    const copies = new Map<Partition, Map<number, string>>();
    const targets = new Set<Partition>();
    const logs: FinalLog[] = [];

    function copied({ write, value, offset }: ObservedRecord, partition: Partition): void {
      const source: Source | undefined = write?.sources?.[counterOf(value) % write.writer.perBatch];
      if (source === undefined || allowances.mayLose(source.partition) || allowances.mayLose(partition)) return;
      const location = `${partition.text} at ${offset}`;
      const of = getOrInsert(copies, source.partition, () => new Map());
      const before = getOrInsert(of, source.offset, () => location);
      if (before !== location)
        violate(`offset ${source.offset} of ${source.partition.text} was copied to ${before}, and to ${location}`);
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
      if (entry.f === "write" && entry.write.sources !== undefined) targets.add(entry.write.partition);
      else if (entry.f === "poll" && entry.poll.committed !== undefined) {
        const { partition, committed } = entry.poll;
        for (const record of observed.polled) if (!committed.hidden.includes(record.offset)) copied(record, partition);
      } else if (entry.f === "final-log") logs.push(entry.log);
      else if (entry.f === "over") {
        if (logs.some(({ partition }) => targets.has(partition) && allowances.mayLose(partition))) return;
        for (const log of logs) {
          const at = missing(log);
          if (at !== null)
            return violate(`offset ${at} of ${log.partition.text} was never copied; the log ends at ${log.end}`);
        }
      }
    };
  },
};
