import { type Transaction, transactionText } from "./history.js";
import type { Rule } from "./rule.js";

interface Sight {
  readonly where: string;
  readonly hidden: boolean;
}

/** If EndTxn got no response, the outcome is known from the first record of the transaction that a reader passes. lost-write.ts checks that all records are in the log. */
export const tornTransaction: Rule = {
  name: "torn-transaction",
  source: "KIP-98",
  says: "Consumers with read_committed see all records of a transaction or none, and all of them if its commit was acknowledged.",
  watch({ allowances, observed }, violate) {
    const first = new Map<Transaction, Sight>();
    return (entry) => {
      if (entry.f !== "poll" || entry.poll.committed === undefined) return;
      const { partition, reader, committed } = entry.poll;
      if (allowances.mayLose(partition)) return;
      const skipped = new Set(committed.hidden);
      for (const { write, offset } of observed.polled) {
        const transaction = write?.transaction;
        if (transaction === undefined) continue;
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
