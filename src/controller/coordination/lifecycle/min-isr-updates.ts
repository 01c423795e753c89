/**
 * Keeps the derived values of min.insync.replicas current when a broker registers with a changed file, a setting
 * changes, or a reassignment changes a replication factor.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { configKey } from "../../metadata/image-implementation.js";
import { MIN_ISR, MIN_ISR_ENTRY, minIsrOrigin } from "../../metadata/default-min-isr.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { replicationFactor, type ImageChanges } from "../../metadata/image-interfaces.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { consequences } from "../decide/configs.js";
import type { DecideContext } from "../decide/context.js";
import { clusterMinIsrRecords, topicMinIsrRecords } from "../decide/min-isr.js";
import type { DecisionLog } from "../metadata-storage-interface.js";

const BATCH_TOPICS = 500;
/** The pause after a batch, which also paces the retries if too many records are uncommitted. */
const PAUSE_MS = 20;
const TOPIC_KEY = configKey("topic", "");

export class MinIsrUpdates {
  /** The topics whose override may be outdated. */
  readonly #pending = new Set<Uuid>();
  #timer: Timer | null = null;

  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly context: DecideContext,
  ) {}

  /** The previous controller may have been interrupted, or may have run version 0.6.0. */
  begin(): void {
    this.#checkAll(this.log.newest ?? this.log.image);
    this.#schedule(0);
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#pending.clear();
  }

  onApplied(image: ClusterImage, { brokers, configs, partitions }: ImageChanges): void {
    if (configs.has(configKey("broker", MIN_ISR_ENTRY))) this.#checkAll(image);
    for (const key of configs)
      if (key.startsWith(TOPIC_KEY)) this.#check(image, image.topic(key.slice(TOPIC_KEY.length))?.id);
    if (minIsrOrigin(image) === "default")
      for (const [id, indexes] of partitions) if (mayHaveResized(image, id, indexes)) this.#check(image, id);
    if (this.#pending.size > 0 || (brokers.size > 0 && clusterMinIsrRecords(image, this.context).length > 0))
      this.#schedule(0);
  }

  #checkAll(image: ClusterImage): void {
    for (const { id } of image.topics()) this.#check(image, id);
  }

  #check(image: ClusterImage, id: Uuid | undefined): void {
    if (id !== undefined && recordsOf(image, id).length > 0) this.#pending.add(id);
  }

  #schedule(delayMs: number): void {
    this.#timer ??= this.world.clock.after(delayMs, () => this.#update());
  }

  /** Submits one batch. A topic stays pending until a later call finds it current, so a rejected batch is repeated. */
  #update(): void {
    this.#timer = null;
    const image = this.log.newest;
    if (image === null) return;
    const ofCluster = clusterMinIsrRecords(image, this.context);
    const changes = ofCluster.length > 0 ? ofCluster : this.#nextTopics(image);
    if (changes.length === 0) return;
    const records = [...changes, ...consequences(image, changes, this.context)];
    this.world.own(
      this.log.decide(() => ({ records, reply: null })), // runs on the image that was just checked
      `updating ${MIN_ISR}`,
    );
    this.#schedule(PAUSE_MS);
  }

  #nextTopics(image: ClusterImage): readonly MetadataRecord[] {
    const records: MetadataRecord[] = [];
    for (const id of this.#pending) {
      if (records.length === BATCH_TOPICS) break;
      const own = recordsOf(image, id);
      if (own.length === 0) this.#pending.delete(id);
      records.push(...own);
    }
    return records;
  }
}

function recordsOf(image: ClusterImage, id: Uuid): readonly MetadataRecord[] {
  const topic = image.topicById(id);
  return topic === null ? [] : topicMinIsrRecords(image, topic);
}

/** Looks only at the changed partitions, so that an ISR change does not cost a scan of its topic. */
function mayHaveResized(image: ClusterImage, id: Uuid, indexes: ReadonlySet<number>): boolean {
  const topic = image.topicById(id);
  if (topic === null) return false;
  const hasOverride = image.config("topic", topic.name).has(MIN_ISR);
  return indexes.values().some((index) => (replicationFactor(topic.existing(index)) === 2) !== hasOverride);
}
