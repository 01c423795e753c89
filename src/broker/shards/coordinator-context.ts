/** Runs one shard while this broker leads its partition: loads it from the log, and then appends its writes. */
import { assert } from "../../platform/base/assert.js";
import { offset, type Epoch, type Offset } from "../../platform/base/branded-id-types.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { TransactionEnd, VerificationGuard } from "../log/partition-log.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { asBuffer, baseOffsetAt, recordCountAt, splitBatches } from "../../protocol/records/batch.js";
import { buildBatch } from "../../protocol/records/build-batch.js";
import type { Outcome } from "../replication/request-types.js";
import type { LeaderLog, LeaderLogAppend } from "../replication/leader/led-partition-log.js";
import type { TransactionalProducer } from "../replication/transaction-verifier.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import { ShardMemory } from "./coordinator-memory-accounting.js";
import { replayBatch } from "./replay-coordinator-batch.js";
import type { CoordinatorShard, CoordinatorWrite, PrunedLog } from "./coordinator-shard.js";

interface Replayed {
  readonly records: number;
  readonly next: Offset;
}

interface PendingBatch {
  readonly base: number;
  readonly last: number;
  readonly committed: Promise<boolean>;
  readonly untilMs: number;
  readonly waiting: Pick<CoordinatorWrite, "late" | "committed">[];
  isLate: boolean;
}

/** Maximum uncommitted batches. Further writes are rejected, because replication is not making progress. */
const UNCOMMITTED_MAX = 1_000;
const RECORD_OVERHEAD_BYTES = 32;
/** Larger reads would not make loading faster. */
const LOAD_MAX_BYTES = 1024 * 1024;

export interface ContextOptions {
  /** Bytes per read while loading. */
  readonly loadBytes: number;
  /** Writes of one tick share batches of at most this size; a larger single write is rejected. */
  readonly batchMaxBytes: number;
  /** The size limit for a single-record write, which cannot be split. Defaults to `batchMaxBytes`. */
  readonly recordMaxBytes?: number;
  /** How long a reply waits for the high watermark. */
  readonly commitTimeoutMs: number;
}

export class CoordinatorContext<Shard extends CoordinatorShard> implements PrunedLog {
  readonly partition: number;
  readonly shard: Shard;
  readonly options: ContextOptions;
  readonly createdMs: number;
  readonly #log: LeaderLog;
  readonly #topic: string;
  readonly #memory: ShardMemory;
  /** Returns the read permit early, so that a read from a failed disk does not block the other shards. */
  #abandonRead: (() => void) | null = null;
  #replayed = false;
  #loaded = false;
  #unreadable = false;
  #closed = false;
  #queue: CoordinatorWrite[] = [];
  #queuedBytes = 0;
  #flushPlanned = false;
  readonly #pending: PendingBatch[] = []; // in log order, which is also deadline order
  #timer: Timer | null = null;

  constructor(
    readonly world: World,
    from: {
      readonly topic: string;
      readonly partition: number;
      readonly log: LeaderLog;
      readonly shard: Shard;
      readonly memory?: ShardMemory;
      readonly options: ContextOptions;
    },
  ) {
    this.partition = from.partition;
    this.createdMs = world.clock.nowMs();
    this.shard = from.shard;
    this.#topic = from.topic;
    this.#log = from.log;
    this.#memory = from.memory ?? new ShardMemory();
    this.options = from.options;
  }

  get epoch(): Epoch {
    return this.#log.epoch;
  }

  get end(): Offset {
    return this.#log.end;
  }

  get loaded(): boolean {
    return this.#loaded;
  }

  /** Checked before every reply: once its leadership has ended, this shard must not respond. */
  get leading(): boolean {
    return !this.#closed && this.#log.leading;
  }

  /** Whether the state stays valid in a new leader epoch. An unreadable log is loaded again: it may be repaired. */
  continuesIn(epoch: Epoch): boolean {
    return this.leading && this.epoch === epoch && !this.#unreadable;
  }

