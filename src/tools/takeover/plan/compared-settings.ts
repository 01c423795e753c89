/** The static settings that the plan compares between Kafka and the node that takes its place. */
import { TOPIC_SETTINGS } from "../../../controller/metadata/topic-settings.js";
import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import { exposureOf } from "../../../protocol/security/unauthenticated-controller-check.js";
import { ABOUT_RECORDS } from "../../copy/target-topic-settings.js";
import type { SettingsInventory, Values } from "../types.js";
import type { BrokerSettingName } from "../../../controller/metadata/broker-settings.js";

const OF_TOPICS: readonly string[] = [
  ...ABOUT_RECORDS,
  "message.timestamp.after.max.ms",
  "message.timestamp.before.max.ms",
  "min.insync.replicas",
  "unclean.leader.election.enable",
];

/** Broker settings that can be set dynamically to override a node's file, each under its dynamic name. */
export const STORABLE: readonly BrokerSettingName[] = [
  ...TOPIC_SETTINGS.filter(({ name }) => OF_TOPICS.includes(name)).flatMap(({ synonyms }) => synonyms[0]?.name ?? []),
  "producer.id.expiration.ms",
];

/** How the node's value may differ from Kafka's. With "any", a difference only produces a note. */
export type Tolerance = "same" | "at-least" | "at-most" | "any";

/**
 * Read-only settings. The partition counts of internal topics are omitted, because an existing topic's count is used.
 */
export const READ_AT_START: ReadonlyMap<BrokerSettingName, Tolerance> = new Map([
  ["auto.create.topics.enable", "same"],
  ["default.replication.factor", "any"],
  ["delete.topic.enable", "same"],
  ["group.max.session.timeout.ms", "at-least"],
  ["group.max.size", "at-least"],
  ["group.min.session.timeout.ms", "at-most"],
  ["log.cleaner.enable", "same"],
  ["num.partitions", "any"],
  ["offset.metadata.max.bytes", "at-least"],
  ["offsets.retention.minutes", "at-least"],
  ["sasl.kerberos.principal.to.local.rules", "same"],
  ["socket.request.max.bytes", "at-least"],
  ["ssl.principal.mapping.rules", "same"],
  ["transaction.max.timeout.ms", "at-least"],
  ["transactional.id.expiration.ms", "at-least"],
]);

/** Listener settings that are dynamic in Kafka but not in Kontiki. They control addresses and authentication. */
export const OF_LISTENERS =
  /^(advertised\.listeners|listeners|listener\.security\.protocol\.map|(listener\.name\..+\.)?(ssl\.(client\.auth|(key|trust)store\.location|enabled\.protocols|cipher\.suites|endpoint\.identification\.algorithm)|sasl\.enabled\.mechanisms|principal\.builder\.class))$/;

/** Authentication settings that are secret, and therefore cannot be compared with the node's values. */
export const SECRET_LOGINS =
  /(^|\.)(sasl\.jaas\.config|ssl\.truststore\.certificates|ssl\.keystore\.(key|certificate\.chain))$/;

const COLLECTED_SETTINGS: ReadonlySet<string> = new Set([
  ...STORABLE,
  ...READ_AT_START.keys(),
  UNDER_PRESSURE,
  "allow.everyone.if.no.acl.found",
  "authorizer.class.name",
  "broker.rack",
  "inter.broker.protocol.version",
  "log.message.timestamp.difference.max.ms",
  "log.retention.check.interval.ms",
  "log.retention.hours",
  "log.retention.minutes",
  "super.users",
]);

/** Both inputs are explicit settings, without defaults. Only listed names are kept, so no secret leaves the node. */
export function comparedSettings(kafkaSettings: Values, nodeSettings: Values): SettingsInventory {
  const exposure = exposureOf((name) => nodeSettings[name]?.trim() ?? null);
  return {
    kafka: collectedSettings(kafkaSettings),
    node: collectedSettings(nodeSettings),
    ...(exposure?.isRejected === true ? { isExposed: true } : {}),
  };
}

function collectedSettings(given: Values): Values {
  const entries = Object.entries(given).filter(([name]) => COLLECTED_SETTINGS.has(name) || OF_LISTENERS.test(name));
  return Object.fromEntries(entries.map(([name, value]) => [name, value.trim()]));
}
