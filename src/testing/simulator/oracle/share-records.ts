import { type FinalLog, MARKER, transactionText, valueText } from "./history.js";
import { dueAt, recordText } from "./observed-shares.js";
import { removableIn, type Rule } from "./rule.js";
import { type Delivery, type SharePartition, shareText } from "./share-history.js";

/** Each delivery is checked as far as it can be at once, and compared with the log at the end. */
export const shareRecords: Rule = {
  name: "share-records",
  source: "KIP-932",
  says: "Members of a share group get the records that the log has at the offsets that they acquire, complete. With read_committed they get none of a transaction that is open or aborted.",
  watch({ allowances, observed, shares }, violate) {
    function delivered(delivery: Delivery): void {
      const { group, partition, member, records, damage } = delivery;
      if (damage !== null) return violate(`${shareText(delivery)}: ${member}: ${damage}`);
      for (const { offset, value } of records) {
        if (value === null || value === MARKER) continue;
        const write = observed.write(value);
        const what = () => `${shareText(delivery)}: ${member} got ${valueText(value)} at offset ${offset}`;
        if (write?.partition !== partition) return violate(`${what()}, which was not sent to this partition`);
        const { transaction } = write;
        if (!group.readCommitted || transaction === undefined || allowances.mayLose(partition)) continue;
        if (transaction.asked !== "commit" || transaction.outcome === "fail")
          return violate(`${what()} of an uncommitted transaction: ${transactionText(transaction)}`);
      }
    }

    function compare(share: SharePartition, log: FinalLog): void {
      const isRemovable = removableIn(log, { allowances, observed });
      for (const [offset, record] of shares.of(share).records) {
        if (offset < log.start || isRemovable(offset)) continue;
        const due = dueAt(share, log, offset);
        const wrong = record.deliveries.find(({ value }) => (value === MARKER ? null : value) !== due);
        if (wrong !== undefined)
          return violate(
            `${shareText(share)}: ${wrong.member} got ${valueText(wrong.value ?? undefined)} at offset ${offset}, where the log has ${valueText(due ?? undefined)} for it: ${recordText(record)}`,
          );
      }
    }

    return (entry) => {
      if (entry.f === "delivery") delivered(entry.delivery);
      if (entry.f !== "final-share") return;
      const log = shares.finalLogs.get(entry.share.partition);
      if (log !== undefined && !allowances.mayLose(log.partition)) compare(entry.share, log);
    };
  },
};
