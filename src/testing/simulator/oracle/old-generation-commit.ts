import { Generations } from "./generations.js";
import type { Rule } from "./rule.js";

export const oldGenerationCommit: Rule = {
  name: "old-generation-commit",
  source: "Kafka's OffsetCommit: ILLEGAL_GENERATION",
  says: "Offset commits of an older generation are rejected once a newer one has started, also by a new coordinator.",
  watch({ allowances, cover }, violate) {
    const generations = new Generations(allowances);
    return (entry) => {
      generations.note(entry);
      if (entry.f !== "commit" || entry.type !== "ok") return;
      const { member, generation, invokedMs, partition, offset } = entry.commit;
      const newest = generations.newest(member.group, invokedMs);
      if (newest > generation)
        violate(
          `${member.group}: ${member.name} committed ${partition.text} at ${offset} in generation ${generation}, after generation ${newest} had started`,
        );
      else if (newest === generation && newest > 1) cover("commit of a later generation acknowledged");
    };
  },
};
