/**
 * A partition's idempotent producers: the last five batches of each, so that a retry gets the same response (KIP-98).
 * Leaders, followers and recovery all `apply` batches. Only a leader checks them first (sequence-and-epoch-checks.ts).
 */
import { assert } from "../../../platform/base/assert.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import type { World } from "../../../platform/world/world.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { AppendError, LogSettings, ProducerState, TransactionEnd } from "../types.js";
import { OpenTransactions } from "./open-transactions.js";
import {
  PARTITION_ENTRIES_MAX,
  PARTITION_ENTRIES_MIN,
  producerMemory,
  type ProducerMemory,
} from "./producer-memory.js";
import {
  CACHED_BATCHES,
  getLong,
  producerKey,
  ProducerTable,
  ROW,
  type CachedBatch,
  type Producer,
} from "./producer-table.js";
import type { AbortedTransaction, Marker } from "./aborted-transaction-index-format.js";
import { VerificationGuards } from "./verification-guards.js";

export { CACHED_BATCHES, type CachedBatch, type Producer };

/**
 * How late a previous coordinator's marker may arrive, given TCP retransmissions. Producer state is kept at least this
 * long to fence such a marker, which would otherwise end the producer's next transaction.
 */
const MARKER_LATE_MS = 15 * 60_000;
/** A record's timestamp precedes its append by up to the producer's delivery timeout. */
const DELIVERY_MS = 120_000;
/** Above this fraction of a memory limit, producers known only from old, replayed batches expire early. */
const HISTORY_FILL = 0.4;
/** Rows checked for expiry whenever replay adds a producer. At most about a quarter of the table is then stale. */
const HISTORY_CHECKS = 4;
const SEQUENCE_MAX = 0x7fffffff;

export type SequenceCheck =
  | { readonly kind: "append" }
  | { readonly kind: "duplicate"; readonly base: number; readonly last: number; readonly timestampMs: number }
  | { readonly kind: "refused"; readonly error: AppendError; readonly message: string };

const APPEND: SequenceCheck = { kind: "append" };

export class ProducerStateManager {
  table = new ProducerTable();
  readonly guards = new VerificationGuards();
  readonly transactions = new OpenTransactions();
  /** Producers that have expired since this count was reset, and may still be in the newest snapshot. */
  expiredCount = 0;
  /** A producer that has written nothing from this offset on has expired, here or on a leader. */
  expiredBelow = 0;
  /**
   * Whether record timestamps alone may expire a replayed producer, which can remove a live one. That is allowed while
   * following a leader before 0.6.0, and in a recovery scan, whose result is then discarded.
   */
  guessing: "forbidden" | "allowed" | "happened" = "forbidden";
  #memory: ProducerMemory | null = null;
  /** The largest timestamp so far that was not in the future. */
  #logTimeMs = 0;
  #historyRow = 0;

  get size(): number {
    return this.table.size;
  }

