/** Validates Kafka's dynamic settings as if a client had set them in Kontiki. Messages never show secret values. */
import { wrongTopicSetting } from "../../../controller/coordination/decide/configs.js";
import { brokerSetting } from "../../../controller/metadata/broker-settings.js";
import { clientMetricsSetting } from "../../../controller/metadata/client-metrics-settings.js";
import { CORDONED } from "../../../controller/metadata/cordon.js";
import { droppedText } from "../../../controller/metadata/removed-kafka-settings.js";
import { groupSetting, wrongGroupSetting } from "../../../controller/metadata/group-settings.js";
import { invalidReason } from "../../../controller/metadata/parse-setting-value.js";
import { TOPIC_SETTINGS, topicSetting } from "../../../controller/metadata/topic-settings.js";
import { counted } from "../../../platform/base/plurals.js";
import { groupBy } from "../../../platform/base/group-by.js";
import { MIN_VALUES, settingsFor } from "../../copy/target-topic-settings.js";
import type { KafkaCluster, ConfigEntry, NodeInventory, Values } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { FindingsBuilder } from "./findings-builder.js";
import { OF_LISTENERS, SECRET_LOGINS } from "./compared-settings.js";

const TOPIC_DEFAULTS: ReadonlyMap<string, string | null> = new Map(
  TOPIC_SETTINGS.map((setting) => [setting.name, setting.default]),
);
const TIERED: readonly string[] = ["remote.storage.enable", "confluent.tier.enable"];
const TIMESTAMP_DIFFERENCE = "message.timestamp.difference.max.ms";

interface LeftOut {
  readonly key: string;
  readonly of: ConfigEntry["type"];
  readonly why: string;
}

interface Check {
  readonly inventories: readonly NodeInventory[];
  readonly findings: FindingsBuilder;
  readonly leftOut: LeftOut[];
  /** Whether `message.timestamp.difference.max.ms` applies. Kafka 4 ignores a value that an earlier version stored. */
  readonly hasOneTimestampLimit: boolean;
}

/** Skips ACLs, users and quotas, which were validated when read, and settings that Kontiki itself stored. */
export function checkedKept(
  cluster: KafkaCluster,
  inventories: readonly NodeInventory[],
  findings: FindingsBuilder,
): readonly ConfigEntry[] {
  const topics = new Set(cluster.topics.map(({ name }) => name));
  const current = cluster.kept.filter(({ type, name }) => type !== "topic" || topics.has(name));
  for (const { type, name, values } of current)
    if (type === "topic" && TIERED.some((key) => values[key]?.trim().toLowerCase() === "true"))
      findings.rejectFor(
        name,
        "tiered-topic",
        (names) =>
          `topics with tiered storage have only their newest records on local disk: ${names}. Use "kontiki copy", which reads all records`,
      );
  if (cluster.origin === "kontiki-zookeeper") return current;

  const hasOneTimestampLimit = Number.parseInt(cluster.version ?? "3") < 4;
  const check: Check = { inventories, findings, leftOut: [], hasOneTimestampLimit };
  const kept = current.map((entry) => ({ ...entry, values: checkedValues(entry, check) }));
  for (const same of groupBy(check.leftOut, ({ key, of, why }) => `${key} ${of} ${why}`).values())
    for (const { key, of, why } of same.slice(0, 1)) {
      const owners =
        of === "broker" ? "the brokers" : counted(same.length, of === "client-metrics" ? "subscription" : of);
      findings.note(`${WARNING.notCarriedOver}: ${key} of ${owners} (${why})`);
    }
  return kept;
}

function checkedValues(entry: ConfigEntry, check: Check): Values {
  if (entry.type === "topic") return ofTopic(entry, check);
  const entries = Object.entries(entry.values).flatMap(([key, given]) => {
    const value = entry.type === "broker" ? ofBroker(entry, key, given, check) : ofOther(entry, key, given, check);
    return value === null ? [] : [[key, value] as const];
  });
  return Object.fromEntries(entries);
}

function ofTopic(entry: ConfigEntry, check: Check): Values {
  const { [TIMESTAMP_DIFFERENCE]: difference, ...others } = entry.values;
  const limits =
    difference === undefined || !check.hasOneTimestampLimit
      ? {}
      : { "message.timestamp.after.max.ms": difference, "message.timestamp.before.max.ms": difference };
  const source = Object.entries({ ...limits, ...others }).map(([name, value]) => ({ name, value, isOwn: true }));
  const { kept, raised, leftOut } = settingsFor(source, TOPIC_DEFAULTS);
  for (const { name: key } of leftOut)
    check.leftOut.push({
      key,
      of: "topic",
      why: topicSetting(key) === null ? whyUnknown(key) : "no effect in Kontiki",
    });
  for (const { name: key, value } of raised)
    check.findings.noteFor(entry.name, (names) => `${key} is raised to ${value}, the minimum in Kontiki: ${names}`);
  const values = kept.map(({ name, value }) => [name, value ?? ""] as const);
  for (const [key, value] of values) rejectInvalid(entry, key, wrongTopicSetting(key, value, entry.name), check);
  return Object.fromEntries(values);
}

