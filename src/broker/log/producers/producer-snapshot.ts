/**
 * Producer state in files. `<offset>.snapshot` has Kafka's layout (ProducerSnapshot, version 1), which keeps one batch of each producer;
 * `<offset>.producers` beside it is ours and keeps all five, so that a retry is recognised after a restart too. It also has the transactions whose marker may not be
 * committed yet, which hold back readers. Both are derived from the log.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { decodeVersioned, encodeVersioned, prefixOf } from "../../../protocol/wire/internal/prefix.js";
import { ProducerSnapshot } from "../../../protocol/wire/internal/producer-snapshot.js";
import { asBuffer } from "../../../protocol/records/batch.js";
import type { EndedTransaction } from "./open-transactions.js";
import { CACHED_BATCHES, Producers, type CachedBatch } from "./producer-state.js";

const VERSION = 1;
const CHECKSUM_AT = 2;
const CHECKED_FROM = 6;

export function encodeSnapshot(producers: Producers): Buffer {
  const producerEntries = [...producers.entries()].map(([producerId, producer]) => {
    const last = producer.batches.at(-1);
    return {
      producerId,
      epoch: producer.epoch,
      lastSequence: last?.lastSequence ?? -1,
      lastOffset: BigInt(last?.lastOffset ?? -1),
      offsetDelta: last?.offsetDelta ?? 0,
      timestamp: BigInt(producer.lastTimestampMs),
      coordinatorEpoch: producer.coordinatorEpoch,
      currentTxnFirstOffset: BigInt(producer.openSince ?? -1),
    };
  });
  const bytes = asBuffer(encodeVersioned(ProducerSnapshot, VERSION, { crc: 0, producerEntries }));
  bytes.writeUInt32BE(crc32c(bytes.subarray(CHECKED_FROM)), CHECKSUM_AT);
  return bytes;
}

/** Null for a corrupt file: an older snapshot and the log give the same state. */
export function decodeSnapshot(bytes: Uint8Array, nowMs: number): Producers | null {
  if (
    bytes.length < CHECKED_FROM ||
    asBuffer(bytes).readUInt32BE(CHECKSUM_AT) !== crc32c(bytes.subarray(CHECKED_FROM)) ||
    prefixOf(bytes) !== VERSION
  )
    return null;
  const producers = new Producers();
  for (const one of decodeVersioned(ProducerSnapshot, bytes, "refuse").producerEntries) {
    const { producerId, epoch, coordinatorEpoch, lastSequence, offsetDelta } = one;
    const timestampMs = Number(one.timestamp);
    const openSince = Number(one.currentTxnFirstOffset);
    const last: CachedBatch = { lastSequence, offsetDelta, lastOffset: Number(one.lastOffset), timestampMs };
    producers.restore(producerId, {
      epoch,
      coordinatorEpoch,
      lastTimestampMs: timestampMs,
      usedMs: nowMs,
      openSince: openSince < 0 ? null : openSince,
      batches: last.lastOffset < 0 ? [] : [last],
    });
  }
  return producers;
}

const BATCH_BYTES = 24;
const ENDED_BYTES = 16;

/** The cached batches, which do not fit into Kafka's snapshot. */
export function encodeBatches(producers: Producers): Buffer {
  const parts: Buffer[] = [];
  let count = 0;
  for (const [id, producer] of producers.entries()) {
    if (producer.batches.length === 0) continue;
    count++;
    const entry = Buffer.alloc(9 + producer.batches.length * BATCH_BYTES);
    entry.writeBigInt64BE(id, 0);
    entry.writeUInt8(producer.batches.length, 8);
    producer.batches.forEach((batch, i) => {
      const at = 9 + i * BATCH_BYTES;
      entry.writeInt32BE(batch.lastSequence, at);
      entry.writeInt32BE(batch.offsetDelta, at + 4);
      entry.writeBigInt64BE(BigInt(batch.lastOffset), at + 8);
      entry.writeBigInt64BE(BigInt(batch.timestampMs), at + 16);
    });
    parts.push(entry);
  }
  const head = Buffer.alloc(8);
  head.writeInt32BE(count, 4);
  const whole = Buffer.concat([head, ...parts, encodeEnded(producers.transactions.ended)]);
  whole.writeUInt32BE(crc32c(whole.subarray(4)), 0);
  return whole;
}

/** Nothing without any: files of versions before transactions look the same. */
function encodeEnded(ended: readonly EndedTransaction[]): Buffer {
  const bytes = Buffer.alloc(ended.length * ENDED_BYTES);
  ended.forEach(({ first, marker }, i) => {
    bytes.writeBigInt64BE(BigInt(first), i * ENDED_BYTES);
    bytes.writeBigInt64BE(BigInt(marker), i * ENDED_BYTES + 8);
  });
  return bytes;
}

/** Adds what `encodeBatches` saved. @returns false if the file is corrupt or of another snapshot: then neither can be used */
export function restoreBatches(producers: Producers, bytes: Uint8Array): boolean {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.length < 8 || view.readUInt32BE(0) !== crc32c(view.subarray(4))) return false;
  let at = 8;
  for (let left = view.readInt32BE(4); left > 0; left--) {
    if (at + 9 > view.length) return false;
    const producer = producers.get(view.readBigInt64BE(at));
    const length = view.readUInt8(at + 8);
    at += 9;
    if (length === 0 || length > CACHED_BATCHES || at + length * BATCH_BYTES > view.length) return false;
    const batches: CachedBatch[] = [];
    for (let i = 0; i < length; i++, at += BATCH_BYTES) {
      batches.push({
        lastSequence: view.readInt32BE(at),
        offsetDelta: view.readInt32BE(at + 4),
        lastOffset: Number(view.readBigInt64BE(at + 8)),
        timestampMs: Number(view.readBigInt64BE(at + 16)),
      });
    }
    if (producer === undefined || batches.at(-1)?.lastOffset !== producer.batches.at(-1)?.lastOffset) return false;
    producer.batches = batches;
  }
  for (; at + ENDED_BYTES <= view.length; at += ENDED_BYTES)
    producers.transactions.restoreEnded({
      first: Number(view.readBigInt64BE(at)),
      marker: Number(view.readBigInt64BE(at + 8)),
    });
  return at === view.length;
}
