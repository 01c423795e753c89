/** The state that results from replaying Kafka's metadata records, as Kafka's controller does. */
import { unreachable } from "../../../platform/base/assert.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Change, Fields, KraftRecord } from "./metadata-record.js";
import { corruptMetadata } from "./errors.js";

export const TOPIC_RESOURCE = 2;
const LEADER_UNCHANGED = -2;

export type KraftPartition = Omit<
  Fields<"partition">,
  "partitionId" | "topicId" | "directories" | "leaderRecoveryState"
>;

export interface KraftTopic {
  readonly name: string;
  readonly partitions: Map<number, KraftPartition>;
}

export interface KraftConfig {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly values: Map<string, string>;
}

export class KraftState {
  readonly features = new Map<string, number>();
  /** Racks by broker id. */
  readonly brokers = new Map<number, string | null>();
  /** The highest level of `metadata.version` that any broker has supported. */
  supportedLevel = 0;
  readonly topics = new Map<Uuid, KraftTopic>();
  /** Topics that were deleted after the snapshot. */
  readonly deleted: Uuid[] = [];
  readonly configs = new Map<string, KraftConfig>();
  readonly credentials = new Map<string, Fields<"credential">>();
  readonly acls = new Map<Uuid, Fields<"acl">>();
  readonly quotas = new Map<string, Fields<"quota">>();
  readonly tokens = new Set<string>();
  nextProducerId = 0n;
  migrationState = 0;
  /** No record has taken effect. */
  isEmpty = true;

  readonly #topicIds = new Map<string, Uuid>();
  /** The records of an open metadata transaction, which are applied only when it ends (KIP-868). */
  #pending: Change[] | null = null;

  /** @throws UnreadableMetadata if the record is inconsistent with earlier records */
  replay(record: KraftRecord): void {
    if (record.kind === "skipped") return;
    const pending = this.#pending;
    if (record.kind === "begin") {
      if (pending !== null) throw corruptMetadata("a transaction begins inside another");
      this.#pending = [];
    } else if (record.kind === "end" || record.kind === "abort") {
      if (pending === null) throw corruptMetadata("a transaction has an end record but no begin record");
      this.#pending = null;
      if (record.kind === "end") for (const change of pending) this.#apply(change);
    } else if (pending === null) this.#apply(record);
    else pending.push(record);
  }

  #apply(change: Change): void {
    this.isEmpty = false;
    switch (change.kind) {
      case "feature":
        return put(this.features, change.name, change.featureLevel === 0 ? undefined : change.featureLevel);
      case "register-broker":
        for (const { name, maxSupportedVersion } of change.features)
          if (name === "metadata.version") this.supportedLevel = Math.max(this.supportedLevel, maxSupportedVersion);
        return put(this.brokers, change.brokerId, change.rack);
      case "unregister-broker":
        return put(this.brokers, change.brokerId, undefined);
      case "topic":
        return this.#addTopic(change);
      case "remove-topic":
        return this.#removeTopic(change.topicId);
      case "partition":
        return put(this.#topic(change.topicId).partitions, change.partitionId, change);
      case "partition-change":
        return this.#changePartition(change);
      case "clear-elr":
        return this.#clearElr(change.topicName);
      case "config":
        return this.#configure(change);
      case "credential":
        return put(this.credentials, `${change.mechanism}/${change.name}`, withOwnBytes(change));
      case "remove-credential":
        return put(this.credentials, `${change.mechanism}/${change.name}`, undefined);
      case "acl":
        return put(this.acls, change.id, change);
      case "remove-acl":
        return put(this.acls, change.id, undefined);
      case "quota":
        return put(this.quotas, quotaKey(change), change.remove ? undefined : change);
      case "token":
        return void this.tokens.add(change.tokenId);
      case "remove-token":
        return void this.tokens.delete(change.tokenId);
      case "producer-ids":
        if (change.nextProducerId > this.nextProducerId) this.nextProducerId = change.nextProducerId;
        return;
      case "migration":
        this.migrationState = change.zkMigrationState;
        return;
      default:
        return unreachable(change);
    }
  }