function ofBroker(entry: ConfigEntry, key: string, given: string, check: Check): string | null {
  const leaveOut = (why: string) => {
    check.leftOut.push({ key, of: "broker", why });
    return null;
  };
  if (OF_LISTENERS.test(key)) return demandInFile(entry, key, given.trim(), check);
  if (SECRET_LOGINS.test(key)) return rejectDynamicCredentials(entry, key, check);
  // This setting is migrated as the separate "before" and "after" limits that replaced it.
  if (key === `log.${TIMESTAMP_DIFFERENCE}`) return null;
  const setting = brokerSetting(key);
  if (setting?.update === "read-only" || /^(listener\.name\.|ssl\.|sasl\.)/.test(key))
    return leaveOut("Kontiki reads this setting only at startup: add it to the node's configuration file");
  if (setting === null) return leaveOut(whyUnknown(key));
  if (key === CORDONED && given.trim() !== "*")
    return given.trim() === "" ? null : leaveOut("the value refers to Kafka's log directories");
  if (setting.update === "per-broker" && entry.name === "") return leaveOut("this setting must be set per broker");
  const value = raisedToMin(key, given);
  if (value !== given) check.findings.note(`${key} is raised to ${value}, the minimum in Kontiki`);
  rejectInvalid(entry, key, invalidReason(setting, value), check);
  return value;
}

/** Raises a broker default to the minimum of the corresponding topic setting, as `kontiki copy` does. */
export function raisedToMin(key: string, value: string): string {
  const ofTopics = TOPIC_SETTINGS.find(({ synonyms }) => synonyms[0]?.name === key);
  const min = MIN_VALUES.get(ofTopics?.name ?? "") ?? -Infinity;
  return Number(value) < min ? String(min) : value;
}

function demandInFile({ name }: ConfigEntry, key: string, value: string, { inventories, findings }: Check): null {
  // Operators reload a key store by setting the listener-prefixed location to the file's unprefixed value.
  const general = key.endsWith("ssl.client.auth") ? key : key.replace(/^listener\.name\.[^.]+\./, "");
  const isIn = (file: Values) => (file[key] ?? file[general]) === value;
  for (const { nodeId, roles, settings } of inventories) {
    const isMeant = roles.broker && (name === "" || name === String(nodeId));
    if (isMeant && !isIn(settings.node) && !isIn(settings.kafka))
      findings.rejectFor(
        String(nodeId),
        "setting-differs",
        (ids) =>
          `${key} was changed dynamically in Kafka, but Kontiki reads it only at startup: set ${key}=${value} on node ${ids}`,
      );
  }
  return null;
}

/** Falling back to the configuration file's value would make a revoked password valid again. */
function rejectDynamicCredentials({ name }: ConfigEntry, key: string, { findings }: Check): null {
  findings.rejectFor(
    name === "" ? "all brokers" : `broker ${name}`,
    "stored-logins",
    (names) =>
      `${key} of ${names} was changed dynamically in Kafka, but Kontiki reads it only from the configuration file: add the value to Kafka's configuration file, restart Kafka, and remove the dynamic value with kafka-configs.sh --delete-config`,
  );
  return null;
}

function ofOther(entry: ConfigEntry, key: string, value: string, check: Check): string | null {
  if (entry.type !== "group" && entry.type !== "client-metrics") return value;
  const setting = entry.type === "group" ? groupSetting(key) : clientMetricsSetting(key);
  if (setting === null) {
    check.leftOut.push({ key, of: entry.type, why: whyUnknown(key) });
    return null;
  }
  // A group setting outside the broker's bounds is clamped, so the bounds are not checked.
  const wrong = entry.type === "group" ? wrongGroupSetting(key, value, () => null) : invalidReason(setting, value);
  rejectInvalid(entry, key, wrong, check);
  return value;
}

function rejectInvalid({ type, name }: ConfigEntry, key: string, wrong: string | null, { findings }: Check): void {
  if (wrong === null) return;
  findings.rejectFor(
    name === "" ? "all brokers" : `${type} ${name}`,
    "invalid-setting",
    (names) => `${key} of ${names}: ${wrong}. Change it in Kafka first, with kafka-configs.sh`,
  );
}

function whyUnknown(key: string): string {
  return droppedText(key) === null ? "unknown to Kontiki" : "no longer a setting";
}
