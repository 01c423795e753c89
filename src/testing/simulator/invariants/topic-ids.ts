import { type Invariant } from "./invariant.js";

export const topicIds: Invariant = {
  name: "topic-ids",
  source: "KIP-516",
  says: "A topic id is used only once, and no two existing topics have the same name.",
  watch(_, { metadata }, violate) {
    const ids = new Set<string>();
    const live = new Map<string, string>();
    metadata.onRecord.on(({ record, position }) => {
      if (record.kind === "topic-deleted") for (const [name, id] of live) if (id === record.topicId) live.delete(name);
      if (record.kind !== "topic-made") return;
      if (ids.has(record.topicId))
        violate(`topic ${record.name} at ${position} has id ${record.topicId}, which was used before`);
      if (live.has(record.name)) violate(`topic ${record.name} is created at ${position}, but already exists`);
      ids.add(record.topicId);
      live.set(record.name, record.topicId);
    });
  },
};
