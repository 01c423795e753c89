/** Combines the partitions of a request into one change for each resource and result. */
import { AUDIT_LIMITS, resultOf, type Change, type Value } from "./audit-trail.js";

export interface PartitionChange {
  readonly topic: string;
  readonly partition: number;
  readonly code: number | undefined;
  readonly before?: Value | undefined;
  readonly after: Value;
}

/**
 * Merges a topic's consecutive partitions, and starts another change instead of omitting values. It is lazy, so that
 * the caller can yield during a large request.
 * @param changeOf receives the positions in the request, because a repeated partition may have different results
 * @param resource defaults to each partition's topic
 */
export function* merged<Topic extends { readonly partitions: readonly unknown[] }>(
  topics: readonly Topic[],
  changeOf: (topic: Topic, partition: Topic["partitions"][number], t: number, p: number) => PartitionChange | null,
  resource?: string,
): Iterable<Change> {
  for (const [t, topic] of topics.entries()) {
    const run: PartitionChange[] = [];
    for (const [p, partition] of topic.partitions.entries()) {
      const one = changeOf(topic, partition, t, p);
      if (one === null) continue;
      if (run[0]?.code !== one.code || run.length === AUDIT_LIMITS.values) yield* combined(run.splice(0), resource);
      run.push(one);
    }
    yield* combined(run, resource);
  }
}

function* combined(run: readonly PartitionChange[], resource: string | undefined): Iterable<Change> {
  if (run[0] === undefined) return;
  const keyOf = ({ topic, partition }: PartitionChange) => `${topic.slice(0, AUDIT_LIMITS.characters)}-${partition}`;
  const olds = run.flatMap((one) => (one.before === undefined ? [] : [[keyOf(one), one.before] as const]));
  yield {
    resource: resource ?? `topic:${run[0].topic}`,
    ...resultOf(run[0].code),
    before: olds.length === 0 ? undefined : Object.fromEntries(olds),
    after: Object.fromEntries(run.map((one) => [keyOf(one), one.after])),
  };
}
