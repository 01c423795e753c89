/** Rules for the metadata that clients see. */
import { count, getOrInsert } from "../map-helpers.js";
import type { Rule } from "./rule-interface.js";

interface Topic {
  readonly name: string;
  partitions: number;
  /** Times of the first deletion request, and of the first acknowledged one. */
  leavesMs: number;
  leftMs: number;
}

/**
 * A broker that has returned a topic continues to do so. At the end of the run every broker returns all created topics
 * with all their partitions, and no deleted ones.
 */
export const topicGone: Rule = {
  name: "topic-gone",
  source: "Kafka's CreateTopics, CreatePartitions and DeleteTopics",
  says: "A topic and all its partitions exist from creation until deletion, and a deleted topic disappears from the metadata.",
  watch(_, violate) {
    const topics = new Map<string, Topic>();
    /** Topic name → the number of delete-by-name requests that may still be pending. */
    const late = new Map<string, number>();
    const stays = ({ name, leavesMs }: Topic) => leavesMs === Infinity && (late.get(name) ?? 0) === 0;
    const shown = new Map<string, Map<string, { readonly id: string; readonly atMs: number }>>();
    return (entry) => {
      if (entry.f === "admin") {
        const { work } = entry.op;
        if (work.kind === "create" && entry.type === "ok")
          topics.set(work.topicId, {
            name: work.topic,
            partitions: work.partitions,
            leavesMs: Infinity,
            leftMs: Infinity,
          });
        else if (work.kind === "delete") {
          if (work.byName === true && entry.type !== "info") count(late, work.topic, entry.type === "invoke" ? 1 : -1);
          const topic = topics.get(work.topicId);
          if (topic !== undefined && entry.type === "invoke") topic.leavesMs = Math.min(topic.leavesMs, entry.atMs);
          if (topic !== undefined && entry.type === "ok") topic.leftMs = Math.min(topic.leftMs, entry.atMs);
        } else if (work.kind === "grow" && entry.type === "ok") {
          const topic = topics.get(work.topicId);
          if (topic !== undefined) topic.partitions = Math.max(topic.partitions, work.partitions);
        }
        return;
      }
      if (entry.f !== "metadata") return;
      const { broker, invokedMs, unknown, final } = entry.shown;
      const there = getOrInsert(shown, broker, () => new Map());
      const now = new Map(entry.shown.topics.map((topic) => [topic.name, topic]));
      for (const name of [...unknown, ...now.keys()]) {
        const before = there.get(name);
        const topic = before === undefined ? undefined : topics.get(before.id);
        if (before === undefined || topic === undefined || before.atMs >= invokedMs || now.get(name)?.id === before.id)
          continue;
        if (stays(topic))
          return violate(
            `${broker} showed topic ${name} with id ${before.id}, and now ${now.get(name)?.id ?? "no such topic"}, though it was not deleted`,
          );
      }
      for (const topic of now.values()) there.set(topic.name, { id: topic.id, atMs: entry.atMs });
      if (!final) return;
      for (const [id, topic] of topics) {
        const existing = now.get(topic.name);
        if (stays(topic) && existing?.id !== id)
          return violate(
            `at the end ${broker} lacks topic ${topic.name} with id ${id}, which was created and never deleted; it shows ${existing?.id ?? "no topic with that name"}`,
          );
        if (topic.leavesMs === Infinity && existing !== undefined && existing.partitions.length < topic.partitions)
          return violate(
            `at the end ${broker} shows ${existing.partitions.length} partitions of ${topic.name}, which has ${topic.partitions}`,
          );
        if (topic.leftMs < Infinity && existing?.id === id)
          return violate(
            `at the end ${broker} still shows topic ${topic.name} with id ${id}, whose deletion was acknowledged at ${Math.round(topic.leftMs)} ms`,
          );
      }
    };
  },
};

/** An id is never shared by two topic names, or by a topic and its recreation. */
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

interface Known {
  atMs: number;
  epochs: number[];
  gone: boolean;
}

/** Leader epochs do not decrease, and a deleted topic does not reappear. */
export const metadataBack: Rule = {
  name: "metadata-back",
  source: "KIP-631",
  says: "A broker process never returns metadata that is older than metadata it has already returned.",
  watch(_, violate) {
    const brokers = new Map<string, Map<string, Known>>();
    const names = new Map<string, string>(); // topic id → name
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
