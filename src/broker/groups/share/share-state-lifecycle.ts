/**
 * Initializes, alters and deletes the state of a group's partitions on the share coordinators. Each operation has three
 * steps:
 *
 * 1. Record the intent, and wait until the record is committed.
 * 2. Call the persister for each partition.
 * 3. Record which calls succeeded.
 *
 * The first step also proves that this broker still coordinates the group, and yields a state epoch that fences all
 * earlier calls. A group's operations run one at a time. After a failover, the next heartbeat repeats an interrupted
 * initialization, and the client's retry repeats an interrupted alteration or deletion.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { CoordinatorContext } from "../../shards/coordinator-context.js";
import type { CoordinatorRuntime } from "../../shards/coordinator-runtime.js";
import type { Persisted, Persister } from "../../share/persister.js";
import type { NamedPartitions } from "../consumer/describe.js";
import type { GroupCoordinatorShard } from "../group-coordinator-shard.js";
import { NO_LONGER_HERE, NOT_HERE, reject, type Charged, type Rejection } from "../member.js";
import type { StateWritten } from "./share-groups.js";
import {
  listedTopics,
  partitionsIn,
  withDeleting,
  withInitialized,
  withInitializing,
  without,
  type StatePartitions,
} from "./initialized-partition-tracking.js";

/** The pause after an initialization has failed. */
const RETRY_MS = 1_000;
/** A start offset that lets the partition leader choose according to `share.auto.offset.reset`. */
const BY_RESET_POLICY = -1;

type Context = CoordinatorContext<GroupCoordinatorShard>;

interface PartitionRef {
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface StartOffset extends PartitionRef {
  readonly topicName: string;
  readonly startOffset: number;
}

/** Either a group-level error, or an error or null for each item in request order. */
export type Outcomes = Rejection | { readonly ok: true; readonly each: readonly (Rejection | null)[] };

export class ShareStateLifecycle {
  readonly #queues = new Map<string, { readonly turns: Semaphore; users: number }>();
  /** The groups with a running or queued initialization. */
  readonly #initializing = new Set<string>();
  readonly #administered = new Set<string>();

  constructor(
    readonly runtime: CoordinatorRuntime<GroupCoordinatorShard>,
    readonly persister: Pick<Persister, "initialize" | "delete" | "readSummary">,
  ) {}

  /**
   * Whether the group's offsets are being altered or deleted. No member may join meanwhile, because leaders check for
   * new state when a member starts fetching.
   */
  isAdministered(groupId: string): boolean {
    return this.#administered.has(groupId);
  }

  /** Starts initializing the subscribed partitions, unless an initialization is already in progress. */
  beginInitialization(groupId: string, charged: Charged = {}): void {
    if (this.#initializing.has(groupId)) return;
    this.#initializing.add(groupId);
    this.runtime.world.own(this.#initializeOrPause(groupId, charged), `initializing share group ${groupId}`);
  }

  async #initializeOrPause(groupId: string, charged: Charged): Promise<void> {
    const { clock, logger } = this.runtime.world;
    const failure = await this.#serialized(groupId, (context) => this.#initialize(context, groupId, charged));
    if (failure !== null && this.runtime.find(groupId).ok) {
      logger.warn(
        { group: groupId, error: failure.error, detail: failure.message },
        "share partitions could not be initialized, so they cannot be assigned yet",
      );
      await clock.sleep(RETRY_MS);
    }
    this.#initializing.delete(groupId);
  }

  async #initialize(context: Context, groupId: string, charged: Charged): Promise<Rejection | null> {
    const topics = context.shard.share.uninitialized(groupId);
    if (topics.length === 0) return null;
    const { initialized } = context.shard.share.statePartitions(groupId);
    const intent = await this.#write(context, groupId, (state) => withInitializing(state, topics), charged);
    if (!intent.ok) return intent;
    const initializeTopic = async ({ topicId, partitions }: NamedPartitions) => {
      // A partition that is added to an initialized topic starts at offset 0. Otherwise records produced before the
      // first fetch would be skipped.
      const state = { stateEpoch: intent.stateEpoch, startOffset: initialized.has(topicId) ? 0 : BY_RESET_POLICY };
      const results = await Promise.all(
        partitions.map((partition) =>
          this.persister.initialize({ groupId, topicId, partition }, state, wanted(context)),
        ),
      );
      return firstFailure(results.filter((one) => !isFenced(one))); // Existing state with a later epoch is sufficient.
    };
    const failures = await Promise.all(topics.map(initializeTopic));
    // A topic succeeds or fails as a whole, so that all its partitions use the same start offset rule.
    const done = topics.filter((_, i) => failures[i] === null);
    if (done.length === 0) return failures[0] ?? null;
    const written = await this.#write(context, groupId, (state) => withInitialized(state, done));
    return written.ok ? (failures.find((one) => one !== null) ?? null) : written;
  }

