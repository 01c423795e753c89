/** Rules for share groups. */
import { type FinalLog, MARKER, transactionText, valueText } from "./client-operation-history.js";
import { dueAt, recordText, mayBe } from "./observed-shares.js";
import { type Allowances, removableIn, type Rule, mayForget } from "./rule-interface.js";
import { type Delivery, type SharePartition, shareText, type DeadLetter, type FinalShare } from "./share-history.js";

/** Each delivery is checked immediately as far as possible, and compared with the log at the end of the run. */
export const shareRecords: Rule = {
  name: "share-records",
  source: "KIP-932",
  says: "Share group members receive exactly the records stored at the offsets that they acquire. With read_committed, members never receive records from open or aborted transactions.",
  watch({ allowances, observed, shares }, violate) {
    function delivered(delivery: Delivery): void {
      const { group, partition, member, records, damage: corruption } = delivery;
      if (corruption !== null) return violate(`${shareText(delivery)}: ${member}: ${corruption}`);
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

/** This is checked for requests that were sent after the confirmation: the response to an earlier one may be late. */
export const shareAcknowledged: Rule = {
  name: "share-acknowledged",
  source: "KIP-932",
  says: "A record is not delivered to its share group again once a broker has confirmed that it is accepted or rejected.",
  watch({ allowances, shares }, violate) {
    return (entry) => {
      if (entry.f !== "delivery" || mayForget(allowances, entry.delivery.partition)) return;
      const { delivery } = entry;
      for (const { offset } of delivery.records) {
        const record = shares.record(delivery, offset);
        const confirmed = record.acknowledgements.find(
          ({ acknowledgeType, by }) =>
            (acknowledgeType === "accept" || acknowledgeType === "reject") &&
            by.outcome === "ok" &&
            by.endedMs < delivery.invokedMs,
        );
        if (confirmed !== undefined)
          return violate(
            `${shareText(delivery)}: ${delivery.member} got offset ${offset}, whose acknowledgement was confirmed at ${Math.round(confirmed.by.endedMs)} ms: ${recordText(record)}`,
          );
      }
    };
  },
};

/**
 * A delivery count is never repeated, so limiting the count also limits the number of deliveries. Apache Kafka does not
 * persist the count of an acquired record, and may repeat it.
 */
export const shareDeliveryCount: Rule = {
  name: "share-delivery-count",
  source: "KIP-932",
  says: "A record's delivery count increases with each delivery, even after a leader change, and never exceeds `share.delivery.count.limit`.",
  watch({ allowances, shares, cover }, violate) {
    return (entry) => {
      if (entry.f !== "delivery") return;
      const { delivery } = entry;
      const { group, partition, member, invokedMs } = delivery;
      if (delivery.records.some(({ count }) => count === group.deliveryLimit)) cover("last delivery of a record");
      for (const { offset, count } of delivery.records) {
        const record = shares.record(delivery, offset);
        const what = () => `${shareText(delivery)}: ${member} got offset ${offset} with delivery count ${count}`;
        if (count < 1 || count > group.deliveryLimit) return violate(`${what()}; the limit is ${group.deliveryLimit}`);
        const isStale = record.deliveries.some(
          (before) => before.count === count || (before.count > count && before.atMs < invokedMs),
        );
        if (isStale && !mayForget(allowances, partition)) return violate(`${what()} after ${recordText(record)}`);
      }
    };
  },
};

/**
 * The first offset that the group must process. It skips records that retention had deleted on the leader at the time.
 */
function dueFrom(share: FinalShare, allowances: Allowances): number {
  return Math.max(share.start, allowances.highestStart?.(share.partition) ?? 0);
}

/**
 * Each ShareFetch with an unknown outcome may have consumed a delivery attempt, so this rule detects little after many
 * faults. The share-settled invariant does not have that weakness.
 */
export const shareLost: Rule = {
  name: "share-lost",
  source: "KIP-932",
  says: "When a share group's lag is zero, every record has been accepted or rejected, or has reached the delivery limit.",
  watch({ allowances, observed, shares }, violate) {
    return (entry) => {
      if (entry.f !== "final-share") return;
      const { share } = entry;
      const log = shares.finalLogs.get(share.partition);
      if (log === undefined || mayForget(allowances, share.partition)) return;
      const { unknowns } = shares.of(share);
      const isRemovable = removableIn(log, { allowances, observed });
      for (let offset = dueFrom(share, allowances); offset < log.end; offset++) {
        if (dueAt(share, log, offset) === null || isRemovable(offset)) continue;
        const record = shares.record(share, offset);
        const seen = Math.max(0, ...record.deliveries.map(({ count }) => count));
        if (mayBe(record, "accept") || mayBe(record, "reject") || seen + unknowns >= share.group.deliveryLimit)
          continue;
        return violate(
          `${shareText(share)}: offset ${offset} is done with before its limit of ${share.group.deliveryLimit}: ${recordText(record)}`,
        );
      }
    };
  },
};

/** A record may have several dead letters. Dead letters of records that are no longer in the log are not checked. */
export const shareDeadLetters: Rule = {
  name: "share-dead-letters",
  source: "KIP-1191",
  says: "If a share group has a dead-letter topic, every record that is not accepted eventually appears in that topic, including its value if copying is enabled. The dead-letter topic contains only records that were rejected or reached the delivery limit.",
  watch({ allowances, observed, shares, cover }, violate) {
    function faultOf(share: FinalShare, due: number | null, { offset, count, value }: DeadLetter): string | null {
      const { deliveryLimit, deadLetters } = share.group;
      if (due === null) return "is no record for this group";
      if (count < deliveryLimit && !mayBe(shares.record(share, offset), "reject"))
        return `has count ${count} of ${deliveryLimit}, and was not rejected`;
      const expected = deadLetters === "copies" ? due : null;
      if (value === expected) return null;
      return `has ${valueText(value ?? undefined)} as its value, not ${valueText(expected ?? undefined)}`;
    }

    function check(share: FinalShare, log: FinalLog): void {
      const fail = (offset: number, text: string) =>
        violate(`${shareText(share)}: offset ${offset} ${text}: ${recordText(shares.record(share, offset))}`);
      const isRemovable = removableIn(log, { allowances, observed });
      for (const letter of share.letters) {
        if (letter.offset < share.start || isRemovable(letter.offset)) continue;
        const fault = faultOf(share, dueAt(share, log, letter.offset), letter);
        if (fault !== null) return fail(letter.offset, `has a dead letter, which ${fault}`);
      }
      if (share.letters.length > 0) cover("dead letter written");
      const lettered = new Set(share.letters.map(({ offset }) => offset));
      for (let offset = dueFrom(share, allowances); offset < log.end; offset++)
        if (
          dueAt(share, log, offset) !== null &&
          !isRemovable(offset) &&
          !lettered.has(offset) &&
          !mayBe(shares.record(share, offset), "accept")
        )
          return fail(offset, "was not accepted, and has no dead letter");
    }

    return (entry) => {
      if (entry.f !== "final-share" || entry.share.group.deadLetters === "none") return;
      const { share } = entry;
      const log = shares.finalLogs.get(share.partition);
      if (
        log !== undefined &&
        ![share.partition, ...share.lettersIn].some((partition) => mayForget(allowances, partition))
      )
        check(share, log);
    };
  },
};
