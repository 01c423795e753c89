/**
 * The group coordinator, and the entry point of `groups/`. It takes requests as plain data, which the broker's API
 * handlers translate from and to Kafka's protocol. Each request goes to its group's shard (one partition of
 * `__consumer_offsets`), and `shards/coordinator-runtime.ts` determines when the response may be sent.
 *
 *   group-coordinator-shard.ts  the groups of one partition, and the logic for all group types:
 *                                     offsets, expiry, deletion
 *   classic/                          the state machine for classic groups, and a driver that performs its effects
 *   consumer/                         consumer groups (KIP-848), explained in consumer/group.ts
 *   share/                            share groups (KIP-932)
 *   streams/                          streams groups (KIP-1071)
 *   modern/                           common code of consumer, share and streams groups; the interface for new types
 *   history/                          past rebalances with their causes, and recent member activity
 *   any-group-type-helpers.ts         operations on a group of any type
 *   group-store.ts                    the persistent state of groups, in the format of group-records.ts
 *
 * A result is either one error code, or one code per item in request order. Request buffers are borrowed, so any
 * retained bytes are copied.
 */
import { boundedDelayMs } from "../../platform/base/clamp-timer-delay.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { TransactionalProducer } from "../replication/transaction-verifier.js";
import { findCoordinator, coordinatorUnknown, type CoordinatorLocation } from "../shards/find-coordinator.js";
import { InternalTopicCreation } from "../shards/internal-topic-creation.js";
import { CoordinatorRuntime, type CoordinatorReplicas, type Outcome } from "../shards/coordinator-runtime.js";
import type { World } from "../../platform/world/world.js";
import { COMMITTED_OFFSETS } from "../../platform/base/stable-error-message-phrases.js";
import { joinError, syncError, type JoinResponse, type SyncResponse } from "./classic/group.js";
import type { JoiningMember } from "./classic/join.js";
import type { SyncingMember } from "./classic/sync.js";
import {
  planCommit,
  verificationError,
  type CommitOptions,
  type CommitPlan,
  type OffsetToCommit,
} from "./offset-commit-validation.js";
import type { ConsumerGroupDescription } from "./consumer/describe.js";
import type { HeartbeatResponse } from "./consumer/heartbeat.js";
import { serveHeartbeat, type ConsumerHeartbeat } from "./consumer/heartbeat-request-routing.js";
import { changedTopics } from "./consumer/subscribed-topics.js";
import {
  describeGroup,
  listGroups,
  summariesOf,
  summarize,
  type GroupDescription,
  type GroupFilter,
  type GroupSummary,
  type ListedGroup,
} from "./describe.js";
import { expirePeriodically } from "./offset-expiration.js";
import { GroupCoordinatorShard } from "./group-coordinator-shard.js";
import { BATCH_MAX_BYTES } from "./group-store.js";
import { describeHistory, type HistoryDescription } from "./history/describe.js";
import { BROKER_CAUSES_MAX, BrokerHistory } from "./history/group-history.js";
import type { Sender } from "./history/rebalance-recorder.js";
import { checkFetch } from "./any-group-type-helpers.js";
import type { Caller, Client, MemberName } from "./member.js";
import type { GroupSettings } from "./server-assigned/group-driver-interface.js";
import { OffsetRecords } from "./offset-record-parser.js";
import { OFFSETS_TOPIC } from "./offsets-topic.js";
import type { TopicPartition } from "./offsets.js";
import type { Postponement } from "./clock-skip-member-deadlines.js";
import { OffsetHistory } from "./offset-history.js";
import { readOffsets, type TopicOffsets, type TopicPartitions } from "./read-offsets.js";
import { ShareGroupService, type ShareParts } from "./share/share-group-service.js";
import { ownCopy } from "./sized-map.js";
import { StreamsGroupService } from "./streams/streams-group-service.js";

const LOAD_BYTES = 1024 * 1024;
/** A classic group is one record with all its members and their assignments: ten thousand take some 2 MiB. */
const GROUP_MAX_BYTES = 16 * 1024 * 1024;
const EXPIRY_INTERVAL_MIN_MS = 10;

