/** A consumer group member. It uses the classic protocol, which all clients and brokers support. */
import { commitOffsets, fetchOffsets } from "../../client/admin/committed-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, isRejectedWith, Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { coordinatorOf } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import { errorOf, type Rejection, permissionFor } from "../../client/cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../protocol/wire/internal/consumer-protocol.js";
import { decodeKey, encodeVersioned } from "../../protocol/wire/internal/version-prefix.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../protocol/wire/messages/14-sync-group.js";
import { ProtocolError, Reader } from "../../protocol/wire/message.js";
import { assign, STRATEGIES } from "./assignors.js";

/** How long the group waits for this member after a `kill -9`. */
export const SESSION_MS = 30_000;
const REBALANCE_MS = 60_000;
/** The JoinGroup timeout. If other members delay the join for longer, the request is retried. */
const JOIN_REQUEST_MS = REBALANCE_MS + 5_000;
/** Selects a dedicated connection, so that heartbeats do not queue behind fetches. */
const COORDINATOR_CONNECTION = 1;
/** The first version of LeaveGroup with a list of members. */
const MEMBERS_SINCE = 3;

/** Whether the error means that the member has to join again. */
export const mustRejoin = (error: unknown): boolean =>
  isRejectedWith(error, "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID");

/** Each method makes one attempt, and throws Retriable while the coordinator moves. */
export class GroupMember {
  #memberId = "";
  #generation = -1;
  #hasLeft = false;
  #coordinator: KafkaClient | null = null;
  /** If this member is the group leader, the number of partitions that it assigned for each topic. */
  #assignedCounts: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly cluster: ClusterClient,
    readonly group: string,
    private readonly topics: readonly string[],
  ) {}

  /** Joins a rebalance. @returns the assigned partitions @throws errors that may satisfy `mustRejoin` */
  async join(): Promise<readonly TopicPartition[]> {
    // Responses are ordered and JoinGroup blocks, so it uses a separate connection to avoid delaying `leave`.
    return this.cluster.atAddress(await this.#findCoordinator(), (to) => this.#joinAt(to), JOIN_REQUEST_MS);
  }

  /** @throws errors that may satisfy `mustRejoin` */
  heartbeat(): Promise<void> {
    return this.#atCoordinator(async (coordinator) =>
      this.#check(await coordinator.ask(HeartbeatRequest, HeartbeatResponse, this.#identity)),
    );
  }

  /** @returns the committed offsets by `partitionKey` */
  async committed(): Promise<ReadonlyMap<string, number>> {
    const offsets = await this.#atCoordinator((to) => fetchOffsets(to, this.group, { requireStable: true }));
    return new Map(offsets.flatMap((one) => (one.offset < 0 ? [] : [[partitionKey(one), one.offset]])));
  }

  /** @throws errors that may satisfy `mustRejoin` */
  commit(offsets: readonly (TopicPartition & { readonly offset: number })[]): Promise<void> {
    return this.#atCoordinator((to) => commitOffsets(to, this.group, offsets, undefined, this.#identity));
  }

  /**
   * Whether this member is the group leader and a topic's partition count has changed since the assignment.
   * Coordinators do not detect that.
   */
  async isAssignmentStale(): Promise<boolean> {
    if (this.#assignedCounts.size === 0) return false;
    const counts = await this.#countPartitions([...this.#assignedCounts.keys()]);
    return [...counts].some(([topic, count]) => count !== this.#assignedCounts.get(topic));
  }

  /** Errors are ignored, because the coordinator removes the member when its session expires. */
  async leave(): Promise<void> {
    this.#hasLeft = true;
    const [groupId, memberId] = [this.group, this.#memberId];
    const request = (version: number) => ({
      groupId,
      ...(version >= MEMBERS_SINCE ? { members: [{ memberId }] } : { memberId }),
    });
    if (memberId !== "")
      await nullOnError(this.#atCoordinator((to) => to.ask(LeaveGroupRequest, LeaveGroupResponse, request)));
  }

  get #identity() {
    return { groupId: this.group, generationId: this.#generation, memberId: this.#memberId };
  }

  async #joinAt(coordinator: KafkaClient): Promise<readonly TopicPartition[]> {
    const ask = () => {
      if (this.#hasLeft) throw new UserError("the command has ended");
      return coordinator.ask(JoinGroupRequest, JoinGroupResponse, {
        groupId: this.group,
        sessionTimeoutMs: SESSION_MS,
        rebalanceTimeoutMs: REBALANCE_MS,
        memberId: this.#memberId,
        protocolType: "consumer",
        protocols: STRATEGIES.map((name) => ({ name, metadata: subscriptionOf(name, this.topics) })),
      });
    };
    let joined = await ask();
    if (errorName(joined.errorCode) === "MEMBER_ID_REQUIRED") {
      this.#memberId = joined.memberId;
      joined = await ask();
    }
    this.#check(joined);
    [this.#memberId, this.#generation] = [joined.memberId, joined.generationId];
    const synced = await coordinator.ask(SyncGroupRequest, SyncGroupResponse, {
      ...this.#identity,
      protocolType: "consumer",
      protocolName: joined.protocolName,
      assignments: await this.#assign(joined),
    });
    this.#check(synced);
    // A kafkajs group leader assigns its own topics, regardless of the other members' subscriptions.
    return partitionsIn(synced.assignment).filter(({ topic }) => this.topics.includes(topic));
  }

  /** `members` is empty unless this member is the group leader. */
  async #assign({ members, protocolName }: JoinGroupResponse) {
    const subscribers = members.map(({ memberId, groupInstanceId, metadata }) => {
      const owned = protocolName === "cooperative-sticky" ? ownedIn(metadata) : [];
      return { memberId, instanceId: groupInstanceId, topics: topicsIn(metadata), owned };
    });
    this.#assignedCounts = await this.#countPartitions([...new Set(subscribers.flatMap(({ topics }) => topics))]);
    return Array.from(assign(protocolName ?? "", subscribers, this.#assignedCounts), ([memberId, share]) => {
      const assignedPartitions = Array.from(
        groupBy(share, ({ topic }) => topic),
        ([topic, ofTopic]) => {
          return { topic, partitions: ofTopic.map(({ partition }) => partition) };
        },
      );
      return { memberId, assignment: encodeVersioned(ConsumerProtocolAssignment, 0, { assignedPartitions }) };
    });
  }

  async #countPartitions(names: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const topics = names.length === 0 ? [] : await this.cluster.lookUp(names, 0);
    return new Map(topics.map(({ name, partitions }) => [name ?? "", partitions.length]));
  }

  #check(response: Rejection): void {
    const name = errorName(response.errorCode);
    if (name === "NONE") return;
    if (name === "UNKNOWN_MEMBER_ID") this.#memberId = "";
    const error = errorOf(`group ${this.group}`, response, permissionFor(this.cluster, "OffsetCommit", this.group));
    if (name !== "INCONSISTENT_GROUP_PROTOCOL") throw error;
    const command = this.cluster.aim(`kontiki groups describe ${quoted(this.group)}`);
    throw error.append(
      `: the group is not a consumer group, or its members use an assignor other than range, round robin and cooperative-sticky. "${command}" lists the members; choose another group, or stop the members first`,
    );
  }

  #findCoordinator(): ReturnType<typeof coordinatorOf> {
    return this.cluster.anyBroker((broker) => coordinatorOf(broker, this.group), 0);
  }

  async #connect(): Promise<KafkaClient> {
    const { nodeId } = await this.#findCoordinator();
    await this.cluster.lookUp([], 0); // the coordinator may have started since the last metadata lookup
    return this.cluster.connection(nodeId, COORDINATOR_CONNECTION);
  }

  /** The connection is kept until a request fails on it. */
  async #atCoordinator<T>(requests: (coordinator: KafkaClient) => Promise<T>): Promise<T> {
    const coordinator = this.#coordinator?.ended === false ? this.#coordinator : await this.#connect();
    this.#coordinator = coordinator;
    try {
      return await requests(coordinator);
    } catch (error) {
      if (error instanceof Retriable) coordinator.close();
      throw error;
    }
  }
}