  /**
   * Sets start offsets and clears the delivery state. Creates the group if it does not exist.
   * @param offsets at most one per partition
   */
  async alter(groupId: string, offsets: readonly StartOffset[], charged: Charged = {}): Promise<Outcomes> {
    return await this.#administer(groupId, { creates: true }, async (context): Promise<Outcomes> => {
      if (offsets.length === 0) return { ok: true, each: [] };
      const intent = await this.#write(context, groupId, (state) => withInitializing(state, byTopic(offsets)), charged);
      if (!intent.ok) return intent;
      const called = await this.#callAll(
        context,
        groupId,
        offsets,
        intent,
        ({ topicId, partition, startOffset }, stateEpoch) =>
          this.persister.initialize({ groupId, topicId, partition }, { stateEpoch, startOffset }, wanted(context)),
      );
      if (!called.ok) return called;
      const each = called.results.map((one) => firstFailure([one]));
      const done = byTopic(offsets.filter((_, i) => each[i] === null));
      const written = await this.#write(context, groupId, (state) => withInitialized(state, done));
      return written.ok ? { ok: true, each } : written;
    });
  }

  /**
   * Runs `call` for each partition with the intent's state epoch. If any call is fenced, retries once with a higher
   * epoch.
   */
  async #callAll<Item extends PartitionRef>(
    context: Context,
    groupId: string,
    items: readonly Item[],
    intent: { readonly stateEpoch: number },
    call: (item: Item, stateEpoch: number) => Promise<Persisted>,
  ): Promise<Rejection | { readonly ok: true; readonly results: readonly Persisted[] }> {
    const results = await Promise.all(items.map((item) => call(item, intent.stateEpoch)));
    if (!results.some(isFenced)) return { ok: true, results };
    const above = await this.#epochAbove(context, groupId, items);
    return above.ok
      ? { ok: true, results: await Promise.all(items.map((item) => call(item, above.stateEpoch))) }
      : above;
  }

  /**
   * Returns a state epoch above the stored ones after a call was fenced. Either another broker now coordinates the
   * group, or the log's offsets have passed 2^31 and the epochs have wrapped around.
   */
  async #epochAbove(context: Context, groupId: string, partitionRefs: readonly PartitionRef[]): Promise<StateWritten> {
    const stored = await Promise.all(
      partitionRefs.map(({ topicId, partition }) =>
        this.persister.readSummary({ groupId, topicId, partition }, wanted(context)),
      ),
    );
    const highest = stored.reduce((max, one) => Math.max(max, one.ok ? one.value.stateEpoch : 0), 0);
    const written = await this.#write(context, groupId, (state) => state); // Proves that we are still the coordinator.
    return written.ok ? { ok: true, stateEpoch: Math.max(highest + 1, written.stateEpoch) } : written;
  }

  /** Deletes the state of these topics. */
  async deleteOffsets(groupId: string, topicIds: readonly Uuid[]): Promise<Outcomes> {
    return await this.#administer(groupId, { creates: false }, async (context): Promise<Outcomes> => {
      const listed = listedTopics(context.shard.share.statePartitions(groupId));
      const asked = new Set(topicIds);
      const deleted = await this.#deleteState(context, groupId, new Map([...listed].filter(([id]) => asked.has(id))));
      if (!deleted.ok) return deleted;
      const none = reject("UNKNOWN_TOPIC_OR_PARTITION", "The group has no offsets for this topic.");
      return { ok: true, each: topicIds.map((id) => (listed.has(id) ? (deleted.failures.get(id) ?? null) : none)) };
    });
  }

  /** Deletes all state of the group, then the group. */
  async deleteGroup(groupId: string): Promise<ErrorName> {
    const outcome = await this.#administer(groupId, { creates: false }, async (context) => {
      const topics = listedTopics(context.shard.share.statePartitions(groupId));
      const deleted = await this.#deleteState(context, groupId, topics);
      if (!deleted.ok) return deleted;
      if (deleted.failures.size > 0 || !context.leading) return { error: "COORDINATOR_NOT_AVAILABLE" as const };
      return { error: await new Promise<ErrorName>((resolve) => context.shard.delete(groupId, resolve)) };
    });
    return outcome.error;
  }

  async #deleteState(context: Context, groupId: string, topics: ReadonlyMap<Uuid, string>) {
    const failures = new Map<Uuid, Rejection>();
    if (topics.size === 0) return { ok: true, failures } as const;
    const intent = await this.#write(context, groupId, (state) => withDeleting(state, topics));
    if (!intent.ok) return intent;
    const deleteTopic = async (topicId: Uuid) => {
      const partitions = partitionsIn(this.runtime.coordination.image.topicById(topicId) ?? { partitionCount: 0 });
      const partitionRefs = partitions.map((partition) => ({ topicId, partition }));
      const called = await this.#callAll(context, groupId, partitionRefs, intent, (partitionRef, stateEpoch) =>
        this.persister.delete({ groupId, ...partitionRef }, stateEpoch, wanted(context)),
      );
      const failure = called.ok ? firstFailure(called.results) : called;
      if (failure !== null) failures.set(topicId, failure);
    };
    await Promise.all([...topics.keys()].map(deleteTopic));
    const gone = new Set([...topics.keys()].filter((topicId) => !failures.has(topicId)));
    const written = await this.#write(context, groupId, (state) => without(state, gone));
    return written.ok ? ({ ok: true, failures } as const) : written;
  }

  /** Runs `work` if the group is empty, and blocks joins until it completes. */
  async #administer<Result>(
    groupId: string,
    options: { readonly creates: boolean },
    work: (context: Context) => Promise<Result>,
  ): Promise<Result | Rejection> {
    return await this.#serialized(groupId, async (context) => {
      let result: Result | Rejection | null = context.shard.share.checkEmpty(groupId, options);
      if (result === null) {
        this.#administered.add(groupId);
        result = await work(context).finally(() => this.#administered.delete(groupId));
      }
      const error = await this.runtime.confirm(context); // Even an error may be based on uncommitted state.
      return error === null ? result : reject(error, NO_LONGER_HERE);
    });
  }

  async #serialized<Result>(groupId: string, work: (context: Context) => Promise<Result>): Promise<Result | Rejection> {
    const queue = this.#queues.get(groupId) ?? { turns: new Semaphore(1), users: 0 };
    this.#queues.set(groupId, queue);
    queue.users++;
    try {
      return await queue.turns.run(async () => {
        const found = this.runtime.find(groupId);
        return found.ok ? await work(found.context) : reject(found.error, NOT_HERE);
      });
    } finally {
      if (--queue.users === 0) this.#queues.delete(groupId);
    }
  }

  async #write(
    context: Context,
    groupId: string,
    update: (state: StatePartitions) => StatePartitions,
    charged: Charged | null = null,
  ): Promise<StateWritten> {
    if (!context.leading) return reject("NOT_COORDINATOR", NO_LONGER_HERE);
    return await new Promise((resolve) => context.shard.share.writeState(groupId, update, resolve, charged));
  }
}

function wanted(context: Context) {
  return { isWanted: () => context.leading };
}

function isFenced(result: Persisted): boolean {
  return !result.ok && result.error === "FENCED_STATE_EPOCH";
}

function firstFailure(results: readonly Persisted[]): Rejection | null {
  return results.find((one) => !one.ok) ?? null;
}

function byTopic(offsets: readonly StartOffset[]): readonly NamedPartitions[] {
  return [...groupBy(offsets, ({ topicId }) => topicId)].map(([topicId, some]) => ({
    topicId,
    topicName: some[0]?.topicName ?? "",
    partitions: some.map(({ partition }) => partition),
  }));
}
