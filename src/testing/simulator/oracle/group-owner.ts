import { Generations } from "./generations.js";
import type { Rule } from "./rule.js";

export const groupOwner: Rule = {
  name: "group-owner",
  source: "Kafka's group protocol: a generation has one assignment",
  says: "In each generation of a group, a partition is assigned to only one member.",
  watch({ allowances }, violate) {
    const owners = new Map<string, string>();
    const generations = new Generations(allowances);
    return (entry) => {
      generations.note(entry); // a group that was deleted and created again reuses generation numbers
      if (entry.f !== "assigned") return;
      const { member, generation, instance, partitions, memberId } = entry.assigned;
      const name = instance ?? memberId;
      for (const partition of partitions) {
        const key = `${member.group} ${generations.life(member.group)} ${generation} ${partition.number}`;
        const owner = owners.get(key);
        if (owner !== undefined && owner !== name)
          return violate(
            `${member.group}: in generation ${generation} ${partition.text} is assigned to ${owner} and to ${name} (${member.name})`,
          );
        owners.set(key, name);
      }
    };
  },
};
