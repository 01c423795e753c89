/**
 * The topics and partitions of a running copy. With --follow, the source's new partitions and new matching topics are
 * added. A new topic that cannot be copied does not stop the others: it is reported once, is retried at each poll, and
 * keeps the copy incomplete.
 */
import { counted } from "../../platform/base/plurals.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, isRejectedWith, Retriable, UserError } from "../../client/cluster/errors.js";
import { errorName } from "../../protocol/wire/errors.js";
import { addPartitions } from "./create-topic.js";
import { PartitionCopy, type Sides } from "./partition-copy.js";
import type { TopicSelection } from "./topic-selection.js";
import {
  type Chosen,
  type CopiedTopic,
  listChosen,
  otherCount,
  planTopic,
  prepareTopics,
} from "./prepare-target-topics.js";

/** A broker with stale metadata may not know a topic yet, so a topic counts as deleted only after this many polls. */
const GONE_AFTER_CHECKS = 3;

export interface TrackingOptions {
  readonly selection: TopicSelection;
  readonly follow: boolean;
  readonly replicas: number | null;
  /** The minimum interval between listings of the source's topics. */
  readonly checkIntervalMs: number;
  readonly isStopped: () => boolean;
}

export class TrackedTopics {
  readonly #byTopic = new Map<CopiedTopic, readonly PartitionCopy[]>();
  /** The warnings already printed for each skipped topic. */
  readonly #said = new Map<string, Set<string>>();
  #checkedMs: number;
  /** When each cluster first reported a topic as missing, if the topic is still missing. */
  readonly #absentMs = new Map<ClusterClient, number>();

  constructor(
    readonly sides: Sides,
    topics: readonly CopiedTopic[],
    readonly options: TrackingOptions,
  ) {
    for (const topic of topics) this.#byTopic.set(topic, partitionsOf(topic, 0, topic.partitions));
    this.#checkedMs = sides.source.clock.nowMs();
  }

