import type { Rule } from "./rule.js";

/** Two names never have the same id, nor do two topics with the same name. */
export const topicIdReused: Rule = {
  name: "topic-id-reused",
  source: "KIP-516",
  says: "A topic id is never reused.",
  watch(_, violate) {
    const names = new Map<string, string>();
    const made = new Set<string>();
    const name = (id: string, topic: string) => {
      const before = names.get(id);
      if (before !== undefined && before !== topic) violate(`id ${id} belongs to ${before} and to ${topic}`);
      names.set(id, topic);
    };
    return (entry) => {
      if (entry.f === "metadata") for (const topic of entry.shown.topics) name(topic.id, topic.name);
      else if (entry.f === "admin" && entry.type === "ok" && entry.op.work.kind === "create") {
        const { topicId, topic } = entry.op.work;
        if (made.has(topicId)) violate(`${topic} was created with id ${topicId}, which another topic had before`);
        made.add(topicId);
        name(topicId, topic);
      }
    };
  },
};
