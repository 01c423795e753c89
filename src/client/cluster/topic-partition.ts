/** One partition of a topic. This file loads nothing else, so that commands start fast. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Its name in messages, and its key in maps. */
export const partitionKey = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** From its key: topics may have a hyphen in their names, too. */
export function partitionOf(key: string): TopicPartition {
  const cut = key.lastIndexOf("-");
  return { topic: key.slice(0, cut), partition: Number(key.slice(cut + 1)) };
}

export const byPartition = (a: TopicPartition, b: TopicPartition): number =>
  a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1;
