/**
 * Creates topics, deletes topics and adds partitions. Each item of a request succeeds or fails independently, with the
 * same errors as in Kafka.
 */
import { epoch, NO_UUID, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { AdminReply, AdminResult, CommandOf, MorePartitions, NewTopic } from "../admin-command-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { isCordoned } from "../../metadata/cordon.js";
import { hasReducedMinIsr, MIN_ISR } from "../../metadata/default-min-isr.js";
import {
  brokersNotRegistered,
  builtInFactor,
  defaultReplicationFactor,
  highestConfigured,
  tooFewBrokers,
} from "../../metadata/default-replication-factor.js";
import { REPLICAS_MAX, type PartitionState } from "../../metadata/packed-partition-table.js";
import { rackCount } from "../../../platform/base/rack-spread.js";
import { replay } from "../../metadata/replay.js";
import type { MetadataRecord } from "../../metadata/records.js";
import {
  CLUSTER_METADATA_TOPIC,
  foldedTopicName,
  internalTopicSettings,
  isInternalTopic,
  SCHEMAS_TOPIC,
  topicNameFault,
} from "../../metadata/topic-name.js";
import { schemasDeletedRecord } from "../../metadata/schema-id-reuse-prevention.js";
import { brokerLayers, layeredValues } from "../../metadata/setting-layers.js";
import { TOPIC_SETTINGS, topicSettingText, isTopicSettingName } from "../../metadata/topic-settings.js";
import { checkAssignment, placeWithFenced, AdminItemError } from "./placement.js";
import { ReplicaCapacity } from "./replica-capacity.js";
import { topicConflict, wrongTopicSetting } from "./configs.js";
import { topicMinIsrRecords } from "./min-isr.js";
import { tierRecords } from "./tier-settings.js";
import { clusterSetting, isAlive, type DecideContext, type Decision } from "./context.js";

const SAME_DIRECTORY_REASON =
  "because the file system is case-insensitive, and both topics would use the same directory";

/** The maximum number of partitions that one request may create across all its topics. */
export const PARTITIONS_MAX = 10_000;

/** A decision with the number of partitions that it creates, or would create without `validateOnly`. */
export interface MakingDecision extends Decision<AdminReply> {
  readonly partitions: number;
}

export function decideCreateTopics(
  image: ClusterImage,
  command: CommandOf<"create-topics">,
  context: DecideContext,
  partitionsMax = PARTITIONS_MAX,
): MakingDecision {
  const records: MetadataRecord[] = [];
  let now = image;
  let left = partitionsMax;
  const names = command.topics.map((topic) => topic.name);
  const repeated = namedTwice(names);
  const fold = (name: string) => foldedTopicName(name, context.ignoresCase);
  const taken = takenNames(image, names, context.ignoresCase === true);
  const capacity = new ReplicaCapacity(image, command.stateBytes);
  // Keyed by `hasReducedMinIsr`. The reply carries the first entry once, instead of in each result.
  const inherited = new Map<boolean, ShownConfigs>();
  const results = command.topics.map((topic): AdminResult => {
    try {
      if (repeated.has(topic.name))
        throw new AdminItemError("INVALID_REQUEST", "the request contains this topic more than once");
      checkName(now, taken.get(fold(topic.name)), topic.name);
      const made = createOne(now, topic, left, context);
      const next = replay(now, made.records, now.position + 1n);
      // Conflicting broker defaults must not prevent the creation of an internal topic.
      const asks = topic.configs.length > 0 && !isInternalTopic(topic.name);
      const conflict = asks ? topicConflict(next, topic.name, context) : null;
      if (conflict !== null) throw new AdminItemError("INVALID_CONFIG", conflict);
      const tier = tierRecords(now, next, topic.name, context);
      if (typeof tier === "string") throw new AdminItemError("INVALID_CONFIG", tier);
      if (!isInternalTopic(topic.name)) capacity.reserve(made.rows);
      left -= made.rows.length;
      const created = next.topicById(made.topicId);
      const derived = [...tier, ...(created === null ? [] : topicMinIsrRecords(next, created))];
      const after = derived.length === 0 ? next : replay(next, derived, next.position + 1n);
      if (!command.validateOnly) {
        records.push(...made.records, ...derived);
        now = after;
      }
      taken.set(fold(topic.name), topic.name);
      const isReduced = hasReducedMinIsr(after, topic.name);
      const base = inherited.get(isReduced) ?? inheritedConfigs(next, isReduced, context);
      inherited.set(isReduced, base);
      const configs = shownConfigs(next, topic.name, base, context);
      return {
        error: "NONE",
        message: null,
        name: topic.name,
        topicId: command.validateOnly ? NO_UUID : made.topicId,
        partitionCount: made.rows.length,
        replicationFactor: made.rows[0]?.replicas.length ?? 0,
        ...(command.sharesConfigs === true && configs === inherited.values().next().value ? {} : { configs }),
      };
    } catch (error) {
      if (!(error instanceof AdminItemError)) throw error;
      return { error: error.error, message: error.message, name: topic.name };
    }
  });
  const [sharedConfigs] = inherited.values();
  const shared = command.sharesConfigs === true && sharedConfigs !== undefined ? { sharedConfigs } : {};
  return { records, reply: { error: null, message: null, results, ...shared }, partitions: partitionsMax - left };
}

function createOne(
  image: ClusterImage,
  topic: NewTopic,
  left: number,
  context: DecideContext,
): { readonly records: readonly MetadataRecord[]; readonly topicId: Uuid; readonly rows: readonly PartitionState[] } {
  // Retention must not delete coordinator state, even if a client creates the internal topic.
  const needed = Array.from(internalTopicSettings(topic.name), ([name, value]) => ({ name, value })).filter(
    (one) => !topic.configs.some(({ name }) => name === one.name),
  );
  const changes = [...needed, ...topic.configs].map(({ name, value }) => {
    const wrong = value === null ? "a value is missing" : wrongTopicSetting(name, value, topic.name);
    if (wrong !== null) throw new AdminItemError("INVALID_CONFIG", `${name}: ${wrong}`);
    return { name, value };
  });
  const assignments = topic.assignments.length > 0 ? manual(image, topic) : automatic(image, topic, left, context);
  if (assignments.length > left)
    throw new AdminItemError("POLICY_VIOLATION", `more than ${PARTITIONS_MAX} partitions in one request`);
  const topicId = context.uuid();
  const rows = assignments.map((replicas) => freshRow(image, replicas));
  const records: MetadataRecord[] = [
    { kind: "topic-made", topicId, name: topic.name },
    { kind: "partitions-made", topicId, first: 0, rows },
  ];
  if (changes.length > 0) records.push({ kind: "config-changed", type: "topic", name: topic.name, changes });
  return { records, topicId, rows };
}

/**
 * Returns the existing topics that could collide with `names`, keyed by normalized name. This runs once per request,
 * because both lists may be long.
 */
function takenNames(image: ClusterImage, names: readonly string[], ignoresCase: boolean): Map<string, string> {
  const taken = new Map<string, string>();
  const fold = (name: string) => foldedTopicName(name, ignoresCase);
  const wanted = new Set(names.map(fold).filter((name) => ignoresCase || name.includes("_")));
  if (wanted.size === 0) return taken;
  const lengths = new Set(Array.from(wanted, (name) => name.length));
  for (const { name } of image.topics()) {
    if (!lengths.has(name.length)) continue; // skips most topics cheaply
    const folded = fold(name);
    if (wanted.has(folded)) taken.set(folded, name);
  }
  return taken;
}

/** @param other an existing topic with the same normalized name */
function checkName(image: ClusterImage, other: string | undefined, name: string): void {
  const fault = topicNameFault(name);
  if (fault !== null) throw new AdminItemError("INVALID_TOPIC_EXCEPTION", fault);
  if (name === CLUSTER_METADATA_TOPIC)
    throw new AdminItemError("INVALID_REQUEST", `Creation of internal topic ${name} is prohibited.`);
  if (image.topic(name) !== null) throw new AdminItemError("TOPIC_ALREADY_EXISTS", `Topic '${name}' already exists.`);
  if (other === undefined) return;
  const collides = `Topic '${name}' collides with existing topic: ${other}`;
  const byCase = foldedTopicName(name) !== foldedTopicName(other);
  throw new AdminItemError("INVALID_TOPIC_EXCEPTION", byCase ? `${collides}, ${SAME_DIRECTORY_REASON}` : collides);
}

function manual(image: ClusterImage, topic: NewTopic): readonly (readonly NodeId[])[] {
  if (topic.partitions !== -1 || topic.replicationFactor !== -1)
    throw new AdminItemError(
      "INVALID_REQUEST",
      "with a manual replica assignment, the partition count and the replication factor must both be -1",
    );
  const sorted = [...topic.assignments].sort((a, b) => a.partition - b.partition);
  if (sorted.some((one, i) => one.partition !== i))
    throw new AdminItemError(
      "INVALID_REPLICA_ASSIGNMENT",
      "the replica assignment must number partitions consecutively from 0, without duplicates",
    );
  for (const one of sorted) checkAssignment(image, one.brokers, sorted[0]?.brokers.length ?? 0);
  return sorted.map((one) => one.brokers);
}

function automatic(
  image: ClusterImage,
  topic: NewTopic,
  left: number,
  context: DecideContext,
): readonly (readonly NodeId[])[] {
  const partitions =
    topic.partitions === -1 ? Number(clusterSetting(image, "num.partitions", context)) : topic.partitions;
  const replicas = topic.replicationFactor === -1 ? defaultFactor(image, context) : topic.replicationFactor;
  if (partitions <= 0) throw new AdminItemError("INVALID_PARTITIONS", "a topic must have at least one partition");
  if (partitions > left)
    throw new AdminItemError("POLICY_VIOLATION", `more than ${PARTITIONS_MAX} partitions in one request`);
  if (replicas <= 0)
    throw new AdminItemError("INVALID_REPLICATION_FACTOR", "the replication factor must be at least 1");
  return assignReplicas(
    image,
    { partitions, replicas, byDefault: topic.replicationFactor === -1, firstPartition: 0 },
    context,
  );
}

/** Dedicated controllers often lack the brokers' topic defaults, so those apply if this controller has none. */
function defaultFactor(image: ClusterImage, { defaults }: DecideContext): number {
  const name = "default.replication.factor";
  const brokers = image.brokers();
  const given =
    image.config("broker", "").get(name) ?? defaults.given(name) ?? highestConfigured(brokers, "replicationFactor");
  if (given !== null)
    return defaultReplicationFactor(brokers, {
      factor: Number(given),
      expected: Number(defaults.given("kontiki.brokers.expected")),
    });
  const factor = builtInFactor(brokers, defaults);
  if (brokers.length > 0 && factor > brokers.length)
    throw new AdminItemError("INVALID_REPLICATION_FACTOR", brokersNotRegistered(factor, brokers.length));
  return factor;
}

/** Replicas on fenced brokers are not in the ISR until they have caught up. Cordoned brokers get none. */
function assignReplicas(
  image: ClusterImage,
  want: {
    readonly partitions: number;
    readonly replicas: number;
    readonly byDefault?: boolean;
    readonly firstPartition: number;
  },
  context: DecideContext,
): readonly (readonly NodeId[])[] {
  const brokers = image.brokers().filter((broker) => broker.unregistered !== true);
  const open = brokers.filter((broker) => !isCordoned(image, broker.id));
  const up = open.filter((broker) => isAlive(image, broker.id));
  const away = open.filter((broker) => !isAlive(image, broker.id));
  const { replicas } = want;
  const maxReplicas = up.length === 0 ? 0 : Math.min(open.length, REPLICAS_MAX);
  if (replicas > maxReplicas) {
    const cordoned = brokers.filter((broker) => !open.includes(broker)).map((broker) => broker.id);
    throw new AdminItemError(
      "INVALID_REPLICATION_FACTOR",
      cordoned.length > 0
        ? `replication factor ${replicas} exceeds the number of brokers that accept new partitions (${open.length}): ${cordoned.length === 1 ? "broker" : "brokers"} ${cordoned.join(", ")} ${cordoned.length === 1 ? "is" : "are"} cordoned (cordoned.log.dirs)`
        : want.byDefault === true && up.length > 0 && replicas > up.length
          ? tooFewBrokers({ setting: "default.replication.factor", factor: replicas, live: up.length })
          : `Replication factor: ${replicas} larger than available brokers: ${up.length === 0 ? 0 : open.length}`,
    );
  }
  const racksNeeded = Math.min(replicas, Number(context.setting("kontiki.min.racks")));
  if (racksNeeded > 1 && rackCount(open) < racksNeeded)
    throw new AdminItemError(
      "INVALID_REPLICATION_FACTOR",
      `${replicas} replicas require ${racksNeeded} racks (kontiki.min.racks), but the brokers that accept new partitions span only ${rackCount(open)}: start or uncordon brokers with a different broker.rack, or lower kontiki.min.racks on the controllers`,
    );
  return placeWithFenced(up, away, want, context.below);
}

function namedTwice(names: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const again = new Set<string>();
  for (const name of names) (seen.has(name) ? again : seen).add(name);
  return again;
}

export function freshRow(image: ClusterImage, replicas: readonly NodeId[]): PartitionState {
  const up = replicas.filter((id) => isAlive(image, id));
  return {
    replicas,
    directories: replicas.map((id) => image.broker(id)?.directories[0] ?? NO_UUID),
    isr: up,
    elr: [],
    lastKnownElr: [],
    leader: up[0] ?? null,
    leaderEpoch: epoch(0),
    partitionEpoch: 0,
    recovering: false,
  };
}

type ShownConfigs = NonNullable<AdminResult["configs"]>;

/** Returns the settings of a topic that has no overrides. */
function inheritedConfigs(image: ClusterImage, hasReducedDefault: boolean, context: DecideContext): ShownConfigs {
  const layers = brokerLayers(image, context.defaults);
  return TOPIC_SETTINGS.filter((setting) => setting.internal !== true).flatMap((setting) => {
    if (setting.name === MIN_ISR && hasReducedDefault) return [{ name: MIN_ISR, value: "1", isDefault: true }];
    const [first] = layeredValues(setting, setting.synonyms, layers);
    if (first === undefined) return [];
    const { value, source } = first;
    return [{ name: setting.name, value, isDefault: true, ...(source !== "default" && { source }) }];
  });
}

function shownConfigs(
  image: ClusterImage,
  topic: string,
  inherited: ShownConfigs,
  context: DecideContext,
): ShownConfigs {
  const own = image.config("topic", topic);
  if (own.size === 0) return inherited;
  return inherited.map((shown) => {
    if (!own.has(shown.name) || !isTopicSettingName(shown.name)) return shown;
    const value = topicSettingText(image, topic, shown.name, context.defaults);
    return value === null ? shown : { name: shown.name, value, isDefault: false };
  });
}

export function decideDeleteTopics(
  image: ClusterImage,
  command: CommandOf<"delete-topics">,
  context: DecideContext,
): Decision<AdminReply> {
  if (context.setting("delete.topic.enable") === "false")
    return {
      records: [],
      reply: { error: "TOPIC_DELETION_DISABLED", message: "delete.topic.enable is false", results: [] },
    };
  const records: MetadataRecord[] = [];
  const gone = new Set<Uuid>();
  const results = command.topics.map((one): AdminResult => {
    const topic = one.id !== null ? image.topicById(one.id) : one.name !== null ? image.topic(one.name) : null;
    if (topic === null || gone.has(topic.id)) {
      return {
        error: one.id !== null ? "UNKNOWN_TOPIC_ID" : "UNKNOWN_TOPIC_OR_PARTITION",
        message: `topic ${one.name ?? one.id ?? ""} does not exist`,
        name: one.name ?? "",
        ...(one.id === null ? {} : { topicId: one.id }),
      };
    }
    gone.add(topic.id);
    if (topic.name === SCHEMAS_TOPIC) records.push(schemasDeletedRecord(image));
    records.push({ kind: "topic-deleted", topicId: topic.id });
    return { error: "NONE", message: null, name: topic.name, topicId: topic.id };
  });
  return { records, reply: { error: null, message: null, results } };
}

export function decideCreatePartitions(
  image: ClusterImage,
  command: CommandOf<"create-partitions">,
  context: DecideContext,
  partitionsMax = PARTITIONS_MAX,
): MakingDecision {
  const records: MetadataRecord[] = [];
  let left = partitionsMax;
  const capacity = new ReplicaCapacity(image, command.stateBytes);
  const repeated = namedTwice(command.topics.map((topic) => topic.name));
  const results = command.topics.map((one): AdminResult => {
    try {
      if (repeated.has(one.name))
        throw new AdminItemError("INVALID_REQUEST", "the request contains this topic more than once");
      const record = moreOf(image, one, left, context);
      capacity.reserve(record.rows);
      left -= record.rows.length;
      if (!command.validateOnly) records.push(record);
      return { error: "NONE", message: null, name: one.name };
    } catch (error) {
      if (!(error instanceof AdminItemError)) throw error;
      return { error: error.error, message: error.message, name: one.name };
    }
  });
  return { records, reply: { error: null, message: null, results }, partitions: partitionsMax - left };
}

function moreOf(
  image: ClusterImage,
  one: MorePartitions,
  left: number,
  context: DecideContext,
): Extract<MetadataRecord, { kind: "partitions-made" }> {
  const topic = image.topic(one.name);
  if (topic === null) throw new AdminItemError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${one.name} does not exist`);
  if (isInternalTopic(one.name))
    throw new AdminItemError(
      "INVALID_REQUEST",
      `the partition count of ${one.name} cannot be changed: groups would map to different partitions and lose their committed offsets`,
    );
  if (one.name === SCHEMAS_TOPIC && topic.partitionCount === 1)
    throw new AdminItemError(
      "INVALID_REQUEST",
      `${one.name} must have exactly one partition: the schema registry does not support more, and partitions cannot be removed`,
    );
  if (topic.reassigning().length > 0)
    throw new AdminItemError(
      "REASSIGNMENT_IN_PROGRESS",
      `replicas of ${one.name} are being reassigned: add partitions after the reassignment completes or is cancelled`,
    );
  const first = topic.partitionCount;
  const added = one.count - first;
  if (added <= 0)
    throw new AdminItemError(
      "INVALID_PARTITIONS",
      `the partition count can only be increased, and ${one.name} already has ${first}`,
    );
  if (added > left)
    throw new AdminItemError("POLICY_VIOLATION", `more than ${PARTITIONS_MAX} partitions in one request`);
  const width = topic.existing(0).replicas.length;
  if (one.assignments !== null) {
    if (one.assignments.length !== added)
      throw new AdminItemError(
        "INVALID_REPLICA_ASSIGNMENT",
        `the request adds ${added} partitions, but contains ${one.assignments.length} replica assignments`,
      );
    for (const brokers of one.assignments) checkAssignment(image, brokers, width);
  }
  const replicas =
    one.assignments ?? assignReplicas(image, { partitions: added, replicas: width, firstPartition: first }, context);
  return { kind: "partitions-made", topicId: topic.id, first, rows: replicas.map((ids) => freshRow(image, ids)) };
}