/**
 * The command releases its partitions before it joins, so it owns none. A cooperative subscription must still contain
 * the empty list, which version 0 lacks: librdkafka 2.0 crashes without it when it leads the group.
 */
export function subscriptionOf(strategy: string, topics: readonly string[]): Uint8Array {
  return encodeVersioned(ConsumerProtocolSubscription, strategy === "cooperative-sticky" ? 1 : 0, {
    topics,
    ownedPartitions: [],
  });
}

/** Reads only the version 0 prefix, because some clients declare a later version without writing its fields. */
function topicsIn(subscription: Uint8Array): readonly string[] {
  try {
    return decodeKey(ConsumerProtocolSubscription, subscription).topics;
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}

/** Version 1 adds the owned partitions, and is a prefix of all later versions. */
function ownedIn(subscription: Uint8Array): readonly TopicPartition[] {
  try {
    const reader = new Reader(subscription);
    if (reader.int16() < 1) return [];
    const { ownedPartitions } = ConsumerProtocolSubscription.read(reader, 1);
    return ownedPartitions.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}

function partitionsIn(assignment: Uint8Array): readonly TopicPartition[] {
  if (assignment.length === 0) return [];
  const { assignedPartitions } = decodeKey(ConsumerProtocolAssignment, assignment);
  return assignedPartitions.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
}
