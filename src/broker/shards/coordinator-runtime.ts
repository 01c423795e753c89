/**
 * The entry point of `shards/`: the runtime for coordinators whose state is stored in an internal topic. Each
 * partition's leader is the coordinator for its contents. A `CoordinatorShard` is the state machine of one partition.
 * The runtime replays the partition into the shard when this broker becomes the leader, appends the shard's records,
 * and discards the shard when leadership ends.
 *
 *   request ─▶ decide ─▶ queued ──end of tick──▶ one append ─▶ replayed ─▶ high watermark ─▶ reply
 *                          └─ rejected: nothing was replayed, so nothing has to be undone
 *
 * A shard replays a record right after the append, in the same tick, so its state is never ahead of the log.
 *
 * A reply is sent only when all records that it depends on are committed, and this broker is still the leader:
 *   - A write waits until the high watermark has passed its records.
 *   - A read waits for `confirm`, because the state may be uncommitted or leadership may have moved.
 *
 * To add a coordinator, implement a `CoordinatorShard` (coordinator-shard.ts) and create a runtime
 * for its topic.
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { Epoch } from "../../platform/base/branded-id-types.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { LogError } from "../log/partition-log.js";
import { coordinatorPartition } from "../../protocol/wire/partitioning-hashes.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { ShareName } from "../../platform/world/memory-budget-split.js";
import { Signal } from "../../platform/world/signal.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import { CoordinatorContext, type ContextOptions } from "./coordinator-context.js";
import { CoordinatorMemory, ShardMemory } from "./coordinator-memory-accounting.js";
import type { CoordinatorShard } from "./coordinator-shard.js";
import type { LeaderLog } from "../replication/leader/led-partition-log.js";

/** The shortest time between two attempts to load a corrupt partition. */
const RELOAD_MS = 100;

/** The parts of the replica manager that coordinators use. */
export type CoordinatorReplicas = Pick<ReplicaManager, "onLeadership" | "leaderLog" | "onTransactionEnd"> & {
  readonly parts: Pick<ReplicaManager["parts"], "nodeId">;
};

export interface RuntimeOptions<Shard extends CoordinatorShard> extends ContextOptions {
  readonly topic: string;
  /** Called each time that this broker becomes the leader of a partition. */
  readonly shard: (memory: ShardMemory) => Shard;
  /** The share of the memory budget that limits the state. */
  readonly share?: ShareName;
  /**
   * The shard is kept while this broker leads consecutive leader epochs, as it does when followers are reassigned.
   * Transaction coordinators reload, as in Kafka, because their pending markers carry the epoch.
   */
  readonly spansEpochs?: boolean;
}

export type Found<Shard extends CoordinatorShard> =
  | { readonly ok: true; readonly context: CoordinatorContext<Shard> }
  | { readonly ok: false; readonly error: "NOT_COORDINATOR" | "COORDINATOR_LOAD_IN_PROGRESS" };

/** Errors after which clients retry, rediscovering the coordinator if necessary. */
export type Unavailable = "NOT_COORDINATOR" | "COORDINATOR_NOT_AVAILABLE" | "COORDINATOR_LOAD_IN_PROGRESS";

export type Outcome<Value, Error extends ErrorName = ErrorName> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: Error };

/** The timeout for confirming leadership with the controller when this broker has no lease. */
const CONFIRM_MS = 5_000;
/** Maximum concurrent reads by loading shards. Shards take turns, so a long log does not block a short one. */
const LOAD_READS_MAX = 4;
/** How long a request waits for its shard to load, and for a topic that is not in this broker's metadata yet. */
const HOLD_MS = { loading: 3_000, unknownTopic: 500 };