  get topics(): readonly CopiedTopic[] {
    return [...this.#byTopic.keys()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  get partitions(): readonly PartitionCopy[] {
    return [...this.#byTopic.values()].flat();
  }

  /** Topics that had more partitions in the source at the last refresh. */
  get outgrown(): readonly CopiedTopic[] {
    return this.topics.filter((topic) => this.sides.source.partitionCount(topic.name) > this.#of(topic).length);
  }

  /** The source's topics that match the selection but are not being copied yet. */
  async newTopics(forMs?: number): Promise<readonly Chosen[]> {
    const { selection } = this.options;
    const known = new Set(this.topics.map(({ name }) => name));
    const all = selection.isOpen ? await listChosen(this.sides.source, selection, forMs) : [];
    return all.filter(({ name }) => !known.has(name));
  }

  /** Looks up the leaders in both clusters. @throws UserError if a topic was deleted or changed, Retriable */
  async refresh(): Promise<void> {
    const { source, target } = this.sides;
    if (this.options.follow && this.options.selection.isOpen) await this.#dropDeleted();
    const names = this.topics.map(({ name }) => name);
    await Promise.all([this.#refreshSide(source, names), this.#refreshSide(target, names)]);
    for (const { name, sourceId, targetId } of this.topics) {
      if (source.topicId(name) !== sourceId)
        throw new UserError(`topic ${name} was deleted during the copy`).inCluster("source");
      if (target.topicId(name) !== targetId)
        throw new UserError(`topic ${name} was deleted during the copy`).inCluster("target");
    }
    const [more] = this.options.follow ? [] : this.outgrown;
    if (more !== undefined) throw otherCount(target, more.name, source.partitionCount(more.name), more.partitions);
  }

  /**
   * Adds new partitions and topics. Call after `refresh`.
   * @returns the added partitions
   * @throws UserError, Retriable
   */
  async grow(): Promise<readonly PartitionCopy[]> {
    const { follow, checkIntervalMs, isStopped } = this.options;
    if (!follow) return [];
    const before = new Set(this.partitions);
    const { clock } = this.sides.source;
    // Adding partitions is irreversible, so the target's existing partitions must first be verified as copies.
    for (const topic of this.outgrown) if (this.#of(topic).every(({ from }) => from !== null)) await this.#widen(topic);
    if (!isStopped() && clock.nowMs() - this.#checkedMs >= checkIntervalMs) {
      for (const topic of await this.newTopics(0)) if (!isStopped()) await this.#adopt(topic);
      this.#checkedMs = clock.nowMs();
    }
    return this.partitions.filter((one) => !before.has(one));
  }

  async #refreshSide(side: ClusterClient, names: readonly string[]): Promise<void> {
    try {
      await side.refresh(names, 0);
      this.#absentMs.delete(side);
    } catch (error) {
      if (!isRejectedWith(error, "UNKNOWN_TOPIC_OR_PARTITION")) throw error;
      const firstMs = this.#absentMs.get(side) ?? side.clock.nowMs();
      this.#absentMs.set(side, firstMs);
      if (side.clock.nowMs() - firstMs < GONE_AFTER_CHECKS * this.options.checkIntervalMs) throw error;
      const gone = (await side.lookUp(names, 0)).find(
        ({ errorCode }) => errorName(errorCode) === "UNKNOWN_TOPIC_OR_PARTITION",
      );
      if (gone === undefined) throw error;
      throw new UserError(`topic ${gone.name} was deleted during the copy`).inCluster(
        side === this.sides.source ? "source" : "target",
      );
    }
  }

  #of(topic: CopiedTopic): readonly PartitionCopy[] {
    return this.#byTopic.get(topic) ?? [];
  }

  /** Stops copying deleted topics. If a broker's metadata was only stale, the next poll adds the topic again. */
  async #dropDeleted(): Promise<void> {
    const { source, warn } = this.sides;
    const matched = this.topics.filter(({ name }) => !this.options.selection.names.includes(name));
    const names = matched.map(({ name }) => name);
    const found = new Map((await source.lookUp(names, 0)).map(({ name, errorCode }) => [name, errorName(errorCode)]));
    for (const topic of matched) {
      const isSame = source.topicId(topic.name) === topic.sourceId;
      if (isSame && found.get(topic.name) !== "UNKNOWN_TOPIC_OR_PARTITION") continue;
      this.#byTopic.delete(topic);
      warn(`${topic.name} was deleted in the source; the target keeps the copied records`);
    }
  }

  async #widen(topic: CopiedTopic): Promise<void> {
    const { source, target, warn } = this.sides;
    const [own, count] = [this.#of(topic), source.partitionCount(topic.name)];
    const there = target.partitionCount(topic.name);
    if (there > count) throw otherCount(target, topic.name, count, there);
    if (there < count) await addPartitions(target, topic.name, count);
    await target.refresh([topic.name], 0);
    this.#byTopic.set(topic, [...own, ...partitionsOf(topic, own.length, count)]);
    warn(`${topic.name} now has ${counted(count, "partition")} in both the source and the target`);
  }

  async #adopt(chosen: Chosen): Promise<void> {
    const { name } = chosen;
    const said = this.#said.get(name) ?? new Set();
    const warn = (text: string) => {
      if (!said.has(text)) this.sides.warn(text);
      said.add(text);
    };
    const sides = { ...this.sides, warn };
    try {
      const [there] = await sides.target.lookUp([name], 0);
      const { replicas } = this.options;
      const plan = await planTopic(sides, chosen, { exists: there?.errorCode === 0, replicas, mayGrow: true });
      for (const topic of await prepareTopics(sides, [plan])) {
        const partitions = partitionsOf(topic, 0, topic.partitions);
        // Detects whether the existing target topic contains unrelated records.
        if (!topic.isCreated) for (const one of partitions) await nullOnError(one.locate(sides), Retriable);
        this.#byTopic.set(topic, partitions);
      }
      this.#said.delete(name);
      warn(`${name} is new in the source, and is copied too`);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      this.#said.set(name, said);
      warn(`${name} is new in the source, and is skipped for now: ${error.message}`);
    }
  }
}

function partitionsOf(topic: CopiedTopic, first: number, end: number): readonly PartitionCopy[] {
  return Array.from({ length: end - first }, (_, i) => new PartitionCopy(topic, first + i));
}
