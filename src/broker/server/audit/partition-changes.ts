/** Combines the partitions of a request into one change for each resource and result. */
import { AUDIT_LIMITS, resultOf, type Change, type Value } from "./audit-trail.js";

export interface PartitionChange {
  readonly topic: string;
  readonly partition: number;
  readonly code: number | undefined;
  readonly before?: Value | undefined;
  readonly after: Value;
}

interface TopicResult {
  readonly name?: string | undefined;
  readonly topicName?: string | undefined;
  readonly partitions?:
    readonly { readonly partitionIndex?: number | undefined; readonly errorCode?: number | undefined }[] | undefined;
}

/** Indexes a response's error codes by partition. @param whole the code for partitions that the response omits */
export function codesIn(topics: readonly TopicResult[] = [], whole?: number) {
  const codes = new Map<string, Map<number | undefined, number>>();
  for (const { topicName = "", name = topicName, partitions = [] } of topics) {
    const known = codes.get(name) ?? new Map<number | undefined, number>();
    codes.set(name, known);
    // If a request repeats a partition, a rejected entry must not hide an applied one.
    for (const { partitionIndex, errorCode = 0 } of partitions)
      if (known.get(partitionIndex) !== 0) known.set(partitionIndex, errorCode);
  }
  return (topic: string, partition: number) => ({ topic, partition, code: codes.get(topic)?.get(partition) ?? whole });
}

/**
 * Merges consecutive partitions, and starts another change instead of omitting values.
 * @param resource defaults to each partition's topic
 */
export function* merged(partitions: readonly PartitionChange[], resource?: string): Iterable<Change> {
  let [olds, news] = [new Map<string, Value>(), new Map<string, Value>()];
  for (const [i, { topic, partition, code, before, after }] of partitions.entries()) {
    const key = `${topic.slice(0, AUDIT_LIMITS.characters)}-${partition}`;
    if (before !== undefined) olds.set(key, before);
    news.set(key, after);
    const next = partitions[i + 1];
    if (next?.topic === topic && next.code === code && news.size < AUDIT_LIMITS.values) continue;
    yield {
      resource: resource ?? `topic:${topic}`,
      ...resultOf(code),
      before: olds.size === 0 ? undefined : Object.fromEntries(olds),
      after: Object.fromEntries(news),
    };
    [olds, news] = [new Map<string, Value>(), new Map<string, Value>()];
  }
}
