import { Generations } from "./generations.js";
import type { Rule } from "./rule.js";

/** A member that joins after another one got its assignment gets no older generation, unless the group was deleted. */
export const generationBack: Rule = {
  name: "generation-back",
  source: "Kafka's group protocol: each rebalance raises the generation",
  says: "A group's generation never decreases.",
  watch({ allowances }, violate) {
    const generations = new Generations(allowances);
    return (entry) => {
      if (entry.f === "assigned") {
        const { member, generation, joinedMs } = entry.assigned;
        const before = generations.newest(member.group, joinedMs);
        if (generation < before && !generations.mayBeDeleted(member.group, entry.atMs)) {
          violate(
            `${member.group}: ${member.name} joined at ${Math.round(joinedMs)} ms and got generation ${generation}, but generation ${before} had already started`,
          );
        }
      }
      generations.note(entry);
    };
  },
};
