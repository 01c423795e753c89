/**
 * Executes one share fetch:
 *
 * 1. Queue at each partition of the session, until it is this fetch's turn and records are available.
 * 2. Read and acquire records, and leave the queues.
 * 3. Wait until the incremented delivery counts are committed.
 * 4. Start the locks and respond. If the write failed or the member is gone, undo the acquisition instead.
 */
import { bytesTotal } from "../../platform/base/bytes.js";
import { offset } from "../../platform/base/branded-id-types.js";
import { LogError } from "../log/partition-log.js";
import type { DeferredRead } from "../log/read/deferred-read.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { ReadMemory } from "../replication/request-types.js";
import { DiskFault } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import { acquire, heldBy, readEnd, type Demand } from "./in-flight/acquire.js";
import { countOf, type Holder, type Range } from "./in-flight/ranges.js";
import { readBatches, recordsOf, type Batches, type ReadWanted } from "./log-reader.js";
import { rejection, type Rejection } from "./request-error-type.js";
import type { SessionPartition } from "./sessions.js";
import { SharePartition } from "./share-partition.js";

export interface FetchOptions extends Demand {
  readonly member: Omit<Holder, "sinceMs">;
  /** Whether the member asks for the defaults of a queue. */
  readonly isQueue: boolean;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly memory?: ReadMemory | undefined;
  /** Would these bytes exceed the client's quota? Then they are not acquired, and the fetch ends. */
  readonly withholds: (bytes: number) => boolean;
  /** Whether the member is gone, so that nobody could acknowledge the records in the response. */
  readonly isGone: () => boolean;
  /** Receives a function that ends the wait early. */
  readonly onCancel: (cancel: () => void) => void;
}

export interface Fetched {
  readonly of: SessionPartition;
  readonly rejection: Rejection | null;
  readonly acquired: readonly Range[];
  readonly records: readonly Uint8Array[];
}

export interface FetchOutcome {
  /** One for each partition, in order. */
  readonly partitions: readonly Fetched[];
  /** Releases the memory of the records. */
  release(): void;
}

export interface FetchParts {
  readonly replicas: Pick<ReplicaManager, "fetch">;
  readonly open: (of: SessionPartition) => SharePartition | Rejection;
}

interface Entry {
  readonly of: SessionPartition;
  partition: SharePartition | null;
  rejection: Rejection | null;
  holder: Holder | null;
  acquired: readonly Range[];
  records: readonly Uint8Array[];
}

const NONE: readonly never[] = [];

export class ShareFetch {
  readonly #entries: readonly Entry[];
  readonly #releases: (() => void)[] = [];
  #records = 0;
  #bytes = 0;
  /** The wait has ended, so the next attempt to acquire records is the last. */
  #isDue: boolean;
  #isWithheld = false;
  #isWoken = false;
  #resume: (() => void) | null = null;