  /** Counts this state in the broker's memory, until `release`. Nothing may change it before this resolves. */
  async track(world: World): Promise<void> {
    const memory = (this.#memory = this.guards.total = producerMemory(world));
    await world.slices.forEach("loading producers", this.table.rows.keys(), (key) => memory.count(key, 1));
  }

  /**
   * Frees the producer state of a closed log. Open transactions are kept, because they still limit remaining readers.
   */
  release(): void {
    const { rows } = this.table;
    const memory = this.#memory;
    this.table = new ProducerTable();
    this.guards.clear();
    if (memory === null || rows.size === 0) return;
    const { world } = memory;
    const name = "releasing producers";
    world.own(
      world.slices.forEach(name, rows.keys(), (key) => memory.count(key, -1)),
      name,
    );
  }

  *entries(): IterableIterator<[bigint, Producer]> {
    const { table } = this;
    for (const [key, row] of table.rows) yield [BigInt(key), table.read(row)];
  }

  /** @param max beyond this number, only the newest rows and all producers with an open transaction are described */
  *describe(max = Infinity): Iterable<ProducerState> {
    const { table } = this;
    const firstRow = Math.max(0, table.size - max);
    for (const id of firstRow === 0 ? [] : this.transactions.producerIds) {
      const row = table.rows.get(producerKey(id)) ?? Infinity;
      if (row < firstRow) yield describeRow(table, row);
    }
    for (let row = firstRow; row < table.size; row++) yield describeRow(table, row);
  }

  has(id: bigint): boolean {
    return this.table.rows.has(producerKey(id));
  }

  /** A copy of the producer's state. */
  get(id: bigint): Producer | undefined {
    return this.table.get(producerKey(id));
  }

  set(id: bigint, producer: Producer): void {
    const { size } = this;
    const key = producerKey(id);
    this.table.set(key, producer);
    if (this.size > size) this.#memory?.count(key, 1);
  }

  restore(id: bigint, producer: Producer): void {
    this.set(id, producer);
    this.#advanceLogTime(producer.lastTimestampMs, producer.usedMs);
    if (producer.openSince !== null) this.transactions.open(id, producer.openSince);
  }

  /** @param offset the leader's `expiredBelow`, or null if it has sent none */
  adoptExpiry(offset: number | null): void {
    this.guessing = offset === null ? "allowed" : "forbidden";
    this.expiredBelow = offset ?? this.expiredBelow;
  }

  /** Producers that have written nothing from `since` on may continue with any sequence. */
  forgetSequences(since: number): void {
    const { table } = this;
    for (let row = 0; row < table.size; row++)
      if (table.lastOffset(row) < since) table.page(row).setUint8(table.position(row) + ROW.batchCount, 0);
  }

  isInTransaction(producerId: bigint, producerEpoch: number): boolean {
    const known = this.get(producerId);
    return known !== undefined && known.openSince !== null && known.epoch === producerEpoch;
  }

  /** Whether this marker may be appended. */
  checkEnd(end: TransactionEnd): SequenceCheck {
    const known = this.get(end.producerId);
    if (known === undefined) return APPEND;
    const { producerId, producerEpoch, coordinatorEpoch } = end;
    if (coordinatorEpoch < known.coordinatorEpoch)
      return rejection(
        "TRANSACTION_COORDINATOR_FENCED",
        `transaction marker has coordinator epoch ${coordinatorEpoch}, but the current coordinator epoch is ${known.coordinatorEpoch}`,
      );
    // With an epoch bump per transaction, a marker carries the next epoch. A marker with the open transaction's own
    // epoch is a late marker of the previous transaction.
    const minEpoch = end.epochRises && known.openSince !== null ? known.epoch + 1 : known.epoch;
    if (producerEpoch >= minEpoch) return APPEND;
    return rejection(
      "INVALID_PRODUCER_EPOCH",
      `transaction marker has epoch ${producerEpoch}, but the current epoch of producer ${producerId} is ${known.epoch}`,
    );
  }

  /**
   * Updates the state for a batch that is already in the log, without validating it.
   * @param marker the transaction marker in a control batch, otherwise null
   * @param history set if the batch is replayed, so that the leader may have accepted it long ago
   * @returns the entry for the aborted transaction index if the marker aborts a transaction, otherwise null
   */
  apply(
    header: BatchHeader,
    marker: Marker | null,
    nowMs: number,
    history: Pick<LogSettings, "producerExpirationMs"> | null = null,
  ): AbortedTransaction | null {
    if (header.producerId < 0n || (header.control && marker === null)) return null;
    const row = this.table.rows.get(producerKey(header.producerId)) ?? this.#add(header.producerId, nowMs, history);
    const { producerEpoch: epoch, maxTimestamp: timestampMs, lastOffsetDelta: offsetDelta, lastOffset } = header;
    // After a truncation, new batches reuse offsets.
    if (history === null && header.baseOffset < this.expiredBelow) this.expiredBelow = header.baseOffset;
    this.#advanceLogTime(timestampMs, nowMs);
    // The log time ignores future timestamps, so it is arbitrarily old if this broker's clock is behind the producers'.
    const historyMs = history === null ? -1 : Math.max(this.#logTimeMs, Math.min(timestampMs, nowMs));
    this.table.touch(row, { epoch, lastTimestampMs: timestampMs, usedMs: nowMs, historyMs });
    if (marker !== null) return this.#endTransaction(row, header, marker);
    const lastSequence = header.baseSequence < 0 ? -1 : addSequence(header.baseSequence, offsetDelta);
    this.table.addBatch(row, { lastSequence, offsetDelta, lastOffset, timestampMs });
    if (header.transactional) this.#ensureTransaction(row, header);
    return null;
  }

  /** @returns the new producer's row, which is the last */
  #add(id: bigint, nowMs: number, history: Pick<LogSettings, "producerExpirationMs"> | null): number {
    if (history !== null) this.#expireHistory(nowMs, history.producerExpirationMs);
    this.set(id, newProducer());
    return this.size - 1;
  }

  #ensureTransaction(row: number, { producerId, baseOffset }: BatchHeader): void {
    const known = this.table.read(row);
    if (known.openSince !== null) return;
    this.set(producerId, { ...known, openSince: baseOffset });
    this.guards.end(producerId);
    this.transactions.open(producerId, baseOffset);
  }

