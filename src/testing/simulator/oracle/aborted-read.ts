import { type Transaction, transactionText } from "./history.js";
import type { Rule } from "./rule.js";

export const abortedRead: Rule = {
  name: "aborted-read",
  source: "KIP-98; Jepsen's Kafka workload: G1a, precommitted-read",
  says: "With isolation level read_committed, consumers get no record of a transaction that was aborted, or whose commit was not requested yet.",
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
      if (allowances.mayLose(partition)) return;
      const hidden = new Set(committed.hidden);
      for (const { write, offset } of observed.polled) {
        const transaction = write?.transaction;
        if (transaction === undefined || hidden.has(offset)) continue;
        const where = `${partition.text}: ${reader} got offset ${offset}`;
        if (cannotBe(transaction))
          return violate(`${where} of an uncommitted transaction: ${transactionText(transaction)}`);
        if (!seen.has(transaction)) seen.set(transaction, where);
      }
    };
  },
};