  constructor(
    readonly world: World,
    readonly parts: FetchParts,
    partitions: readonly SessionPartition[],
    readonly options: FetchOptions,
  ) {
    this.#entries = partitions.map((of) => ({
      of,
      partition: null,
      rejection: null,
      holder: null,
      acquired: NONE,
      records: NONE,
    }));
    this.#isDue = options.maxWaitMs <= 0;
  }

  async run(): Promise<FetchOutcome> {
    const timer = this.#isDue ? null : this.world.clock.after(this.options.maxWaitMs, this.#cancel);
    this.options.onCancel(this.#cancel);
    await this.#acquireAny();
    timer?.cancel();
    for (const { partition } of this.#entries) partition?.dequeue(this.#wake);
    await this.#store();
    return { partitions: this.#entries, release: () => this.#releases.forEach((release) => release()) };
  }

  readonly #wake = (): void => {
    this.#isWoken = true;
    this.#resume?.();
  };

  readonly #cancel = (): void => {
    this.#isDue = true;
    this.#wake();
  };

  async #acquireAny(): Promise<void> {
    while (!this.options.isGone()) {
      this.#isWoken = false;
      for (const entry of this.#entries) this.#open(entry);
      const isLast = this.#isDue || this.#hasErrorsToReport();
      const isEnough = isLast || this.#hasMinBytes();
      if (!isEnough) for (const { partition } of this.#entries) partition?.passTurn(this.#wake);
      const hasRead = isEnough && (await this.#acquireAll());
      if (isLast || this.#records > 0 || this.#isWithheld) return;
      if (hasRead)
        await this.world.clock.yield(); // The read found only gaps or aborted records, and millions more may follow.
      else await new Promise<void>((resolve) => (this.#isWoken ? resolve() : (this.#resume = resolve)));
    }
  }

  /** Opens the share partition and joins its fetch queue. Reopens it if its state became stale. */
  #open(entry: Entry): void {
    const closed = entry.partition?.closed;
    if (entry.rejection !== null || closed === null) return;
    const found = closed === undefined || closed.isStale === true ? this.parts.open(entry.of) : closed;
    entry.partition = found instanceof SharePartition ? found : null;
    if (found instanceof SharePartition) found.enqueue(this.#wake);
    else entry.rejection = found;
  }

  /**
   * An error that was already reported does not end the wait for the other partitions, because the member would
   * immediately fetch again.
   */
  #hasErrorsToReport(): boolean {
    const entries = this.#entries;
    const isNews = ({ rejection, of }: Entry) => rejection !== null && rejection.error !== of.reported;
    return entries.some(isNews) || entries.every(({ rejection }) => rejection !== null);
  }

  /** Whether `minBytes` are available, or so many records that waiting could not add any to the response. */
  #hasMinBytes(): boolean {
    const { minBytes, maxRecords } = this.options;
    if (minBytes <= 1) return true;
    let [bytes, offsets] = [0, 0];
    for (const { partition } of this.#entries) {
      const from = partition?.offerTo(this.#wake) ?? null;
      if (partition === null || from === null) continue;
      offsets += partition.readableEnd - from;
      bytes += bytesFrom(partition, from, minBytes);
    }
    return bytes >= minBytes || offsets >= maxRecords;
  }

  /** @returns whether anything was read */
  async #acquireAll(): Promise<boolean> {
    const maxBytes = Math.min(this.options.maxBytes, this.options.memory?.maxBytes ?? Infinity);
    let hasRead = false;
    for (const entry of this.#entries) {
      if (this.#records >= this.options.maxRecords || this.#bytes >= maxBytes) break;
      const { partition } = entry;
      const from = partition?.offerTo(this.#wake) ?? null;
      if (partition === null || from === null) continue;
      if (await this.#read(entry, partition, { from, maxBytes: maxBytes - this.#bytes })) hasRead = true;
      if (this.#isWithheld) break;
    }
    return hasRead;
  }

  /** @returns false if the fetch must wait for a download, whose end wakes it */
  async #read(
    entry: Entry,
    partition: SharePartition,
    { from, maxBytes }: Pick<ReadWanted, "from" | "maxBytes">,
  ): Promise<boolean> {
    const { maxRecords, batchSize, isStrict } = this.options;
    const rules = partition.parts.rules();
    const demand = { maxRecords: maxRecords - this.#records, batchSize, isStrict };
    const read = await readBatches(this.parts.replicas, {
      ref: entry.of,
      leaderEpoch: partition.leaderEpoch,
      isolation: rules.isolationLevel === "read_committed" ? "read-committed" : "read-uncommitted",
      from,
      upTo: partition.state === null ? from : readEnd(partition.state, demand, rules),
      maxBytes,
    });
    const isBucketDown = read === "KAFKA_STORAGE_ERROR" && from < partition.replica.log.start;
    if (read === "OFFSET_MOVED_TO_TIERED_STORAGE" || (isBucketDown && !this.#isDue)) return false;
    if (typeof read !== "string") {
      const bytes = bytesTotal(read.parts);
      const isLeftInLog = bytes >= (this.options.memory?.storedFromBytes(this.#bytes + bytes) ?? Infinity);
      const stored = isLeftInLog ? (read.stored ?? null) : null;
      if (this.#acquire(entry, partition, { read, stored }, demand) && stored === null)
        this.#releases.push(read.release);
      else read.release();
    } else if (read === "OFFSET_OUT_OF_RANGE" || read === "FENCED_LEADER_EPOCH") partition.onReplicaMoved();
    else this.#fail(entry, rejection(read));
    return true;
  }

  /** @returns whether records of `read` go into the response */
  #acquire(
    entry: Entry,
    partition: SharePartition,
    { read, stored }: { readonly read: Batches; readonly stored: DeferredRead | null },
    demand: Demand,
  ): boolean {
    if (partition.state === null) return false;
    const holder = { ...this.options.member, sinceMs: partition.nowMs };
    const state = acquire(partition.state, read, holder, demand, partition.parts.rules());
    const acquired = heldBy(state, holder);
    const records = recordsOf(read, acquired, stored);
    const bytes = records.reduce((sum, { length }) => sum + length, 0);
    // Only the first batch may exceed `maxBytes` (KIP-74).
    if (this.#bytes > 0 && this.#bytes + bytes > this.options.maxBytes) return false;
    this.#isWithheld = this.options.withholds(bytes);
    if (this.#isWithheld) return false;
    partition.change(state);
    if (acquired.length === 0) return false;
    this.#records += countOf(acquired, () => true);
    this.#bytes += bytes;
    Object.assign(entry, { holder, acquired, records });
    return true;
  }

  #fail(entry: Entry, why: Rejection): void {
    entry.partition?.dequeue(this.#wake);
    entry.partition = null;
    entry.rejection = why;
  }

  /**
   * Waits until the acquisitions are committed. If the share coordinator does not respond, the response is empty,
   * because Kafka clients have no error code for this case.
   */
  async #store(): Promise<void> {
    const taken = this.#entries.filter(({ holder }) => holder !== null);
    const failures = await Promise.all(taken.map(async ({ partition }) => (await partition?.committed()) ?? null));
    const isGone = this.options.isGone();
    for (const [i, entry] of taken.entries()) {
      const { partition, holder } = entry;
      if (partition === null || holder === null) continue;
      const isDelivered = failures[i] === null && partition.closed === null && !isGone;
      partition.settle(holder, { isDelivered });
      if (!isDelivered) Object.assign(entry, { acquired: NONE, records: NONE });
      if (partition.closed !== null && partition.closed.isStale !== true) entry.rejection = partition.closed;
    }
  }
}

/**
 * Returns the bytes available at `from`, up to `maxBytes`. On error, returns `maxBytes` so that the read reports it.
 */
function bytesFrom({ replica, readableEnd }: SharePartition, from: number, maxBytes: number): number {
  try {
    const plan = replica.log.plan(offset(from), {
      maxBytes,
      upTo: readableEnd,
      wholeFirstBatch: true,
      defersCold: true,
    });
    return plan.full ? maxBytes : plan.bytes;
  } catch (error) {
    if (error instanceof LogError || error instanceof DiskFault) return maxBytes;
    throw error;
  }
}
