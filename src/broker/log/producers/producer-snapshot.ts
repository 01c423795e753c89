/**
 * Producer state in files. `<offset>.snapshot` has Kafka's layout (ProducerSnapshot, version 1), which keeps one batch
 * of each producer. `<offset>.producers` is ours, and has:
 *
 *   1. a checksum, a count, and all five batches of each producer, so that a retry is recognised after a restart too;
 *   2. a pair (usedMs, -3 - historyMs) for each producer in the snapshot's order, closed by (expiredBelow, -1);
 *   3. a pair (first offset, marker) for each transaction whose marker may not be committed yet.
 *
 * Earlier builds read part 2 as part 3, and discard its pairs because their markers are below every high watermark. A
 * `usedMs` of 0 means that expiry counts from the time at which the snapshot is loaded.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { ProducerStateManager } from "./producer-state-manager.js";
import { BATCH, BATCH_BYTES, CACHED_BATCHES, copyWords, getLong, producerKey, ROW, setLong } from "./producer-table.js";

const VERSION = 1;
const CHECKSUM_AT = 2;
const CHECKED_FROM = 6;
const ENTRIES_AT = 10;
/** Byte positions within an entry of Kafka's snapshot. */
const ENTRY = { epoch: 8, sequence: 10, offset: 14, delta: 22, timestamp: 26, coordinatorEpoch: 34, openSince: 38 };
const ENTRY_BYTES = 46;
const BATCHES_AT = 8;
/** A producer id and the number of its batches. */
const BATCHES_HEAD_BYTES = 9;
const PAIR_BYTES = 16;

/** A generator that yields after each producer, so that the caller can pause. */
type Steps<Result> = Generator<void, Result>;

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export function encodeSnapshot({ table }: ProducerStateManager): Buffer {
  const bytes = Buffer.alloc(ENTRIES_AT + table.size * ENTRY_BYTES);
  const view = viewOf(bytes);
  view.setInt16(0, VERSION);
  view.setInt32(CHECKED_FROM, table.size);
  for (let row = 0, at = ENTRIES_AT; at < bytes.length; row++, at += ENTRY_BYTES) {
    const page = table.page(row);
    const from = table.position(row);
    const count = page.getUint8(from + ROW.batchCount);
    const last = from + ROW.batches + (count - 1) * BATCH_BYTES;
    copyWords(page, from + ROW.id, view, at, 8);
    view.setInt16(at + ENTRY.epoch, page.getInt16(from + ROW.epoch));
    view.setInt32(at + ENTRY.sequence, count === 0 ? -1 : page.getInt32(last + BATCH.sequence));
    setLong(view, at + ENTRY.offset, count === 0 ? -1 : getLong(page, last + BATCH.offset));
    view.setInt32(at + ENTRY.delta, count === 0 ? 0 : page.getInt32(last + BATCH.delta));
    copyWords(page, from + ROW.timestamp, view, at + ENTRY.timestamp, ENTRY_BYTES - ENTRY.timestamp);
  }
  view.setUint32(CHECKSUM_AT, crc32c(bytes.subarray(CHECKED_FROM)));
  return bytes;
}

/** Encodes the `.producers` file, which holds the state that Kafka's snapshot format lacks. */
export function encodeBatches({ table, expiredBelow, transactions: { ended } }: ProducerStateManager): Buffer {
  const { size } = table;
  let pairAt = BATCHES_AT;
  let withBatches = 0;
  for (let row = 0; row < size; row++) {
    const count = table.page(row).getUint8(table.position(row) + ROW.batchCount);
    if (count === 0) continue;
    withBatches++;
    pairAt += BATCHES_HEAD_BYTES + count * BATCH_BYTES;
  }
  const isClosed = size > 0 || expiredBelow > 0;
  const bytes = Buffer.alloc(pairAt + (size + Number(isClosed) + ended.length) * PAIR_BYTES);
  const view = viewOf(bytes);
  const addPair = (first: number, second: number) => {
    setLong(view, pairAt, first);
    setLong(view, pairAt + 8, second);
    pairAt += PAIR_BYTES;
  };
  for (let row = 0, at = BATCHES_AT; row < size; row++) {
    const page = table.page(row);
    const from = table.position(row);
    addPair(Math.max(0, getLong(page, from + ROW.used)), -3 - getLong(page, from + ROW.history));
    const count = page.getUint8(from + ROW.batchCount);
    if (count === 0) continue;
    copyWords(page, from + ROW.id, view, at, 8);
    view.setUint8(at + 8, count);
    copyWords(page, from + ROW.batches, view, at + BATCHES_HEAD_BYTES, count * BATCH_BYTES);
    at += BATCHES_HEAD_BYTES + count * BATCH_BYTES;
  }
  if (isClosed) addPair(expiredBelow, -1);
  for (const { first, marker } of ended) addPair(first, marker);
  view.setInt32(4, withBatches);
  view.setUint32(0, crc32c(bytes.subarray(4)));
  return bytes;
}

