/** Creates an internal topic when a client first looks for its coordinator, as Kafka does. */
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { MIN_ISR, minIsrOrigin } from "../../controller/metadata/default-min-isr.js";
import {
  defaultReplicationFactor,
  FULL_FACTOR,
  tooFewBrokers,
} from "../../controller/metadata/default-replication-factor.js";
import { internalTopicSettings } from "../../controller/metadata/topic-name.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { World } from "../../platform/world/world.js";
import { topicNotCreated } from "../../platform/base/stable-error-message-phrases.js";

const CREATE_DEADLINE_MS = 30_000;
const SEGMENT_MIN_BYTES = 1024 * 1024;

export interface InternalTopic {
  readonly name: string;
  /** Describes the contents in error messages, such as "committed offsets". */
  readonly contents: string;
  /** The impact to log while the topic is missing, such as "groups have no coordinator". */
  readonly consequence: string;
  readonly partitions: number;
  /** Read at each attempt, because the defaults depend on the number of brokers. */
  readonly brokerSettings: SettingsReader<"number">;
  /** The broker setting that configures the replication factor. */
  readonly factorSetting: Parameters<typeof tooFewBrokers>[0]["setting"];
  readonly segmentBytes: number;
  /** The broker setting that configures `min.insync.replicas`. Without one, the cluster's value applies. */
  readonly minIsrSetting?: "share.coordinator.state.topic.min.isr" | "transaction.state.log.min.isr";
  /** The settings of a topic that the controller does not treat as internal. */
  readonly settings?: ReadonlyMap<string, string>;
}

export class InternalTopicCreation {
  #creating = false;
  /** Why the last attempt to create the topic failed. Clients retry all the time, so each reason is logged once. */
  #failure: string | null = null;

  constructor(
    readonly world: World,
    readonly coordination: Coordination,
    readonly topic: InternalTopic,
  ) {}

  /** Starts creating the topic, unless that is in progress. @returns the error message for clients in the meantime */
  begin(): string {
    if (!this.#creating) {
      this.#creating = true;
      this.world.own(this.#create(), `creating ${this.topic.name}`);
    }
    return this.#failure === null
      ? `The internal topic for ${this.topic.contents} is being created.`
      : topicNotCreated(this.topic.contents, this.#failure);
  }

  async #create(): Promise<void> {
    const { name, partitions, segmentBytes, settings = internalTopicSettings(name) } = this.topic;
    const replicationFactor = this.#factor;
    const configs = [
      ...[...settings].map(([name, value]) => ({ name, value })),
      { name: "compression.type", value: "producer" },
      // The broker setting has a minimum of 1, but segment.bytes has a minimum of 1 MiB. Smaller values, which tests
      // use, need Kafka's internal setting.
      {
        name: segmentBytes < SEGMENT_MIN_BYTES ? "internal.segment.bytes" : "segment.bytes",
        value: String(segmentBytes),
      },
      ...this.#minIsrOverride(replicationFactor),
    ];
    const reply = await this.coordination.admin(
      {
        kind: "create-topics",
        topics: [{ name, partitions, replicationFactor, assignments: [], configs }],
        validateOnly: false,
      },
      CREATE_DEADLINE_MS,
    );
    this.#creating = false;
    const result = reply.results[0];
    const error = reply.error ?? result?.error ?? "NONE";
    const before = this.#failure;
    this.#failure =
      error === "NONE" || error === "TOPIC_ALREADY_EXISTS"
        ? null
        : this.#explain(error, reply.message ?? result?.message ?? null);
    if (this.#failure === null || this.#failure === before) return;
    this.world.logger.warn(
      { topic: name, partitions, replicationFactor, error, detail: this.#failure },
      `${this.topic.consequence}: the internal topic could not be created`,
    );
  }

  get #factor(): number {
    return defaultReplicationFactor(this.coordination.image.brokers(), {
      factor: this.topic.brokerSettings.number(this.topic.factorSetting),
      expected: this.topic.brokerSettings.number("kontiki.brokers.expected"),
    });
  }

  #minIsrOverride(factor: number): readonly { readonly name: string; readonly value: string }[] {
    const { brokerSettings, minIsrSetting } = this.topic;
    if (minIsrSetting === undefined) return [];
    const minIsr = Math.min(brokerSettings.number(minIsrSetting), factor);
    // The default is 1 as well, but unlike an override, it rises when the topic gets a third replica.
    const isDefault = minIsr === 1 && factor < FULL_FACTOR && minIsrOrigin(this.coordination.image) === "default";
    return isDefault ? [] : [{ name: MIN_ISR, value: String(minIsr) }];
  }

  #explain(error: ErrorName, message: string | null): string {
    const factor = this.#factor;
    const live = this.coordination.image.brokers().filter((broker) => !broker.fenced).length;
    if (error === "INVALID_REPLICATION_FACTOR" && live > 0 && factor > live)
      return tooFewBrokers({ setting: this.topic.factorSetting, factor, live });
    return message === null ? error : `${error}, ${message}`;
  }
}