  /**
   * Replays the whole log in pieces, and waits until all of it is committed: only committed state is served.
   * @param reads limits how many shards hold a read buffer at a time
   */
  async load(reads = new Semaphore(1)): Promise<void> {
    const fromMs = this.world.clock.nowMs();
    const end = this.#log.end;
    let records = 0;
    let at: Offset = this.#log.start;
    let committed = false;
    while (at < end) {
      const read = await reads.run(
        () =>
          new Promise<Replayed | null>((resolve, reject) => {
            this.#abandonRead = () => resolve(null);
            this.#replayFrom(at, end).then(resolve, reject);
          }),
      );
      if (read === null || !this.leading) return;
      records += read.records;
      if (read.next === at) {
        // A new leader may have buffered records that are not yet in its segment file. They become readable once they
        // are committed.
        assert(!committed, "a read of the log moves on");
        committed = await this.#committedUpTo(end);
        if (!committed) return;
      }
      at = read.next;
      await this.world.clock.yield();
      if (!this.leading) return;
    }
    if (!(await this.#committedUpTo(end))) return;
    this.#replayed = true;
    const slice = this.world.slices.task("coordinator loading");
    for (const steps of this.shard.prepare?.(this) ?? []) {
      if (slice.isOver(steps)) await slice.next();
      if (!this.leading) return;
    }
    this.#loaded = this.#memory.isLoaded = true;
    this.shard.onLoaded(this);
    this.world.logger.info(
      {
        topic: this.#topic,
        partition: this.partition,
        epoch: this.#log.epoch,
        records,
        tookMs: Math.round(this.world.clock.nowMs() - fromMs),
      },
      "coordinator loaded",
    );
  }

  /**
   * The partition is corrupt and is not served. Transactions that wrote to it can still end here, so that they are not
   * blocked elsewhere.
   */
  markUnreadable(): void {
    this.#unreadable = true;
  }

  /** @returns false when this broker no longer leads the partition */
  async #committedUpTo(end: Offset): Promise<boolean> {
    while (!(await this.#log.committed(end))) if (!this.leading) return false;
    return this.leading;
  }

  /** Reads once, and replays the batches in slices. @returns null when this broker no longer leads the partition */
  async #replayFrom(from: Offset, end: Offset): Promise<Replayed | null> {
    if (!this.leading) return null;
    const read = await this.#log.read(from, Math.min(this.options.loadBytes, LOAD_MAX_BYTES));
    try {
      const [only, ...more] = read.parts;
      const bytes = only !== undefined && more.length === 0 ? asBuffer(only) : Buffer.concat(read.parts);
      const slice = this.world.slices.task("coordinator loading");
      let records = 0;
      for (const span of splitBatches(bytes).spans) {
        if (baseOffsetAt(bytes, span.position) >= end) break;
        if (slice.isOver(recordCountAt(bytes, span.position))) await slice.next();
        if (!this.leading) return null;
        records += replayBatch(this.shard, bytes, span);
      }
      return { records, next: read.next };
    } finally {
      read.release();
    }
  }

  /**
   * Verifies with the transaction coordinator that this producer may write here. The caller passes the returned guard
   * to `write`. `add` adds the partition to the transaction first.
   */
  async verify(
    producer: TransactionalProducer,
    options: { readonly add: boolean },
  ): Promise<Outcome<VerificationGuard | null>> {
    return await this.#log.verify(producer, options);
  }

  /** Queues records for this tick's append. They are atomic: all are in the log, or none. */
  write(write: CoordinatorWrite): void {
    assert(this.#replayed, "nothing is written before the state is known");
    const bytes = write.records.reduce(
      (sum, record) => sum + record.key.length + (record.value?.length ?? 0) + RECORD_OVERHEAD_BYTES,
      0,
    );
    // A batch belongs to one transaction or to none.
    const alone = write.transaction != null || this.#queue[0]?.transaction != null;
    if (this.#queue.length > 0 && (alone || this.#queuedBytes + bytes > this.options.batchMaxBytes)) this.flush();
    this.#queue.push(write);
    this.#queuedBytes += bytes;
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.world.clock.soon(() => {
      this.#flushPlanned = false;
      this.flush();
    });
  }

  /** Appends the queued writes immediately, for a decision that depends on them. */
  flush(): void {
    // The callbacks below may queue more writes. Those are appended at the end of the tick.
    const queue = this.#queue;
    const bytes = this.#queuedBytes;
    if (queue.length === 0 || this.#closed) return;
    this.#queue = [];
    this.#queuedBytes = 0;
    const error = this.#append(queue, bytes);
    if (error !== null) for (const write of queue) write.rejected(error);
  }

  #append(queue: readonly CoordinatorWrite[], bytes: number): ErrorName | null {
    if (!this.leading) return "NOT_LEADER_OR_FOLLOWER";
    if (bytes > this.#maxBytes(queue)) return "MESSAGE_TOO_LARGE";
    if (this.#pending.length >= UNCOMMITTED_MAX) return "NOT_ENOUGH_REPLICAS";
    const timestamp = this.world.clock.wallMs();
    const transaction = queue[0]?.transaction ?? null;
    const batch = buildBatch(
      queue.flatMap((write) => write.records.map(({ key, value }) => ({ key, value, timestamp }))),
      transaction === null
        ? {}
        : {
            producer: { id: transaction.producerId, epoch: transaction.producerEpoch, sequence: -1 },
            transactional: true,
          },
    );
    const appended = this.#log.append(batch, transaction?.guard ?? null);
    if (!appended.ok) return appended.error;
    this.#awaitCommit(appended, queue);
    let base: number = appended.base;
    for (const write of queue) {
      write.appended(base);
      base += write.records.length;
    }
    assert(base === appended.last + 1, "each record has its offset");
    return null;
  }

  #maxBytes([first, ...more]: readonly CoordinatorWrite[]): number {
    const { batchMaxBytes, recordMaxBytes = batchMaxBytes } = this.options;
    return more.length === 0 && first?.records.length === 1 ? recordMaxBytes : batchMaxBytes;
  }

  /**
   * Writes the marker that ends a producer's transaction in this partition, behind everything that was queued before
   * it.
   * @returns NONE once the marker is committed
   */
  async endTransaction(end: TransactionEnd): Promise<ErrorName> {
    if (!this.leading) return "NOT_LEADER_OR_FOLLOWER";
    if (!this.#loaded && !this.#unreadable) return "COORDINATOR_LOAD_IN_PROGRESS";
    this.flush();
    if (this.#pending.length >= UNCOMMITTED_MAX) return "NOT_ENOUGH_REPLICAS";
    const appended = this.#log.appendEnd(end);
    if (!appended.ok) return appended.error;
    this.#awaitCommit(appended, []);
    this.shard.replayMarker(end.producerId, end.commit ? "commit" : "abort");
    return (await appended.committed) ? "NONE" : "NOT_LEADER_OR_FOLLOWER";
  }

  whenCommitted(end: number, on: Pick<CoordinatorWrite, "late" | "committed">): void {
    const batch = this.#pending.find(({ base, last }) => base < end && end <= last + 1);
    if (batch === undefined) on.committed();
    else if (batch.isLate) on.late();
    else batch.waiting.push(on);
  }

  /** Notifies the batch's writers and dependent readers once it is committed. */
  #awaitCommit(appended: LeaderLogAppend & { readonly ok: true }, writes: readonly CoordinatorWrite[]): void {
    const batch: PendingBatch = {
      ...appended,
      untilMs: this.world.clock.nowMs() + this.options.commitTimeoutMs,
      waiting: writes.map((write) => ({ ...write, records: [] })), // the log has the records now
      isLate: false,
    };
    this.#pending.push(batch);
    this.#arm();
    this.world.own(this.#onCommitted(batch), `commit in ${this.#topic}-${this.partition}`);
  }

  async #onCommitted(batch: PendingBatch): Promise<void> {
    // The log's own wait can time out, so keep waiting.
    const isCommitted = (await batch.committed) || (await this.#committedUpTo(offset(batch.last + 1)));
    if (!isCommitted || !this.leading) return; // onClosed replies to the writers
    this.#pending.splice(0, this.#pending.indexOf(batch) + 1); // earlier batches are committed too
    for (const one of batch.waiting) one.committed();
  }

  #arm(): void {
    if (this.#timer !== null || this.#closed) return;
    const next = this.#pending.find(({ isLate }) => !isLate);
    if (next === undefined) return;
    this.#timer = this.world.clock.after(Math.max(0, next.untilMs - this.world.clock.nowMs()), () => {
      this.#timer = null;
      const nowMs = this.world.clock.nowMs();
      for (const batch of this.#pending) {
        if (batch.untilMs > nowMs) break;
        if (batch.isLate) continue;
        batch.isLate = true;
        for (const one of batch.waiting) one.late();
      }
      this.#arm();
    });
  }

  /** Resolves true once everything applied so far is committed; false if this broker stops leading first. */
  async allCommitted(): Promise<boolean> {
    this.flush();
    const newest = this.#pending.at(-1);
    if (newest === undefined || this.#log.highWatermark > newest.last) return this.leading;
    return (await newest.committed) && this.leading;
  }

  async raiseStart(to: Offset): Promise<void> {
    if (this.leading) await this.#log.raiseStart(to);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue = [];
    this.#timer?.cancel();
    this.#abandonRead?.();
    this.shard.onClosed();
    this.#memory.close();
  }
}
