import { type FinalLog, valueText } from "./history.js";
import { dueAt, mayBe, recordText } from "./observed-shares.js";
import { mayForget, removableIn, type Rule } from "./rule.js";
import { type DeadLetter, type FinalShare, shareText } from "./share-history.js";

/** A record may have several letters. Those of records that are no longer in the log are not judged. */
export const shareDeadLetters: Rule = {
  name: "share-dead-letters",
  source: "KIP-1191",
  says: "In a share group with a dead-letter topic, each record that was not accepted is in that topic in the end, with its value if that is copied. It has only records that were rejected or have reached their limit.",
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
      for (let offset = share.start; offset < log.end; offset++)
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
      if (log !== undefined && ![share.partition, ...share.lettersIn].some((one) => mayForget(allowances, one)))
        check(share, log);
    };
  },
};
