/** Invariants of the ids that the controller assigns. */
import type { Invariant } from "./invariant.js";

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

/** Blocks do not overlap, and a block is allocated in the metadata before a broker gets it. */
export const producerIdBlocks: Invariant = {
  name: "producer-id-blocks",
  source: "KIP-730",
  says: "No producer id is assigned twice.",
  watch(_, { metadata, controllers }, violate) {
    const blocks: { readonly first: bigint; readonly end: bigint; readonly to: number }[] = [];
    let unsettled: { readonly end: bigint; readonly to: number }[] = [];
    let next = -1n;
    metadata.onRecord.on(({ record, position }) => {
      if (record.kind !== "producer-ids") return;
      if (record.next <= next) violate(`the next producer id goes from ${next} to ${record.next} at ${position}`);
      next = record.next;
    });
    controllers.onProducerIds.on(({ to, first, count }) => {
      const end = first + BigInt(count);
      const other = blocks.find((block) => first < block.end && block.first < end);
      if (other !== undefined)
        violate(
          `broker ${to} gets producer ids ${first} to ${end - 1n}, broker ${other.to} has ${other.first} to ${other.end - 1n}`,
        );
      blocks.push({ first, end, to });
      unsettled.push({ end, to });
    });
    return {
      atEnd(phase) {
        if (phase !== "over") return;
        for (const { end, to } of unsettled)
          if (end > next)
            violate(
              `broker ${to} got producer ids up to ${end - 1n}; the metadata has allocated only those below ${next}`,
            );
        unsettled = [];
      },
    };
  },
};