  #topic(id: Uuid): KraftTopic {
    const topic = this.topics.get(id);
    if (topic === undefined) throw corruptMetadata(`a record refers to the unknown topic id ${id}`);
    return topic;
  }

  /** Ignores duplicates, because a restarted ZooKeeper migration writes its topics twice. */
  #addTopic({ name, topicId }: Fields<"topic">): void {
    if (this.#topicIds.get(name) === topicId) return;
    if (this.#topicIds.has(name) || this.topics.has(topicId))
      throw corruptMetadata(`the topic ${name} is created twice`);
    this.#topicIds.set(name, topicId);
    this.topics.set(topicId, { name, partitions: new Map() });
  }

  /** Also removes the topic's settings: no record does so, and a recreated topic must not inherit them. */
  #removeTopic(id: Uuid): void {
    const { name } = this.#topic(id);
    this.topics.delete(id);
    this.deleted.push(id);
    this.#topicIds.delete(name);
    this.configs.delete(`${TOPIC_RESOURCE}/${name}`);
  }

  /**
   * A change record has no epochs. It increments the partition epoch, and also the leader epoch if it specifies a
   * leader, even the same one.
   */
  #changePartition(change: Fields<"partition-change">): void {
    const { name, partitions } = this.#topic(change.topicId);
    const before = partitions.get(change.partitionId);
    if (before === undefined)
      throw corruptMetadata(`a record changes ${name}-${change.partitionId}, which does not exist`);
    const hasLeader = change.leader !== LEADER_UNCHANGED;
    partitions.set(change.partitionId, {
      replicas: change.replicas ?? before.replicas,
      isr: change.isr ?? before.isr,
      addingReplicas: change.addingReplicas ?? before.addingReplicas,
      removingReplicas: change.removingReplicas ?? before.removingReplicas,
      eligibleLeaderReplicas: change.eligibleLeaderReplicas ?? before.eligibleLeaderReplicas,
      lastKnownElr: change.lastKnownElr ?? before.lastKnownElr,
      leader: hasLeader ? change.leader : before.leader,
      leaderEpoch: before.leaderEpoch + (hasLeader ? 1 : 0),
      partitionEpoch: before.partitionEpoch + 1,
    });
  }

  /** Increments the partition epoch only for partitions with an ELR or last known ELR to clear. */
  #clearElr(topicName: string): void {
    for (const { name, partitions } of this.topics.values()) {
      if (topicName !== "" && name !== topicName) continue;
      for (const [index, before] of partitions) {
        if ((before.eligibleLeaderReplicas ?? []).length + (before.lastKnownElr ?? []).length === 0) continue;
        const partitionEpoch = before.partitionEpoch + 1;
        partitions.set(index, { ...before, eligibleLeaderReplicas: [], lastKnownElr: [], partitionEpoch });
      }
    }
  }

  #configure({ resourceType, resourceName, name, value }: Fields<"config">): void {
    const key = `${resourceType}/${resourceName}`;
    const config = this.configs.get(key) ?? { resourceType, resourceName, values: new Map<string, string>() };
    put(config.values, name, value ?? undefined);
    put(this.configs, key, config.values.size === 0 ? undefined : config);
  }
}

/** Undefined removes the key. */
function put<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

/** The parts of an entity come in any order. */
function quotaKey({ entity, key }: Fields<"quota">): string {
  return JSON.stringify([key, ...entity.map((part) => JSON.stringify([part.entityType, part.entityName])).sort()]);
}

/** Copies the bytes, because a view would keep the whole read buffer in memory. */
function withOwnBytes(credential: Fields<"credential">): Fields<"credential"> {
  const { salt, storedKey, serverKey } = credential;
  return {
    ...credential,
    salt: Uint8Array.from(salt),
    storedKey: Uint8Array.from(storedKey),
    serverKey: Uint8Array.from(serverKey),
  };
}
