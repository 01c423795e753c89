/**
 * The door of `shards/`: coordinators whose state lives in the partitions of an internal topic. The leader of a partition coordinates what is in it.
 * A `CoordinatorShard` is the state machine of one partition. The runtime replays the partition into it when this broker becomes leader, appends the
 * records that it decides on, and drops it when the broker is leader no longer.
 *
 *   request ─▶ decide ─▶ queued ──end of tick──▶ one append ─▶ replayed ─▶ high watermark ─▶ reply
 *                          └─ refused: nothing was replayed, so nothing has to be undone
 *
 * A shard replays a record as soon as it is appended, in the same tick, so its state never has what the log does not.
 *
 * A reply leaves only when everything that it rests on is committed, and while this broker still leads the partition:
 *   - of a write, when the high watermark has passed its records;
 *   - of a read, once `confirm` allows it: what was read may not be committed yet, or another broker may lead by now.
 *
 * To add a coordinator: write a `CoordinatorShard` (shard.ts) that decides and replays, and make a runtime for its topic.
 */
import { Coalesced } from "../../platform/base/coalesced.js";
import type { Epoch } from "../../platform/base/ids.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import { LogError } from "../log/partition-log.js";
import { coordinatorPartition } from "../../protocol/wire/hashes.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { ShareName } from "../../platform/world/memory-shares.js";
import { Signal } from "../../platform/world/signal.js";
import { within } from "../../platform/world/within.js";
import type { World } from "../../platform/world/world.js";
import { CoordinatorContext, type ContextOptions } from "./context.js";
import { CoordinatorMemory, ShardMemory } from "./memory.js";
import type { CoordinatorShard } from "./shard.js";

/** What coordinators need of the replicas on their broker. */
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

/** This broker cannot answer now. Clients look for the coordinator, or wait for it, and retry. */
export type Unavailable = "NOT_COORDINATOR" | "COORDINATOR_NOT_AVAILABLE" | "COORDINATOR_LOAD_IN_PROGRESS";

export type Outcome<Value, Error extends ErrorName = ErrorName> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: Error };

/** For a broker without a lease: how long it asks whether it still leads. */
const CONFIRM_MS = 5_000;
/** Read buffers of loading shards. The shards take turns, so a long log does not hold up a short one. */
const LOAD_READS_MAX = 4;
/** How long a request waits for its shard to load, and for a topic that is not in this broker's metadata yet. */
const HOLD_MS = { loading: 3_000, unknownTopic: 500 };

export class CoordinatorRuntime<Shard extends CoordinatorShard> {
  readonly #contexts = new Map<number, CoordinatorContext<Shard>>();
  /** Readers share the question, but never one that was sent before they read. */
  readonly #lease: Coalesced<boolean>;
  /** For those who read in one turn. */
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
    this.#lease = new Coalesced(() => coordination.confirmLease(CONFIRM_MS));
    replicas.onLeadership(options.topic, (partition, leadership) => this.#onLeadership(partition, leadership));
    replicas.onTransactionEnd(
      options.topic,
      async (partition, end) => (await this.#contexts.get(partition)?.endTransaction(end)) ?? "NOT_LEADER_OR_FOLLOWER",
    );
  }

  /**
   * The shard that a group or transactional id belongs to, if it may be asked now. Loading begins when the metadata
   * names this broker, because FindCoordinator sends clients here from then on, even if the log is not open yet.
   */
  find(name: string): Found<Shard> {
    const topic = this.coordination.image.topic(this.options.topic);
    if (topic === null) return { ok: false, error: "NOT_COORDINATOR" };
    const partition = coordinatorPartition(name, topic.partitionCount);
    const context = this.#contexts.get(partition);
    if (context?.leading === true && context.loaded) return { ok: true, context };
    // Without a lease the metadata may be stale, and a client that is told to wait would never look for the new coordinator.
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
    // A load that is long or stuck must not block every connection that asks for it.
    return Math.min(fromMs, context?.createdMs ?? fromMs) + HOLD_MS.loading;
  }

  /** What `read` returns, once it may leave. */
  async read<Value>(name: string, read: (shard: Shard) => Value): Promise<Outcome<Value, Unavailable>> {
    const found = this.find(name);
    if (!found.ok) return found;
    const value = read(found.context.shard);
    const error = await this.confirm(found.context);
    return error === null ? { ok: true, value } : { ok: false, error };
  }

  /** The same for every partition that is led here. One that moves meanwhile is left out: its new coordinator answers for it. */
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

  /** Null once all that the shard has applied is committed, and this broker is known to lead it still. */
  async confirm(context: CoordinatorContext<Shard>): Promise<Unavailable | null> {
    const { clock } = this.world;
    const settled = await within(clock, this.options.commitTimeoutMs, context.allCommitted(), "late" as const);
    if (settled === "late") return "COORDINATOR_NOT_AVAILABLE";
    return settled ? await this.confirmLeadership(context) : "NOT_COORDINATOR";
  }

  /** The same for a reply whose records are known to be committed. Where the controller has not heard this broker within its lease, another may lead by now. */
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

  /** Every partition that is led here, loaded or still loading, in order. */
  contexts(): readonly CoordinatorContext<Shard>[] {
    return [...this.#contexts.values()].filter((context) => context.leading).sort((a, b) => a.partition - b.partition);
  }

  close(): void {
    this.#closed = true;
    for (const context of this.#contexts.values()) context.close();
    this.#contexts.clear();
    this.#loads.notify();
  }

  /** A corrupt partition is not served; all others are. */
  #onLoadFailed(context: CoordinatorContext<Shard>, error: unknown): void {
    if (!(error instanceof LogError && error.code === "corrupt-batch")) throw error;
    const { partition } = context;
    context.markUnreadable();
    this.world.logger.error(
      { topic: this.options.topic, partition, detail: error.message },
      "coordinator partition could not be loaded and is unavailable",
    );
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
        (error: unknown) => this.#onLoadFailed(context, error),
      ),
      `loading ${topic}-${partition}`,
    );
  }
}