export interface ReadOptions {
  readonly requireStable: boolean;
  /** The member that sends the request, if it speaks the consumer protocol; null and -1 otherwise. */
  readonly member: { readonly memberId: string | null; readonly epoch: number };
}

/** A group-level error code and, if that is NONE, one code per item in request order. */
export interface GroupOutcome {
  readonly error: ErrorName;
  readonly each: readonly ErrorName[];
}

export interface GroupParts extends ShareParts {
  readonly replicas: CoordinatorReplicas;
  readonly settings: GroupSettings;
}

export class GroupCoordinator {
  readonly share: ShareGroupService;
  readonly streams: StreamsGroupService;
  /**
   * Limits how many large group listings are built concurrently. They yield, so all would otherwise be in memory
   * together.
   */
  readonly listings = new Semaphore(2);
  readonly #coordination: Coordination;
  readonly #runtime: CoordinatorRuntime<GroupCoordinatorShard>;
  readonly #offsetsTopic: InternalTopicCreation;
  readonly #sessionMinMs: number;
  readonly #sessionMaxMs: number;
  readonly #metadataMaxLength: number;
  #closed = false;

  constructor(
    readonly world: World,
    parts: GroupParts,
  ) {
    const { replicas, coordination, settings } = parts;
    this.#coordination = coordination;
    this.#sessionMinMs = settings.number("group.min.session.timeout.ms");
    this.#sessionMaxMs = settings.number("group.max.session.timeout.ms");
    this.#metadataMaxLength = settings.number("offset.metadata.max.bytes");
    const limits = {
      membersMax: settings.number("group.max.size"),
      initialDelayMs: Math.max(0, settings.number("group.initial.rebalance.delay.ms")),
    };
    const options = { image: () => coordination.image, settings, offsetRecords: new OffsetRecords() };
    const { "group-history": causes, "group-progress": progress } = world.memoryBudget.shares;
    const history = new BrokerHistory(BROKER_CAUSES_MAX, causes);
    this.#runtime = new CoordinatorRuntime(world, replicas, coordination, {
      topic: OFFSETS_TOPIC,
      spansEpochs: true,
      share: "groups",
      shard: (memory) =>
        new GroupCoordinatorShard(
          world,
          limits,
          { ...options, memory, movements: new OffsetHistory(progress) },
          history,
        ),
      loadBytes: LOAD_BYTES,
      batchMaxBytes: BATCH_MAX_BYTES,
      recordMaxBytes: GROUP_MAX_BYTES,
      commitTimeoutMs: settings.number("offsets.commit.timeout.ms"),
    });
    this.share = new ShareGroupService(this.#runtime, parts);
    this.streams = new StreamsGroupService(world, this.#runtime, coordination);
    this.#offsetsTopic = new InternalTopicCreation(world, coordination, {
      name: OFFSETS_TOPIC,
      contents: COMMITTED_OFFSETS,
      consequence: "group coordinator is unavailable",
      partitions: settings.number("offsets.topic.num.partitions"),
      factorSetting: "offsets.topic.replication.factor",
      brokerSettings: settings,
      segmentBytes: settings.number("offsets.topic.segment.bytes"),
    });
    coordination.onImage((image, previous, changes) => {
      if (this.#closed) return;
      const names = changedTopics(image, previous, changes);
      if (names.size > 0 && previous !== null) history.noteTopics(names, world.clock.wallMs());
      if (names.size > 0)
        for (const { shard } of this.#runtime.contexts())
          shard.consumer.noteTopics({ areNew: changes.topicsCreated.size > 0 });
      if (changes.topicsDeleted.size === 0) return;
      for (const { shard } of this.#runtime.contexts()) shard.forgetTopics(changes.topicsDeleted);
    });
    const expiry = {
      retentionMs: settings.number("offsets.retention.minutes") * 60_000,
      intervalMs: boundedDelayMs(settings.number("offsets.retention.check.interval.ms"), EXPIRY_INTERVAL_MIN_MS),
    };
    world.own(
      expirePeriodically(this.#runtime, expiry, () => this.#closed),
      "expiry of committed offsets",
    );
  }

  /** Returns the group's coordinator on the client's listener. The first call creates `__consumer_offsets`. */
  find(groupId: string, listener: string): CoordinatorLocation {
    const coordinator = findCoordinator(this.#coordination.image, OFFSETS_TOPIC, groupId, listener);
    return coordinator ?? coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", this.#offsetsTopic.begin());
  }

  /** See `CoordinatorRuntime.whenLoaded`. */
  whenLoaded(groupIds: readonly string[], self: number): Promise<void> | null {
    return this.#runtime.whenLoaded(groupIds, self);
  }

  // ---- members

  /** Handles JoinGroup. Resolves when the join phase of the rebalance is complete. */
  async join(groupId: string, member: JoiningMember, client: Client): Promise<JoinResponse> {
    const { memberId, instanceId, sessionTimeoutMs } = member;
    if (groupId === "") return joinError("INVALID_GROUP_ID", memberId);
    if (sessionTimeoutMs < this.#sessionMinMs || sessionTimeoutMs > this.#sessionMaxMs)
      return joinError("INVALID_SESSION_TIMEOUT", memberId);
    const found = this.#runtime.find(groupId);
    if (!found.ok) return joinError(found.error, memberId);
    const request = {
      ...member,
      ...client,
      protocols: member.protocols.map(({ name, metadata }) => ({ name, metadata: ownCopy(metadata) })),
      newMemberId: `${instanceId ?? client.clientId}-${this.world.random.uuidLong()}`,
    };
    return await new Promise((resolve) => found.context.shard.join(groupId, request, resolve));
  }

  /** Handles SyncGroup. Resolves with the member's assignment once the leader's assignments are committed. */
  async sync(groupId: string, member: SyncingMember): Promise<SyncResponse> {
    if (groupId === "") return syncError("INVALID_GROUP_ID");
    const found = this.#runtime.find(groupId);
    // As in Kafka, a member that syncs while the group is loading has to rejoin.
    if (!found.ok)
      return syncError(found.error === "COORDINATOR_LOAD_IN_PROGRESS" ? "REBALANCE_IN_PROGRESS" : found.error);
    return await new Promise((resolve) => found.context.shard.sync(groupId, member, resolve));
  }

  /** Extends a member's session. REBALANCE_IN_PROGRESS means that the member must rejoin. */
  heartbeat(groupId: string, member: Caller): ErrorName {
    if (groupId === "") return "INVALID_GROUP_ID";
    const found = this.#runtime.find(groupId);
    if (found.ok) return found.context.shard.heartbeat(groupId, member);
    // Session timers start only after loading, so the member cannot expire in the meantime.
    return found.error === "COORDINATOR_LOAD_IN_PROGRESS" ? "NONE" : found.error;
  }

  leave(groupId: string, members: readonly (MemberName & Sender)[]): GroupOutcome {
    if (groupId === "") return failedOutcome("INVALID_GROUP_ID");
    const found = this.#runtime.find(groupId);
    if (!found.ok) return failedOutcome(found.error);
    return { error: "NONE", each: members.map((member) => found.context.shard.leave(groupId, member)) };
  }

  /**
   * Handles ConsumerGroupHeartbeat.
   * @param mayDescribe which topics the member's patterns may match
   */
  async consumerHeartbeat(
    groupId: string,
    request: ConsumerHeartbeat,
    mayDescribe: (topic: string) => boolean,
  ): Promise<HeartbeatResponse> {
    return await serveHeartbeat(this.#runtime, groupId, request, mayDescribe);
  }

  // ---- offsets

  /**
   * Resolves when the offsets are committed. `retentionMs` is null for the broker's default. `notFound` is the error to
   * return to a member if its group does not exist.
   */
  async commitOffsets(
    groupId: string,
    member: Caller,
    offsets: readonly OffsetToCommit[],
    { retentionMs, notFound }: { readonly retentionMs: number | null; readonly notFound: ErrorName },
  ): Promise<readonly ErrorName[]> {
    const expireMs = retentionMs === null ? -1 : this.world.clock.wallMs() + retentionMs;
    const { items, errors } = this.#plan(offsets, { expireMs });
    const found = this.#runtime.find(groupId);
    const error = found.ok
      ? await new Promise<ErrorName>((resolve) =>
          found.context.shard.commitOffsets(groupId, member, { items, notFound }, resolve),
        )
      : found.error;
    return errors.map((itemError) => itemError ?? error);
  }

  /**
   * Handles TxnOffsetCommit. Resolves when the offsets are in the log. They take effect when the transaction commits.
   * @param addsGroup whether the broker adds the group to the transaction on the client's behalf (KIP-890)
   */
  async commitInTransaction(
    groupId: string,
    member: Caller,
    offsets: readonly OffsetToCommit[],
    {
      producer,
      addsGroup,
      notFound,
    }: { readonly producer: TransactionalProducer; readonly addsGroup: boolean; readonly notFound: ErrorName },
  ): Promise<readonly ErrorName[]> {
    if (groupId === "") return offsets.map(() => "INVALID_GROUP_ID");
    const { items, errors } = this.#plan(offsets, { expireMs: -1 });
    const all = (error: ErrorName) => errors.map((itemError) => itemError ?? error);
    if (items.length === 0) return all("NONE");
    const found = this.#runtime.find(groupId);
    if (!found.ok) return all(found.error);
    const { context } = found;
    const verified = await context.verify(producer, { add: addsGroup });
    if (!verified.ok) return all(verificationError(verified.error, { addsGroup }));
    if (!context.leading) return all("NOT_COORDINATOR");
    const { producerId, producerEpoch } = producer;
    const transaction = { producerId, producerEpoch, guard: verified.value };
    const error = await new Promise<ErrorName>((resolve) =>
      context.shard.commitInTransaction(groupId, member, { items, transaction, notFound }, resolve),
    );
    // A deposed coordinator lacks its successor's markers and generations, so its errors could abort a valid
    // transaction.
    return all(error === "NONE" ? error : ((await this.#runtime.confirmLeadership(context)) ?? error));
  }

  #plan(offsets: readonly OffsetToCommit[], options: Pick<CommitOptions, "expireMs">): CommitPlan {
    return planCommit(offsets, this.#coordination.image, {
      expireMs: Math.min(options.expireMs, Number.MAX_SAFE_INTEGER), // Clients send the maximum to mean "never".
      wallMs: this.world.clock.wallMs(),
      metadataMaxLength: this.#metadataMaxLength,
    });
  }

  /**
   * Handles OffsetFetch. `topics` is null for all topics. With `requireStable`, offsets that an open transaction may
   * still change return an error.
   */
  async fetchOffsets(
    groupId: string,
    topics: readonly TopicPartitions[] | null,
    { requireStable, member }: ReadOptions,
  ): Promise<Outcome<readonly TopicOffsets[]>> {
    const read = await this.#runtime.read(groupId, ({ store, deletedTopics }) => {
      deletedTopics.catchUp(groupId);
      const group = store.find(groupId)?.group;
      const error = group === undefined ? "NONE" : checkFetch(group, member.memberId, member.epoch);
      return error === "NONE"
        ? readOffsets(store, groupId, topics, { image: this.#coordination.image, requireStable })
        : error;
    });
    if (!read.ok) return read;
    return typeof read.value === "string" ? { ok: false, error: read.value } : { ok: true, value: read.value };
  }

  async deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<GroupOutcome> {
    if (groupId === "") return failedOutcome("INVALID_GROUP_ID");
    const found = this.#runtime.find(groupId);
    if (!found.ok) return failedOutcome(found.error);
    const { image } = this.#coordination;
    const exists = partitions.map(
      ({ topic, partition }) => (image.topic(topic)?.partition(partition) ?? null) !== null,
    );
    const items = partitions.filter((_, i) => exists[i]);
    return await new Promise((resolve) => {
      found.context.shard.deleteOffsets(groupId, items, (error, errors) => {
        if (error !== "NONE") return resolve(failedOutcome(error));
        const next = errors.values();
        const each = exists.map((there) => (there ? (next.next().value ?? "NONE") : "UNKNOWN_TOPIC_OR_PARTITION"));
        resolve({ error, each });
      });
    });
  }

  // ---- groups

  /** Null for a group that does not exist. */
  async describe(groupId: string): Promise<Outcome<GroupDescription | null>> {
    return await this.#runtime.read(groupId, ({ store }) => describeGroup(store, groupId));
  }

  /** Null for a group that does not exist, or is of another kind. */
  async describeConsumer(groupId: string): Promise<Outcome<ConsumerGroupDescription | null>> {
    return await this.#runtime.read(groupId, ({ consumer }) => consumer.describe(groupId));
  }

  /** Returns null for an unknown group. The result is only diagnostic, so leadership is not confirmed. */
  history(groupId: string): Outcome<HistoryDescription | null> {
    const found = this.#runtime.find(groupId);
    return found.ok ? { ok: true, value: describeHistory(found.context.shard.watch, groupId) } : found;
  }

  /** The groups that are coordinated here. */
  async list(filter: GroupFilter): Promise<Outcome<readonly ListedGroup[]>> {
    const read = await this.#runtime.readAll(({ store }) => listGroups(store, filter));
    return read.ok ? { ok: true, value: new Array<ListedGroup>().concat(...read.value) } : read;
  }

  /** Deletes a group without members, with its offsets. */
  async delete(groupId: string): Promise<ErrorName> {
    const found = this.#runtime.find(groupId);
    if (!found.ok) return found.error;
    const { context } = found;
    if (context.shard.store.find(groupId)?.group.kind === "share") return await this.share.delete(groupId);
    const error = await new Promise<ErrorName>((resolve) => context.shard.delete(groupId, resolve));
    // An error also needs confirmation, because it may result from a deletion that is not committed yet.
    return (await this.#runtime.confirm(context)) ?? error;
  }

  /** Extends the deadlines of live members before the test kit advances the session clock. */
  postpone(postponement: Postponement): void {
    for (const context of this.#runtime.contexts())
      if (context.loaded && context.leading) context.shard.postpone(postponement);
  }

  // ---- for metrics and status

  /** Returns diagnostic counters for each partition that this broker leads. */
  inspect(): readonly (ReturnType<GroupCoordinatorShard["inspect"]> & {
    readonly partition: number;
    readonly loaded: boolean;
  })[] {
    return this.#runtime.contexts().map(({ partition, loaded, shard }) => ({ partition, loaded, ...shard.inspect() }));
  }

  /** The groups that are coordinated here, for metrics. */
  *summaries(): Iterable<GroupSummary> {
    for (const context of this.#runtime.contexts())
      if (context.loaded && context.leading) yield* summariesOf(context.shard.store, this.#coordination.image);
  }

  /** Returns the latest offsets without waiting for their replication, or nothing if the group is not loaded here. */
  peekOffsets(
    groupId: string,
    topics: readonly { readonly name: string; readonly partitions: readonly { readonly partitionIndex: number }[] }[],
  ): readonly (readonly (bigint | null)[])[] {
    const found = this.#runtime.find(groupId);
    if (!found.ok) return [];
    const asked = topics.map((one) => ({ topic: one.name, partitions: one.partitions.map((p) => p.partitionIndex) }));
    const options = { image: this.#coordination.image, requireStable: false };
    const read = readOffsets(found.context.shard.store, groupId, asked, options);
    return read.map(({ offsets }) => offsets.map(({ offset }) => (offset < 0n ? null : offset)));
  }

  /** Returns a group's memory usage, or 0 if this broker does not have the group. */
  heldBytes(groupId: string): number {
    const found = this.#runtime.find(groupId);
    return found.ok ? (found.context.shard.store.find(groupId)?.heldBytes ?? 0) : 0;
  }

  /** Returns a group's summary, or null if this broker does not have the group. */
  summary(groupId: string): GroupSummary | null {
    const found = this.#runtime.find(groupId);
    const entry = found.ok ? found.context.shard.store.find(groupId) : null;
    return found.ok && entry !== null ? summarize(found.context.shard.store, entry, this.#coordination.image) : null;
  }

  close(): void {
    this.#closed = true;
    this.#runtime.close();
  }
}

function failedOutcome(error: ErrorName): GroupOutcome {
  return { error, each: [] };
}