export class CoordinatorRuntime<Shard extends CoordinatorShard> {
  readonly #contexts = new Map<number, CoordinatorContext<Shard>>();
  /** Readers share a lease confirmation, but only if it was sent after their read. */
  readonly #lease: CoalescedTask<boolean>;
  /** The confirmation shared by the reads of the current tick. */
  #asking: Promise<boolean> | null = null;
  readonly #loads: Signal;
  readonly #reads = new Semaphore(LOAD_READS_MAX);
  readonly #memory: CoordinatorMemory | null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly replicas: CoordinatorReplicas,
    readonly coordination: Pick<Coordination, "image" | "undisputed" | "confirmLease">,
    readonly options: RuntimeOptions<Shard>,
  ) {
    this.#loads = new Signal(world);
    const share = options.share && world.memoryBudget.shares[options.share];
    const topic = () => coordination.image.topic(options.topic);
    this.#memory = share === undefined ? null : new CoordinatorMemory(share, world.clock, topic);
    this.#lease = new CoalescedTask(() => coordination.confirmLease(CONFIRM_MS));
    replicas.onLeadership(options.topic, (partition, leadership) => this.#onLeadership(partition, leadership));
    replicas.onTransactionEnd(
      options.topic,
      async (partition, end) => (await this.#contexts.get(partition)?.endTransaction(end)) ?? "NOT_LEADER_OR_FOLLOWER",
    );
  }

  /**
   * The shard that a group or transactional id belongs to, if it can serve requests now. Loading begins when the
   * metadata names this broker, because FindCoordinator sends clients here from then on, even if the log is not open
   * yet.
   */
  find(name: string): Found<Shard> {
    const topic = this.coordination.image.topic(this.options.topic);
    if (topic === null) return { ok: false, error: "NOT_COORDINATOR" };
    const partition = coordinatorPartition(name, topic.partitionCount);
    const context = this.#contexts.get(partition);
    if (context?.leading === true && context.loaded) return { ok: true, context };
    // Without a lease the metadata may be stale, and a client that is told to wait would never look for the new
    // coordinator.
    const isLoading =
      context?.leading ??
      (topic.partition(partition)?.leader === this.replicas.parts.nodeId &&
        this.coordination.undisputed &&
        !this.#closed);
    return { ok: false, error: isLoading ? "COORDINATOR_LOAD_IN_PROGRESS" : "NOT_COORDINATOR" };
  }

  /**
   * Waits briefly for the shards of these names that the metadata assigns to broker `self`.
   * @returns null if there is nothing to wait for
   */
  whenLoaded(names: readonly string[], self: number): Promise<void> | null {
    const { clock } = this.world;
    const fromMs = clock.nowMs();
    const leftMs = () =>
      names.reduce((ms, name) => Math.max(ms, this.#holdUntilMs(name, self, fromMs)), -Infinity) - clock.nowMs();
    const wait = async () => {
      for (let ms = leftMs(); ms >= 1; ms = leftMs()) await this.#loads.wait(ms);
    };
    return leftMs() >= 1 ? wait() : null;
  }

  #holdUntilMs(name: string, self: number, fromMs: number): number {
    if (this.#closed) return -Infinity;
    const topic = this.coordination.image.topic(this.options.topic);
    if (topic === null) return fromMs + HOLD_MS.unknownTopic;
    const partition = coordinatorPartition(name, topic.partitionCount);
    const context = this.#contexts.get(partition);
    if (context?.loaded === true || topic.partition(partition)?.leader !== self) return -Infinity;
    // A slow or stuck load must not block every connection that needs the shard.
    return Math.min(fromMs, context?.createdMs ?? fromMs) + HOLD_MS.loading;
  }

  /** Runs `read`, and returns its result once the state is committed and leadership is confirmed. */
  async read<Value>(name: string, read: (shard: Shard) => Value): Promise<Outcome<Value, Unavailable>> {
    const found = this.find(name);
    if (!found.ok) return found;
    const value = read(found.context.shard);
    const error = await this.confirm(found.context);
    return error === null ? { ok: true, value } : { ok: false, error };
  }

  /**
   * Like `read`, for every partition that this broker leads. Partitions that move in the meantime are omitted, because
   * their new coordinator reports them.
   */
  async readAll<Value>(
    read: (shard: Shard) => Value | Promise<Value>,
  ): Promise<Outcome<readonly Value[], Unavailable>> {
    const contexts = this.contexts();
    if (contexts.some(({ loaded }) => !loaded) || this.#isAwaitingLeadership())
      return { ok: false, error: "COORDINATOR_LOAD_IN_PROGRESS" };
    const values: Value[] = [];
    for (const { shard } of contexts) values.push(await read(shard));
    const errors = await Promise.all(contexts.map((context) => this.confirm(context)));
    if (errors.includes("COORDINATOR_NOT_AVAILABLE")) return { ok: false, error: "COORDINATOR_NOT_AVAILABLE" };
    return { ok: true, value: values.filter((_, i) => errors[i] === null) };
  }

  /** Whether the metadata names this broker as the leader of a partition whose log it has not opened yet. */
  #isAwaitingLeadership(): boolean {
    const topic = this.coordination.image.topic(this.options.topic);
    for (let i = 0; i < (topic?.partitionCount ?? 0); i++)
      if (topic?.partition(i)?.leader === this.replicas.parts.nodeId && this.#contexts.get(i)?.leading !== true)
        return true;
    return false;
  }

  /** Resolves to null once all applied records are committed and this broker's leadership is confirmed. */
  async confirm(context: CoordinatorContext<Shard>): Promise<Unavailable | null> {
    const { clock } = this.world;
    const settled = await within(clock, this.options.commitTimeoutMs, context.allCommitted(), "late" as const);
    if (settled === "late") return "COORDINATOR_NOT_AVAILABLE";
    return settled ? await this.confirmLeadership(context) : "NOT_COORDINATOR";
  }

  /**
   * Like `confirm`, when the records are known to be committed. If this broker's lease has expired, another broker may
   * be the leader, so the controller is asked.
   */
  async confirmLeadership(context: CoordinatorContext<Shard>): Promise<Unavailable | null> {
    if (!this.coordination.undisputed && !(await this.#askController())) return "COORDINATOR_NOT_AVAILABLE";
    return context.leading ? null : "NOT_COORDINATOR";
  }

  async #askController(): Promise<boolean> {
    this.#asking ??= Promise.resolve().then(() => {
      this.#asking = null;
      return this.#lease.run();
    });
    return await this.#asking;
  }

  /** The shards that this broker leads, whether loaded or loading, in partition order. */
  contexts(): readonly CoordinatorContext<Shard>[] {
    return [...this.#contexts.values()].filter((context) => context.leading).sort((a, b) => a.partition - b.partition);
  }

  close(): void {
    this.#closed = true;
    for (const context of this.#contexts.values()) context.close();
    this.#contexts.clear();
    this.#loads.notify();
  }

  /** A corrupt partition is not served until it has been repaired; all others are. */
  async #onLoadFailed(context: CoordinatorContext<Shard>, log: LeaderLog, error: unknown): Promise<void> {
    if (!(error instanceof LogError && error.code === "corrupt-batch")) throw error;
    const { partition } = context;
    context.markUnreadable();
    this.world.logger.error(
      { topic: this.options.topic, partition, detail: error.message },
      "coordinator partition could not be loaded and is unavailable",
    );
    do await this.world.clock.sleep(RELOAD_MS);
    while (context.leading && !(await log.untilRepaired()));
    if (this.#contexts.get(partition) !== context || !context.leading) return;
    const { epoch } = log;
    this.#onLeadership(partition, null);
    this.#onLeadership(partition, { epoch });
  }

  #onLeadership(partition: number, leadership: { readonly epoch: Epoch } | null): void {
    if (this.#closed) return;
    const { topic, spansEpochs = false } = this.options;
    const present = this.#contexts.get(partition);
    if (leadership !== null && present?.continuesIn(leadership.epoch) === true) return;
    present?.close();
    this.#contexts.delete(partition);
    this.#loads.notify();
    if (leadership === null) return;
    const log = this.replicas.leaderLog(topic, partition, leadership.epoch, { spansEpochs });
    if (log === null) return; // a newer leader epoch has begun already
    const memory = new ShardMemory(this.#memory);
    const context = new CoordinatorContext(this.world, {
      topic,
      partition,
      log,
      shard: this.options.shard(memory),
      memory,
      options: this.options,
    });
    this.#contexts.set(partition, context);
    this.world.own(
      context.load(this.#reads).then(
        () => this.#loads.notify(),
        (error: unknown) => this.#onLoadFailed(context, log, error),
      ),
      `loading ${topic}-${partition}`,
    );
  }
}
