/** Resolves the partition that a request refers to. Most API versions use topic names, which recreated topics reuse. */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import type { ObservedLogs } from "../../simulator/oracle/observed-logs.js";
import type { TopicFacts } from "../recorded-traffic-types.js";
import type { Call } from "./decode-recorded-requests.js";

/** A topic reference in a message. The id is `NO_UUID` in versions that use names. */
export interface TopicName {
  readonly name: string;
  readonly topicId?: Uuid;
}

type Span = Pick<Call, "sentMs" | "endedMs">;

/** Topics that are excluded because coordinators write them, not clients. */
const INTERNAL: readonly string[] = ["__consumer_offsets", "__transaction_state", "__share_group_state"];

export class TopicResolver {
  readonly #byId = new Map<Uuid, TopicFacts>();
  readonly #byName = new Map<string, TopicFacts[]>();

  constructor(
    topics: readonly TopicFacts[],
    readonly observed: Pick<ObservedLogs, "partition">,
  ) {
    for (const topic of topics) {
      if (INTERNAL.includes(topic.name)) continue;
      this.#byId.set(topic.id, topic);
      getOrInsert(this.#byName, topic.name, () => []).push(topic);
    }
  }

  facts(topicId: Uuid): TopicFacts | undefined {
    return this.#byId.get(topicId);
  }

  isCompacted(topicId: Uuid): boolean {
    return this.#byId.get(topicId)?.isCompacted ?? false;
  }

  /**
   * Returns the topics that a name may have resolved to. There are several if the topic was recreated during the call.
   */
  candidates({ name, topicId = NO_UUID }: TopicName, { sentMs, endedMs }: Span): readonly TopicFacts[] {
    if (topicId !== NO_UUID) return [this.#byId.get(topicId) ?? []].flat();
    const all = this.#byName.get(name) ?? [];
    return all.filter(
      ({ createdMs, deletedMs }, i) =>
        (i === 0 || createdMs <= endedMs) && (i === all.length - 1 || sentMs <= deletedMs),
    );
  }

  partitions(topic: TopicName, index: number, span: Span): Partition[] {
    return this.candidates(topic, span).map(({ name, id }) => this.observed.partition(name, id, index));
  }

  /** Returns the partition, or null if the topic is unknown or ambiguous. */
  partition(topic: TopicName, index: number, span: Span): Partition | null {
    const [only, other] = this.partitions(topic, index, span);
    return other === undefined ? (only ?? null) : null;
  }

  /** Returns the partition with the same index in each earlier topic of the same name. */
  predecessors({ topic, topicId, index }: Partition): Partition[] {
    const all = this.#byName.get(topic) ?? [];
    const position = all.findIndex(({ id }) => id === topicId);
    return all.slice(0, position).map(({ name, id }) => this.observed.partition(name, id, index));
  }

  /** Whether a topic of this name was ever deleted. */
  wasDeleted(name: string): boolean {
    return this.#byName.get(name)?.some(({ deletedMs }) => deletedMs < Infinity) ?? false;
  }
}

/** Identifies a partition within a request and its response. */
export function itemKey({ name, topicId = NO_UUID }: TopicName, index: number): string {
  return `${topicId === NO_UUID ? name : topicId}/${index}`;
}
