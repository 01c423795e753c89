/**
 * Alters the dynamic settings of topics, groups, brokers and client metrics subscriptions (KIP-226, KIP-339). Names,
 * types and ranges are validated separately for each resource.
 */
import type {
  AdminReply,
  AdminResult,
  CommandOf,
  ConfigAlteration,
  ConfigReplacement,
} from "../admin-command-types.js";
import { brokerSetting, type BrokerSettingName } from "../../metadata/broker-settings.js";
import { droppedText } from "../../metadata/removed-kafka-settings.js";
import { clientMetricsSetting } from "../../metadata/client-metrics-settings.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { CORDONED } from "../../metadata/cordon.js";
import { MIN_ISR } from "../../metadata/default-min-isr.js";
import {
  groupSetting,
  groupSettingsConflict,
  groupSettingValues,
  wrongGroupSetting,
} from "../../metadata/group-settings.js";
import type { ConfigType } from "../../metadata/image-interfaces.js";
import { SCHEMA_VALIDATION_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import { FIRST_PRODUCED_OFFSET } from "../../../protocol/wire/internal/force-partition-recovery-api.js";
import { replay } from "../../metadata/replay.js";
import { invalidReason, listOf, normalised, readValue, type ValueRule } from "../../metadata/parse-setting-value.js";
import { internalTopicSettings, SHARE_STATE_TOPIC } from "../../metadata/topic-name.js";
import {
  topicSetting,
  topicSettingText,
  type TopicSettingName,
  isTopicSettingName,
} from "../../metadata/topic-settings.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { NOT_DYNAMIC, PER_BROKER_ONLY } from "../../../platform/base/stable-error-message-phrases.js";
import { clusterSetting, isAlive, type DecideContext, type Decision } from "./context.js";
import { derivedMinIsr, originRecord } from "./min-isr.js";
import { changed, changeEach, elected } from "./partition-change.js";
import { finishedRecords } from "./reassign.js";
import { cleanupDefaultConflict, tierRecords } from "./tier-settings.js";

const UNCLEAN = "unclean.leader.election.enable";
const SCHEMA_DEMANDS = ["confluent.key.schema.validation", "confluent.value.schema.validation"] as const;
const TAKES_LETTERS = "errors.deadletterqueue.group.enable";
const PLAIN_STORED = "kontiki.plain.stored.users";

type Change = { readonly name: string; readonly value: string | null };
type ConfigDecision =
  | { readonly ok: true; readonly changes: readonly Change[] }
  | { readonly ok: false; readonly error: ErrorName; readonly message: string };

type Resource = { readonly type: ConfigType; readonly name: string };

export function decideConfigs(
  image: ClusterImage,
  command: CommandOf<"incremental-alter-configs" | "alter-configs">,
  context: DecideContext,
): Decision<AdminReply> {
  const resources: readonly (ConfigAlteration | ConfigReplacement)[] = command.resources;
  const records: MetadataRecord[] = [];
  const keyOf = ({ type, name }: Resource) => `${type} ${name}`;
  const times = new Map<string, number>();
  for (const resource of resources) times.set(keyOf(resource), (times.get(keyOf(resource)) ?? 0) + 1);
  let now = image; // one request may change both a topic and the defaults that it inherits
  const results = resources.map((resource): AdminResult => {
    const { type, name } = resource;
    const decision =
      times.get(keyOf(resource)) === 1
        ? decideOne(image, resource, context)
        : reject("Each resource must appear at most once.");
    if (!decision.ok) return { error: decision.error, message: decision.message, name };
    const isCluster = type === "broker" && name === "";
    const changes = isCluster
      ? keptFromTheFirst(image, decision.changes, context)
      : decision.changes.filter((one) => !lowersFirstOffset(image, resource, one));
    const made: MetadataRecord[] = changes.length === 0 ? [] : [{ kind: "config-changed", type, name, changes }];
    const minIsr = isCluster ? decision.changes.find((one) => one.name === MIN_ISR) : undefined;
    if (minIsr !== undefined) made.push(originRecord(image, minIsr.value !== null, context));
    const next = replayed(now, made);
    const conflict = conflictIn(next, resource, changes, context);
    if (conflict !== null) return { error: "INVALID_CONFIG", message: conflict, name };
    const tier = type === "topic" ? tierRecords(now, next, name, context) : [];
    if (typeof tier === "string") return { error: "INVALID_CONFIG", message: tier, name };
    now = replayed(next, tier);
    if (!command.validateOnly) records.push(...made, ...tier);
    return { error: "NONE", message: null, name };
  });
  return {
    records: [...records, ...consequences(image, records, context)],
    reply: { error: null, message: null, results },
  };
}

function decideOne(
  image: ClusterImage,
  resource: ConfigAlteration | ConfigReplacement,
  context: DecideContext,
): ConfigDecision {
  const rejection = checkResource(image, resource.type, resource.name);
  if (rejection !== null) return rejection;
  return "operations" in resource ? alterations(image, resource, context) : replacement(image, resource, context);
}

function replayed(image: ClusterImage, records: readonly MetadataRecord[]): ClusterImage {
  return records.length === 0 ? image : replay(image, records, image.position + 1n);
}

/**
 * The cluster-wide settings that are written at bootstrap and are never removed.
 *
 * - min.insync.replicas: the controller and the leaders must use the same value (metadata/default-min-isr.ts).
 * - kontiki.plain.stored.users: its absence identifies an older cluster, which keeps its SASL/PLAIN behaviour.
 */
export function firstSettings(minIsr: string): ReadonlyMap<string, string> {
  return new Map([
    [MIN_ISR, minIsr],
    [PLAIN_STORED, "false"],
  ]);
}

function keptFromTheFirst(image: ClusterImage, changes: readonly Change[], context: DecideContext): readonly Change[] {
  const first = firstSettings(derivedMinIsr(image, context).value);
  return changes.map((one) => (one.value === null ? { ...one, value: first.get(one.name) ?? null } : one));
}

/** A repeated restore cannot see the offsets of a topic that it replaced earlier, so the larger value stays. */
function lowersFirstOffset(image: ClusterImage, resource: Resource, { name, value }: Change): boolean {
  if (name !== FIRST_PRODUCED_OFFSET || value === null) return false;
  return Number(value) < Number(image.config(resource.type, resource.name).get(name) ?? 0);
}

/**
 * Returns the partition changes to commit together with a change of min.insync.replicas or
 * unclean.leader.election.enable: the ELR is cleared if the ISR is large enough, and newly eligible leaders are
 * elected.
 */
export function consequences(
  image: ClusterImage,
  records: readonly MetadataRecord[],
  context: DecideContext,
): readonly MetadataRecord[] {
  const weighty = records.some(
    (record) =>
      record.kind === "config-changed" && record.changes.some(({ name }) => name === MIN_ISR || name === UNCLEAN),
  );
  if (!weighty) return [];
  const next = replayed(image, records);
  // An operator enables unclean elections on a topic to stop waiting for a replica that will not return.
  const requested = new Set(
    records.flatMap((record) =>
      record.kind === "config-changed" && record.type === "topic" && record.changes.some(({ name }) => name === UNCLEAN)
        ? (next.topic(record.name)?.id ?? [])
        : [],
    ),
  );
  const changes = changeEach(
    next,
    { broker: null, wanted: (row) => row.elrBits !== 0 || row.leader < 0 },
    context,
    (p, rules) => {
      const unclean = requested.has(p.topicId) ? rules.unclean : rules.electsUnclean(p);
      return changed(p, elected(p, p.isr, p.elr, { ...rules.of(p), alive: (id) => isAlive(next, id), unclean }));
    },
  );
  return [...changes, ...finishedRecords(replayed(next, changes), context)];
}

function conflictIn(
  image: ClusterImage,
  { type, name }: Resource,
  changes: readonly Change[],
  context: DecideContext,
): string | null {
  switch (type) {
    case "topic":
      return topicConflict(image, name, context);
    case "group":
      return groupSettingsConflict(
        (setting) => groupSettingValues(image, name, setting, context.defaults)[0]?.value ?? null,
      );
    case "client-metrics":
      return null;
    case "broker":
      return (
        brokerConflict(changes, image, name, context) ??
        (changes.some((one) => one.name === "log.cleanup.policy") ? cleanupDefaultConflict(image, context) : null)
      );
  }
}

/** Describes a conflict among a topic's effective settings, including inherited defaults, or returns null. */
export function topicConflict(image: ClusterImage, topic: string, context: DecideContext): string | null {
  const inForce = (name: TopicSettingName) => topicSettingText(image, topic, name, context.defaults);
  const [min, max] = [inForce("min.compaction.lag.ms"), inForce("max.compaction.lag.ms")];
  if (Number(min) > Number(max)) return `min.compaction.lag.ms (${min}) must be at most max.compaction.lag.ms (${max})`;
  const demand = SCHEMA_DEMANDS.find((name) => inForce(name) === "true");
  if (demand === undefined) return null;
  if (image.featureLevel < SCHEMA_VALIDATION_LEVEL)
    return `${demand} requires feature level ${SCHEMA_VALIDATION_LEVEL}, because older builds would ignore it, but the cluster is at level ${image.featureLevel}: upgrade all nodes, then end the rollback window with "kontiki brokers alter --config kontiki.upgrade.undo.ms=0"`;
  return inForce(TAKES_LETTERS) === "true"
    ? `${demand} and ${TAKES_LETTERS} are mutually exclusive: a rejected dead letter would block its share group`
    : null;
}

const PER_IP = "max.connections.per.ip";
/** As in Kafka, these limits can be 0 only in the configuration file, which can be edited without a connection. */
const NEVER_ZERO = /^(listener\.name\..+\.)?max\.(connections|connection\.creation\.rate)$/;

/** A limit of 0 connections without exceptions would lock out every client, the administrator's too. */
function brokerConflict(
  changes: readonly Change[],
  image: ClusterImage,
  broker: string,
  context: DecideContext,
): string | null {
  if (!changes.some(({ name }) => name.startsWith(PER_IP))) return null;
  const admitsNobody = (id: string) => {
    const text = (name: BrokerSettingName) =>
      image.config("broker", id).get(name) ?? clusterSetting(image, name, context);
    const isClosed = (override: string) => /:0+$/.test(override);
    return Number(text(PER_IP) ?? 1) === 0 && listOf(text(`${PER_IP}.overrides`) ?? "").every(isClosed);
  };
  // A cluster-wide value also combines with each broker's own values.
  const affected = broker === "" ? ["", ...image.configured("broker")] : [broker];
  return affected.some(admitsNobody)
    ? `${PER_IP} can be 0 only if ${PER_IP}.overrides lists the addresses that may connect`
    : null;
}

function checkResource(image: ClusterImage, type: ConfigType, name: string): ConfigDecision | null {
  if (type === "topic" && image.topic(name) === null)
    return { ok: false, error: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${name} does not exist` };
  if (type === "broker" && name !== "" && !/^\d+$/.test(name)) return reject(`${name} is not a valid broker id`);
  if (type === "group" && name === "") return reject("Default group resources are not allowed.");
  if (type === "client-metrics" && name === "") return reject("Subscription name can't be empty");
  return null;
}

function alterations(image: ClusterImage, resource: ConfigAlteration, context: DecideContext): ConfigDecision {
  const changes: Change[] = [];
  const names = resource.operations.map((one) => one.name);
  if (new Set(names).size !== names.length) return reject("Each setting must appear at most once.");
  for (const one of resource.operations) {
    let value = one.value;
    if (one.op === "delete") value = null;
    else if (value === null) return reject(`Null value not supported for : ${one.name}`);
    else if (one.op !== "set") {
      if (SETTINGS[resource.type](one.name)?.type !== "list")
        return invalid(one.name, "append and subtract apply only to list settings");
      const given = new Set(listOf(value));
      const now = listOf(current(image, resource, one.name, context) ?? "");
      value = (
        one.op === "append"
          ? [...now, ...[...given].filter((item) => !now.includes(item))]
          : now.filter((item) => !given.has(item))
      ).join(",");
    }
    const wrong = wrongChange(resource, one.name, value, context);
    if (wrong !== null) return wrong;
    if (value !== null || image.config(resource.type, resource.name).has(one.name))
      changes.push({ name: one.name, value });
  }
  return { ok: true, changes };
}

function replacement(image: ClusterImage, resource: ConfigReplacement, context: DecideContext): ConfigDecision {
  const given = new Map(resource.configs.map((config) => [config.name, config.value]));
  for (const [name, value] of given) {
    const wrong = value === null ? invalid(name, "a value is missing") : wrongChange(resource, name, value, context);
    if (wrong !== null) return wrong;
  }
  // DescribeConfigs hides this setting, so a client that replaces all settings cannot repeat it.
  const stored = [...image.config(resource.type, resource.name).keys()].filter(
    (name) => name !== FIRST_PRODUCED_OFFSET,
  );
  const dropped = stored.filter((name) => !given.has(name));
  return {
    ok: true,
    changes: [...given]
      .map(([name, value]): Change => ({ name, value }))
      .concat(dropped.map((name) => ({ name, value: null }))),
  };
}

function reject(message: string): ConfigDecision {
  return { ok: false, error: "INVALID_REQUEST", message };
}

function invalid(name: string, message: string): ConfigDecision {
  return { ok: false, error: "INVALID_CONFIG", message: `${name}: ${message}` };
}

function current(image: ClusterImage, resource: ConfigAlteration, name: string, context: DecideContext): string | null {
  if (resource.type === "topic")
    return isTopicSettingName(name) ? topicSettingText(image, resource.name, name, context.defaults) : null;
  const stored = image.config(resource.type, resource.name).get(name);
  return stored ?? context.defaults.given(name) ?? brokerSetting(name)?.default ?? null;
}

const SETTINGS: { readonly [type in ConfigType]: (name: string) => ValueRule | null } = {
  topic: topicSetting,
  group: groupSetting,
  broker: brokerSetting,
  "client-metrics": clientMetricsSetting,
};

/**
 * Settings that are dynamic in Kafka, but that Kontiki reads only at startup. A change would have no effect, so it is
 * rejected unless it sets the default value that is already in effect.
 */
const AT_THE_START =
  /^((listener\.name\..+\.)?(ssl|sasl)\..+|listeners|listener\.security\.protocol\.map|config\.providers)$/;

function isInForce(name: string, value: string, context: DecideContext): boolean {
  const standard = brokerSetting(name)?.default ?? null;
  return value.trim() === standard && (context.defaults.given(name) ?? standard) === standard;
}

/**
 * Validates one change. A null value resets the setting and is accepted for any name, because MirrorMaker and
 * kafka-reassign-partitions remove settings that were never set.
 */
function wrongChange(
  { type, name: resource }: Resource,
  name: string,
  value: string | null,
  context: DecideContext,
): ConfigDecision | null {
  const said = (wrong: string | null): ConfigDecision | null => (wrong === null ? null : invalid(name, wrong));
  if (type === "topic") return said(value === null ? null : wrongTopicSetting(name, value, resource));
  if (value === null) return null;
  if (type === "group") return said(wrongGroupSetting(name, value, (one) => context.setting(one)));
  if (type === "client-metrics") return wrongSubscription(name, value);
  const setting = brokerSetting(name);
  if (AT_THE_START.test(name) && (setting === null || setting.update === "read-only"))
    return said(
      isInForce(name, value, context)
        ? null
        : "is read only at startup: set it in the node's configuration file. Certificates are reloaded whenever their files change",
    );
  if (setting === null) return said(droppedText(name) ?? "no such broker setting");
  if (setting.update === "read-only")
    return reject(`${NOT_DYNAMIC}: ${name}; set it in the node's configuration file and restart the node`);
  if (setting.update === "per-broker" && resource === "")
    return reject(`Cannot update these configs ${PER_BROKER_ONLY}: ${name}`);
  if (name === MIN_ISR && resource !== "")
    return said("can be set for a topic or for the whole cluster, but not for one broker");
  if (name === CORDONED && listOf(value).includes("*") && listOf(value).length > 1)
    return said("* means all directories, and cannot be combined with other entries");
  if (NEVER_ZERO.test(name) && normalised(setting, value) === "0")
    return said("must be at least 1, because 0 would reject every connection; remove the setting to have no limit");
  return said(invalidReason(setting, value));
}

/** Validates a client metrics setting. As in Kafka, a wrong type and an out-of-range value have different errors. */
function wrongSubscription(name: string, value: string): ConfigDecision | null {
  const setting = clientMetricsSetting(name);
  if (setting === null) return reject(`Unknown client metrics configuration: ${name}`);
  const wrong = invalidReason(setting, value);
  if (wrong === null) return null;
  return readValue({ type: setting.type }, value).ok ? reject(`${name}: ${wrong}`) : invalid(name, wrong);
}

export function wrongTopicSetting(name: string, value: string, topic: string): string | null {
  const setting = topicSetting(name);
  if (setting === null) return droppedText(name) ?? "no such topic setting";
  const reading = readValue(setting, value);
  if (!reading.ok) return reading.wrong;
  const needed = topic === SHARE_STATE_TOPIC ? internalTopicSettings(topic).get(name) : undefined;
  if (needed !== undefined && reading.text !== needed)
    return `must be ${needed} for ${topic}, or share groups would lose their progress`;
  return null;
}
