/** One partition of a topic. This file loads nothing else, so that commands start fast. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** The partition's name in messages, which is also its key in maps. */
export const partitionKey = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** Parses a partition key. The last hyphen is the separator, because topic names may contain hyphens. */
export function partitionOf(key: string): TopicPartition {
  const cut = key.lastIndexOf("-");
  return { topic: key.slice(0, cut), partition: Number(key.slice(cut + 1)) };
}

export const byPartition = (a: TopicPartition, b: TopicPartition): number =>
  a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1;
