/** The dynamic settings, ACLs, users and quotas of the first metadata image, and the resulting topic settings. */
import { MIN_ISR } from "../../../controller/metadata/default-min-isr.js";
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import { internalTopicSettings } from "../../../controller/metadata/topic-name.js";
import { topicSetting, type TopicSettingName } from "../../../controller/metadata/topic-settings.js";
import type { KafkaCluster, ConfigEntry, NodeInventory } from "../types.js";
import { keepKafkasDefaults, keepUnderPressure, UNCLEAN } from "./preserve-kafka-defaults.js";
import { checkedKept } from "./validate-dynamic-settings.js";
import type { FindingsBuilder } from "./findings-builder.js";
import { type Compared, EffectiveSettings, Stored } from "./effective-settings.js";
import type { TopicPolicy } from "./plan-topic.js";
import { checkExposure, checkStaticSettings } from "./compare-static-settings.js";

export class PlannedSettings {
  readonly nodes: readonly Compared[];
  readonly #stored: { readonly kafka: Stored; readonly node: Stored };

  constructor(cluster: KafkaCluster, inventories: readonly NodeInventory[], findings: FindingsBuilder) {
    const stored = { kafka: new Stored(cluster.kept), node: new Stored(checkedKept(cluster, inventories, findings)) };
    this.#stored = stored;
    this.nodes = inventories.map((inventory) => ({
      inventory,
      kafka: EffectiveSettings.ofKafka(stored.kafka, inventory, cluster),
      node: EffectiveSettings.ofNode(stored.node, inventory),
    }));
    keepKafkasDefaults(cluster.origin, this.nodes, stored.node, findings);
    keepUnderPressure(this.nodes, stored.node, findings);
    const hasAcls = cluster.kept.some(({ type }) => type === "acl");
    for (const node of this.nodes) {
      if (node.inventory.roles.broker) checkStaticSettings(node, hasAcls, findings);
      checkExposure(node, findings);
    }
  }

  get kept(): readonly ConfigEntry[] {
    return this.#stored.node.all();
  }

  /** A topic's effective setting on one node. `isOwn` marks a topic override, which static settings cannot change. */
  ofTopic(
    side: "kafka" | "node",
    on: Compared,
    topic: string,
    name: TopicSettingName,
  ): { value: string; isOwn: boolean } {
    const own = this.#stored[side].of("topic", topic)[name] ?? internalTopicSettings(topic).get(name);
    if (own !== undefined) return { value: own.trim(), isOwn: true };
    return { value: on[side].value(topicSetting(name)?.synonyms[0]?.name ?? name), isOwn: false };
  }

  policyOf(topic: string, nowMs: number): TopicPolicy {
    const values = (name: TopicSettingName) => this.nodes.map((node) => this.ofTopic("node", node, topic, name).value);
    const hasSizeLimit = values("retention.bytes").some((bytes) => Number(bytes) >= 0);
    const retentionMs = Math.min(
      ...values("retention.ms")
        .map(Number)
        .filter((ms) => ms >= 0),
    );
    return {
      keptSinceMs: hasSizeLimit ? Infinity : nowMs - retentionMs,
      isCompacted: values("cleanup.policy").some((policy) => listOf(policy).includes("compact")),
      minIsr: Number(values(MIN_ISR)[0]),
      electsUnclean: values(UNCLEAN)[0]?.toLowerCase() === "true",
    };
  }
}