  #endTransaction(row: number, header: BatchHeader, marker: Marker): AbortedTransaction | null {
    const known = this.table.read(row);
    this.set(header.producerId, { ...known, coordinatorEpoch: marker.coordinatorEpoch, openSince: null });
    this.guards.onMarker(header, marker.epochRises === true);
    const end = { marker: header.lastOffset, commit: marker.commit };
    return this.transactions.close(header.producerId, known.openSince, end);
  }

  /**
   * Removes producers that have been idle for `expirationMs` and have no open transaction. Transactional producers are
   * kept until no late marker can arrive.
   */
  expire(nowMs: number, expirationMs: number): void {
    for (let row = this.size - 1; row >= 0; row--) this.#expireRow(row, nowMs, expirationMs);
    this.guards.expire(nowMs);
  }

  async expireInSlices(slice: Slice, nowMs: number, expirationMs: number): Promise<void> {
    const { table } = this;
    let oldest = Infinity;
    for (let row = this.size - 1; row >= 0; row = Math.min(row, this.size) - 1) {
      oldest = Math.min(oldest, table.oldestOffset(row));
      this.#expireRow(row, nowMs, expirationMs);
      if (slice.isOver()) await slice.next();
    }
    if (oldest < Infinity && table === this.table) this.expiredBelow = Math.max(this.expiredBelow, oldest);
    this.guards.expire(nowMs);
  }

  clear(): void {
    this.release();
    this.transactions.clear();
    this.#logTimeMs = this.expiredBelow = 0;
  }

  #advanceLogTime(timestampMs: number, nowMs: number): void {
    if (timestampMs > this.#logTimeMs && timestampMs <= nowMs + DELIVERY_MS) this.#logTimeMs = timestampMs;
  }

  /**
   * Expires producers while old batches are replayed. A log contains every producer of its retention period, whereas
   * the leader keeps only the last day's. Batches do not store their arrival time, so a replica that runs low on memory
   * during replay uses record timestamps. A live producer may write old timestamps, so `expiredBelow` must agree.
   */
  #expireHistory(nowMs: number, expirationMs: number): void {
    for (let i = 0; i < HISTORY_CHECKS && this.#isCrowded(); i++) {
      this.#historyRow = (Math.min(this.#historyRow, this.size) || this.size) - 1;
      this.#expireRow(this.#historyRow, nowMs, expirationMs);
    }
  }

  #isCrowded(): boolean {
    if (this.size <= PARTITION_ENTRIES_MIN || this.#memory === null) return false;
    const { usedBytes, limitBytes } = this.#memory.share;
    return Math.max(usedBytes / limitBytes, this.size / PARTITION_ENTRIES_MAX) > HISTORY_FILL;
  }

  #expireRow(row: number, nowMs: number, expirationMs: number): void {
    const { table } = this;
    const page = table.page(row);
    const at = table.position(row);
    if (getLong(page, at + ROW.openSince) >= 0) return;
    const keptMs = page.getInt32(at + ROW.coordinatorEpoch) < 0 ? expirationMs : Math.max(expirationMs, MARKER_LATE_MS);
    const lastOffset = table.lastOffset(row);
    if (nowMs - getLong(page, at + ROW.used) < keptMs) {
      const historyMs = getLong(page, at + ROW.history);
      if (historyMs < 0 || nowMs - historyMs < keptMs + DELIVERY_MS || !this.#isCrowded()) return;
      if (lastOffset >= this.expiredBelow) {
        if (this.guessing === "forbidden") return;
        this.guessing = "happened";
      }
      this.#memory?.noteExpiredByTimestamp();
    } else this.expiredBelow = Math.max(this.expiredBelow, lastOffset + 1);
    this.#memory?.count(table.keyAt(row), -1);
    table.delete(row);
    this.expiredCount++;
  }
}

function newProducer(): Producer {
  return {
    epoch: -1,
    coordinatorEpoch: -1,
    lastTimestampMs: -1,
    usedMs: 0,
    historyMs: -1,
    openSince: null,
    batches: [],
  };
}

function describeRow(table: ProducerTable, row: number): ProducerState {
  const { epoch: producerEpoch, batches, lastTimestampMs, coordinatorEpoch, openSince } = table.read(row);
  const producerId = BigInt(table.keyAt(row));
  const lastSequence = batches.at(-1)?.lastSequence ?? -1;
  return { producerId, producerEpoch, lastSequence, lastTimestampMs, coordinatorEpoch, openSince };
}

/** Sequences wrap from 2147483647 to 0. */
export function addSequence(sequence: number, count: number): number {
  assert(sequence >= 0 && count >= 0, "sequences and counts are not negative");
  return sequence > SEQUENCE_MAX - count ? count - (SEQUENCE_MAX - sequence) - 1 : sequence + count;
}

/** Whether `later` follows `sequence`, across the wrap. Sequences in flight lie close together. */
export function precedes(sequence: number, later: number): boolean {
  const distance = (later - sequence) & SEQUENCE_MAX;
  return distance > 0 && distance <= SEQUENCE_MAX / 2;
}

export function firstSequence(batch: CachedBatch): number {
  if (batch.lastSequence < 0) return -1;
  return batch.lastSequence >= batch.offsetDelta
    ? batch.lastSequence - batch.offsetDelta
    : SEQUENCE_MAX - (batch.offsetDelta - batch.lastSequence) + 1;
}

function rejection(error: AppendError, message: string): SequenceCheck {
  return { kind: "refused", error, message };
}
