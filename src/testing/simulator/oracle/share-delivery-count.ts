import { recordText } from "./observed-shares.js";
import { mayForget, type Rule } from "./rule.js";
import { shareText } from "./share-history.js";

/** No count is given twice, so the limit on counts is one on deliveries. Apache Kafka does not store the count of a record that is held, and may repeat it. */
export const shareDeliveryCount: Rule = {
  name: "share-delivery-count",
  source: "KIP-932",
  says: "Each delivery of a record has a higher count than the one before it, also with a new leader, and none is beyond `share.delivery.count.limit`.",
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
