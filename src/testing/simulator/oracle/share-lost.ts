import { dueAt, mayBe, recordText } from "./observed-shares.js";
import { mayForget, removableIn, type Rule } from "./rule.js";
import { shareText } from "./share-history.js";

/** Each ShareFetch with an unknown outcome may have used up a delivery. So after many faults this rule sees little; the invariant share-settled does not depend on that. */
export const shareLost: Rule = {
  name: "share-lost",
  source: "KIP-932",
  says: "When a share group has no lag left, each record was accepted, rejected, or delivered as often as its limit allows.",
  watch({ allowances, observed, shares }, violate) {
    return (entry) => {
      if (entry.f !== "final-share") return;
      const { share } = entry;
      const log = shares.finalLogs.get(share.partition);
      if (log === undefined || mayForget(allowances, share.partition)) return;
      const { unknowns } = shares.of(share);
      const isRemovable = removableIn(log, { allowances, observed });
      for (let offset = share.start; offset < log.end; offset++) {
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
