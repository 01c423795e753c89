/** Tracks the metadata that clients may have observed, including state that a topic deletion or restore has removed. */
import { OPT_IN } from "../../broker/share/dead-letters/destination.js";
import type { NodeConfig } from "../../node/config.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../controller/metadata/image-implementation.js";
import type { ImageChanges, MetadataImage, TopicImage } from "../../controller/metadata/image-interfaces.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import type { Clock } from "../../platform/world/clock.js";
import type { TopicFacts } from "./recorded-traffic-types.js";
import { isBrokersTopic } from "./node-settings.js";

export class ObservedMetadata {
  /** The highest leader epoch of any partition. */
  leaderEpoch = 0;
  nextProducerId = 0n;
  readonly #topics = new Map<Uuid, TopicFacts>();
  readonly #names = new Map<Uuid, string>();

  constructor(private readonly real: Clock) {}

  /** The non-internal topics that have existed since `begin`. */
  get topics(): readonly TopicFacts[] {
    return [...this.#topics.values()];
  }

  topicName(id: Uuid): string | null {
    return this.#names.get(id) ?? null;
  }

  /**
   * Called when a broker applies metadata. Changes repeat, because every broker applies them, and again after a
   * restart.
   */
  note(image: ClusterImage, changes: ImageChanges, config: NodeConfig): void {
    if (image.nextProducerId > this.nextProducerId) this.nextProducerId = image.nextProducerId;
    for (const [id, indexes] of changes.partitions)
      for (const index of indexes)
        this.leaderEpoch = Math.max(this.leaderEpoch, image.topicById(id)?.partition(index)?.leaderEpoch ?? 0);
    const nowMs = this.real.nowMs();
    for (const id of changes.topicsDeleted.keys()) {
      const known = this.#topics.get(id);
      // The time is overwritten, because the topic remains reachable until the last broker learns of its deletion.
      if (known !== undefined) this.#topics.set(id, { ...known, deletedMs: nowMs });
    }
    if (changes.topicsCreated.size === 0 && changes.configs.size === 0) return;
    for (const topic of image.topics()) this.#noteTopic(image, topic, config, nowMs);
  }

  /** Starts a new history from this metadata image. */
  begin(image: MetadataImage, config: NodeConfig): void {
    this.#topics.clear();
    this.#names.clear();
    for (const topic of image.topics()) this.#noteTopic(image, topic, config, -Infinity);
  }

  #noteTopic(image: MetadataImage, { id, name }: TopicImage, config: NodeConfig, atMs: number): void {
    const { nodeId, settings } = config;
    this.#names.set(id, name);
    if (isBrokersTopic(name, config)) return;
    const given = (setting: string) => settings.explicit(setting);
    const effective = effectiveTopicSettings(image, name, { brokerId: nodeId, given });
    const policy = effective.list("cleanup.policy");
    const isLimited = effective.number("retention.ms") >= 0 || effective.number("retention.bytes") >= 0;
    const isUnsafe = effective.flag("unclean.leader.election.enable") || !effective.flag("kontiki.acks.durable");
    const known = this.#topics.get(id);
    this.#topics.set(id, {
      name,
      id,
      createdMs: known?.createdMs ?? atMs,
      deletedMs: known?.deletedMs ?? Infinity,
      isCompacted: known?.isCompacted === true || policy.includes("compact"),
      hasRetention: known?.hasRetention === true || (policy.includes("delete") && isLimited),
      acceptsDeadLetters: known?.acceptsDeadLetters === true || effective.flag(OPT_IN),
      mayLose: known?.mayLose === true || isUnsafe,
    });
  }
}
