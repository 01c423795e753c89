import { getOrInsert } from "../maps.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

interface Holder {
  readonly name: string;
  readonly heardMs: number;
}

/** The shortest time after which a member is fenced because it is silent or does not release partitions. Clocks may run at twice their speed. */
const FENCED_MS = 6_000 / 2 - 100;

/** Checked only for members with a recent heartbeat, since others may have been fenced without knowing it. */
export const oneHolder: Rule = {
  name: "one-holder",
  source: "KIP-848",
  says: "A member of a consumer group gets a partition only after the previous owner has released it or was fenced.",
  watch(_, violate) {
    /** Group → partition → owner. */
    const groups = new Map<string, Map<Partition, Holder>>();
    return (entry) => {
      if (entry.f !== "held") return;
      const { member, partitions, heardMs } = entry.held;
      const holders = getOrInsert(groups, member.group, () => new Map());
      for (const [partition, { name }] of holders)
        if (name === member.name && !partitions.includes(partition)) holders.delete(partition);
      for (const partition of partitions) {
        const before = holders.get(partition);
        holders.set(partition, { name: member.name, heardMs });
        if (before !== undefined && before.name !== member.name && entry.atMs < before.heardMs + FENCED_MS)
          return violate(
            `${member.group}: ${member.name} got ${partition.text}, which ${before.name} still owns; its last heartbeat was at ${Math.round(before.heardMs)} ms`,
          );
      }
    };
  },
};
