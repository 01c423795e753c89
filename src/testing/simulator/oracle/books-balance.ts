import { count, getOrInsert } from "../maps.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

/** The state of one reader and topic. */
class Account {
  /** Partition → sum of its records. */
  readonly sums = new Map<number, number>();
  /** Closing transaction → sum over the partitions that have reached it. */
  readonly closings = new Map<number, { sum: number; partitions: number }>();
  /** Partition → next offset. */
  readonly next = new Map<number, number>();
  /** It has skipped records or read them twice, as members of groups do. */
  isPartial = false;
}

/** The producer sometimes closes the books: a transaction with a record in every partition. What a reader has read before it is a consistent state of all accounts. */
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
        if (closing.sum !== 0 && !transaction.writes.some((one) => allowances.mayLose(one.partition)))
          return violate(
            `${partition.topic}: ${reader} has a total of ${closing.sum}, not 0, where transaction ${transaction.number} closes the books`,
          );
      }
    };
  },
};
