/** The context shared by the modules that build a history. */
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import type { Evidence, PartitionContent, PartitionLog } from "../recorded-traffic-types.js";
import { type Batches, readBatches } from "./comparable-batch-content.js";
import type { Timeline } from "./timeline.js";
import type { TopicResolver } from "./topic-resolver.js";

export interface Source {
  readonly evidence: Evidence;
  readonly topics: TopicResolver;
  readonly timeline: Timeline;
  /** The history's time bounds: no request was sent before `startMs` or after `endMs`. */
  readonly startMs: number;
  readonly endMs: number;
  readonly before: ReadonlyMap<Partition, Log>;
  readonly after: ReadonlyMap<Partition, Log>;
}

/** A leader's decoded log. Final logs also include the batches above the high watermark. */
export interface Log extends Batches, Omit<PartitionContent, "batches" | "partition"> {}

export function logsOf(
  contents: readonly (PartitionContent | PartitionLog)[],
  topics: TopicResolver,
): Map<Partition, Log> {
  const logs = new Map<Partition, Log>();
  for (const content of contents) {
    const facts = topics.facts(content.topicId);
    if (facts === undefined) continue;
    const batches = readBatches([...content.batches, ...("uncommitted" in content ? content.uncommitted : [])], {
      withKeys: facts.isCompacted,
    });
    logs.set(topics.observed.partition(facts.name, facts.id, content.partition), { ...content, ...batches });
  }
  return logs;
}
