import { recordText } from "./observed-shares.js";
import { mayForget, type Rule } from "./rule.js";
import { shareText } from "./share-history.js";

/** Checked for requests that were sent after the confirmation: the response to an earlier one may be late. */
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
        const confirmed = record.verdicts.find(
          ({ verdict, by }) =>
            (verdict === "accept" || verdict === "reject") && by.outcome === "ok" && by.endedMs < delivery.invokedMs,
        );
        if (confirmed !== undefined)
          return violate(
            `${shareText(delivery)}: ${delivery.member} got offset ${offset}, whose acknowledgement was confirmed at ${Math.round(confirmed.by.endedMs)} ms: ${recordText(record)}`,
          );
      }
    };
  },
};
