/** Converts the replayed KRaft metadata to the takeover's types, and finds features that cannot be migrated. */
import { readRule } from "../../../broker/server/api/acl-conversion.js";
import { isSubnet } from "../../../protocol/security/acl/acl.js";
import type { ConfigType } from "../../../controller/metadata/image-interfaces.js";
import { counted } from "../../../platform/base/plurals.js";
import { nodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import { someNames } from "../../../platform/format/lists.js";
import { SCRAM_MECHANISMS } from "../../../protocol/security/scram.js";
import { ConfigEntriesBuilder } from "../config-entries-builder.js";
import type { Findings, KafkaCluster, KafkaPartition, KafkaTopic, ConfigEntry, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { type KraftPartition, type KraftState, type KraftTopic, TOPIC_RESOURCE } from "./kraft-state.js";
import { corruptMetadata, USE_COPY } from "./errors.js";

/** Each release with its first level of `metadata.version`. */
const RELEASES = [
  [4, "3.3"],
  [8, "3.4"],
  [9, "3.5"],
  [12, "3.6"],
  [15, "3.7"],
  [20, "3.8"],
  [21, "3.9"],
  [22, "4.0"],
  [26, "4.1"],
  [28, "4.2"],
  [30, "4.3"],
  [31, "4.4"],
] as const;
/** Kafka 4.3, whose metadata cache no longer distinguishes a leaderless partition from a deleted one. */
const SKIPPED_MARKERS_LEVEL = 30;
const LAST_LEVEL = 33;
/**
 * A broker that supports this level enforces ACLs for subnets (KIP-1276), even at an older metadata version. In earlier
 * releases, and in Kontiki, such an ACL matches nobody.
 */
const SUBNET_LEVEL = 32;
/** The ZooKeeper migration states that mean no migration, or a finalized one. */
const SETTLED_MIGRATION: ReadonlySet<number> = new Set([0, 3]);

const CONFIG_TYPES: ReadonlyMap<number, ConfigType> = new Map([
  [TOPIC_RESOURCE, "topic"],
  [4, "broker"],
  [16, "client-metrics"],
  [32, "group"],
] as const);

export type Described = Omit<KafkaCluster, "origin" | "clusterId" | "rank" | "voters">;

/** @throws UnreadableMetadata */
export function describeState(state: KraftState): Described {
  const level = state.features.get("metadata.version") ?? 0;
  const { kept, refusals: rejections, notes } = keptOf(state, level);
  const tokens = `${WARNING.notCarriedOver}: ${counted(state.tokens.size, "delegation token")} (their clients require other credentials)`;
  return {
    version: level > LAST_LEVEL ? null : (RELEASES.findLast(([first]) => first <= level)?.[1] ?? null),
    maySkipMarkers: Math.max(level, state.supportedLevel) >= SKIPPED_MARKERS_LEVEL,
    brokers: [...state.brokers].sort(([a], [b]) => a - b).map(([id, rack]) => ({ id: nodeId(id), rack })),
    topics: [...state.topics].map(([id, topic]) => topicOf(id, topic)).sort((a, b) => (a.name < b.name ? -1 : 1)),
    deleted: state.deleted,
    delegationTokens: state.tokens.size,
    kept,
    nextProducerId: state.nextProducerId,
    refusals: [...versionRejections(state, level), ...migrationRejections(state), ...rejections],
    notes: state.tokens.size === 0 ? notes : [...notes, tokens],
  };
}

function versionRejections({ features, isEmpty }: KraftState, level: number): readonly Rejection[] {
  if (features.has("confluent.metadata.version"))
    return [{ code: "confluent-server", message: `the metadata was written by Confluent Server; ${USE_COPY}` }];
  if (level > LAST_LEVEL) {
    const message = `metadata.version is at level ${level}, which is newer than Kafka 4.4; use a newer Kontiki, or ${USE_COPY}`;
    return [{ code: "new-kraft", message }];
  }
  if (isEmpty || level >= RELEASES[0][0]) return [];
  const upgrade = 'upgrade to a Kafka version from 3.3 to 3.9 and run "kafka-features.sh upgrade --metadata 3.3"';
  return [
    { code: "old-kraft", message: `the KRaft metadata version is older than Kafka 3.3; ${upgrade}, or ${USE_COPY}` },
  ];
}

function migrationRejections({ migrationState }: KraftState): readonly Rejection[] {
  if (SETTLED_MIGRATION.has(migrationState)) return [];
  const message =
    "a migration from ZooKeeper to KRaft is in progress; finalize it (start the controllers without " +
    "zookeeper.metadata.migration.enable) or revert it, and stop Kafka again";
  return [{ code: "migration-under-way", message }];
}

function topicOf(id: Uuid, { name, partitions }: KraftTopic): KafkaTopic {
  const all = Array.from({ length: Math.max(1, partitions.size) }, (_, index) => {
    const partition = partitions.get(index);
    if (partition === undefined) throw corruptMetadata(`the topic ${name} lacks partition ${index}`);
    return partitionOf(partition);
  });
  return { name, id, partitions: all };
}

function partitionOf(partition: KraftPartition): KafkaPartition {
  // Kafka writes -1 into the last known ELR of a partition that had no leader.
  const ids = (brokers: readonly number[] | null) => (brokers ?? []).filter((id) => id >= 0).map(nodeId);
  return {
    replicas: ids(partition.replicas),
    isr: ids(partition.isr),
    elr: ids(partition.eligibleLeaderReplicas),
    lastKnownElr: ids(partition.lastKnownElr),
    leader: partition.leader < 0 ? null : nodeId(partition.leader),
    leaderEpoch: partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch,
    isMoving: partition.addingReplicas.length + partition.removingReplicas.length > 0,
  };
}

function keptOf(state: KraftState, level: number): Findings & { readonly kept: readonly ConfigEntry[] } {
  const builder = new ConfigEntriesBuilder();
  const notes: string[] = [];
  const topics = new Set(Array.from(state.topics.values(), ({ name }) => name));
  for (const { resourceType, resourceName, values } of state.configs.values()) {
    const type = CONFIG_TYPES.get(resourceType);
    if (type === undefined)
      notes.push(
        `${WARNING.notCarriedOver}: the settings of "${resourceName}" (unknown resource type ${resourceType})`,
      );
    else if (type !== "topic" || topics.has(resourceName))
      for (const [key, value] of values) builder.setting(type, resourceName, key, value);
  }
  for (const credential of state.credentials.values()) {
    const mechanism = SCRAM_MECHANISMS[credential.mechanism - 1];
    if (mechanism !== undefined) builder.credential(credential.name, mechanism, credential);
    else notes.push(`${WARNING.notCarriedOver}: a password of user "${credential.name}" (unknown mechanism)`);
  }
  for (const { entity, key, value } of state.quotas.values()) builder.quota(entity, key, value);

  // An unsupported ACL rejects the takeover, because dropping it could open a resource to more clients.
  const unsupported: string[] = [];
  for (const acl of state.acls.values()) {
    const rule = readRule({ ...acl, resourcePatternType: acl.patternType });
    const isEnforcedSubnet = Math.max(level, state.supportedLevel) >= SUBNET_LEVEL && isSubnet(acl.host);
    const why = "error" in rule ? rule.message : isEnforcedSubnet ? `the host ${acl.host} is a subnet` : null;
    if (why !== null) unsupported.push(`${acl.principal} on ${acl.resourceName} (${why})`);
    else if (!("error" in rule)) builder.acl(rule);
  }
  const message =
    `Kontiki cannot enforce ${counted(unsupported.length, "ACL")}: ${someNames(unsupported)}; ` +
    "start Kafka, replace or remove those ACLs with kafka-acls.sh, and stop Kafka again";
  const built = builder.build();
  return {
    kept: built.kept,
    notes: [...notes, ...built.notes],
    refusals: unsupported.length === 0 ? [] : [{ code: "unsupported-acl", message }],
  };
}
