import { getOrInsert } from "../maps.js";
import type { Rule } from "./rule.js";

interface Known {
  atMs: number;
  epochs: number[];
  gone: boolean;
}

/** Leader epochs do not decrease, and a deleted topic does not reappear. */
export const metadataBack: Rule = {
  name: "metadata-back",
  source: "KIP-631",
  says: "The metadata that a broker returns does not go back while its process runs.",
  watch(_, violate) {
    const brokers = new Map<string, Map<string, Known>>();
    const names = new Map<string, string>(); // by id
    return (entry) => {
      if (entry.f !== "metadata") return;
      const { broker, topics, unknown, invokedMs } = entry.shown;
      const there = getOrInsert(brokers, broker, () => new Map());
      for (const topic of topics) {
        let known = there.get(topic.id);
        if (known === undefined) there.set(topic.id, (known = { atMs: entry.atMs, epochs: [], gone: false }));
        else if (known.atMs < invokedMs) {
          if (known.gone)
            return violate(`${broker} shows topic ${topic.name} with id ${topic.id} again after its deletion`);
          for (const { index, epoch } of topic.partitions) {
            const before = known.epochs[index] ?? -1;
            if (epoch < before)
              return violate(`${broker} shows ${topic.name}-${index} in leader epoch ${epoch}, after epoch ${before}`);
          }
        } else continue; // requested before the earlier response arrived
        known.atMs = entry.atMs;
        for (const { index, epoch } of topic.partitions) known.epochs[index] = epoch;
        for (const [id, other] of there)
          if (id !== topic.id && names.get(id) === topic.name && other.atMs < invokedMs) other.gone = true;
        names.set(topic.id, topic.name);
      }
      for (const name of unknown)
        for (const [id, known] of there) if (names.get(id) === name && known.atMs < invokedMs) known.gone = true;
    };
  },
};
