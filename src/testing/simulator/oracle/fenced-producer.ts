import { getOrInsert } from "../maps.js";
import { type Identity, transactionText, writeText } from "./history.js";
import type { Rule } from "./rule.js";

/** Responses to earlier requests may still arrive. */
export const fencedProducer: Rule = {
  name: "fenced-producer",
  source: "KIP-98; KIP-360; KIP-890",
  says: "Once a newer producer has initialized a transactional id, records and commits of the previous one are rejected.",
  watch({ allowances }, violate) {
    const known = new Map<string, Identity[]>();
    const newer = (than: Identity, sinceMs: number) =>
      known.get(than.transactionalId)?.find((one) => one.givenMs < sinceMs && one !== than && isNewer(one, than));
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

function isNewer(one: Identity, than: Identity): boolean {
  return one.producerId === than.producerId ? one.epoch > than.epoch : one.invokedMs > than.givenMs;
}

function text({ transactionalId, epoch, givenMs }: Identity): string {
  return `${transactionalId} was in epoch ${epoch} by ${Math.round(givenMs)} ms`;
}