const isSnapshotIntact = (bytes: Uint8Array): boolean =>
  bytes.length >= ENTRIES_AT && viewOf(bytes).getUint32(CHECKSUM_AT) === crc32c(bytes.subarray(CHECKED_FROM));

const areBatchesIntact = (bytes: Uint8Array): boolean =>
  bytes.length >= BATCHES_AT && viewOf(bytes).getUint32(0) === crc32c(bytes.subarray(4));

/** Returns null for a corrupt file. The state can then be rebuilt from an older snapshot and the log. */
export function decodeSnapshot(bytes: Uint8Array, nowMs: number): ProducerStateManager | null {
  return finish(readEntries(bytes, nowMs));
}

/** Adds what `encodeBatches` saved. @returns false if the file is corrupt or belongs to another snapshot */
export function restoreBatches(producers: ProducerStateManager, bytes: Uint8Array): boolean {
  return finish(readDetails(producers, bytes));
}

/** Decodes both files step by step. @returns null if either is unusable */
export function* readProducers(
  snapshot: Uint8Array,
  batches: Uint8Array,
  nowMs: number,
): Steps<ProducerStateManager | null> {
  const producers = yield* readEntries(snapshot, nowMs);
  return producers !== null && (yield* readDetails(producers, batches)) ? producers : null;
}

function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

function* readEntries(bytes: Uint8Array, nowMs: number): Steps<ProducerStateManager | null> {
  const view = viewOf(bytes);
  if (
    !isSnapshotIntact(bytes) ||
    view.getInt16(0) !== VERSION ||
    bytes.length !== ENTRIES_AT + view.getInt32(CHECKED_FROM) * ENTRY_BYTES
  )
    return null;
  const producers = new ProducerStateManager();
  for (let at = ENTRIES_AT; at < bytes.length; at += ENTRY_BYTES) {
    const openSince = getLong(view, at + ENTRY.openSince);
    const last = {
      lastSequence: view.getInt32(at + ENTRY.sequence),
      offsetDelta: view.getInt32(at + ENTRY.delta),
      lastOffset: getLong(view, at + ENTRY.offset),
      timestampMs: getLong(view, at + ENTRY.timestamp),
    };
    producers.restore(view.getBigInt64(at), {
      epoch: view.getInt16(at + ENTRY.epoch),
      coordinatorEpoch: view.getInt32(at + ENTRY.coordinatorEpoch),
      lastTimestampMs: last.timestampMs,
      usedMs: nowMs,
      openSince: openSince < 0 ? null : openSince,
      batches: last.lastOffset < 0 ? [] : [last],
    });
    yield;
  }
  return producers;
}

function* readDetails(producers: ProducerStateManager, bytes: Uint8Array): Steps<boolean> {
  const view = viewOf(bytes);
  if (!areBatchesIntact(bytes)) return false;
  const { table } = producers;
  let at = BATCHES_AT;
  let previousRow = -1;
  /** A crash while a snapshot is rewritten can leave two files that list the producers differently. */
  let isSameOrder = true;
  for (let left = view.getInt32(4); left > 0; left--) {
    if (at + BATCHES_HEAD_BYTES > bytes.length) return false;
    const row = table.rows.get(producerKey(view.getBigInt64(at)));
    const count = view.getUint8(at + 8);
    at += BATCHES_HEAD_BYTES;
    if (row === undefined || count === 0 || count > CACHED_BATCHES || at + count * BATCH_BYTES > bytes.length)
      return false;
    const lastOffset = getLong(view, at + (count - 1) * BATCH_BYTES + BATCH.offset);
    if (lastOffset !== table.lastOffset(row)) return false;
    table.page(row).setUint8(table.position(row) + ROW.batchCount, count);
    copyWords(view, at, table.page(row), table.position(row) + ROW.batches, count * BATCH_BYTES);
    at += count * BATCH_BYTES;
    isSameOrder &&= row > previousRow;
    previousRow = row;
    yield;
  }
  const closingAt = at + table.size * PAIR_BYTES;
  const hasTimes = isSameOrder && closingAt + PAIR_BYTES <= bytes.length && getLong(view, closingAt + 8) === -1;
  if (hasTimes) producers.expiredBelow = getLong(view, closingAt);
  for (let row = 0; at + PAIR_BYTES <= bytes.length; row++, at += PAIR_BYTES) {
    const first = getLong(view, at);
    const second = getLong(view, at + 8);
    if (second >= 0) producers.transactions.restoreEnded({ first, marker: second });
    else if (hasTimes && at < closingAt && first > 0) {
      const page = table.page(row);
      const usedAt = table.position(row) + ROW.used;
      setLong(page, usedAt, Math.min(first, getLong(page, usedAt)));
      setLong(page, table.position(row) + ROW.history, -3 - second);
    }
    yield;
  }
  return at === bytes.length;
}
