/**
 * Converts produced batches into the checker's write operations. A writer is one producer in one partition. Its records
 * are numbered as if they contained a counter, like the records of simulated clients.
 */
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Write, Writer } from "../../simulator/oracle/client-operation-history.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import type { EpochOf } from "./infer-leader-epochs.js";
import { acknowledgement, isIdempotent, isRejected, type Sent } from "./sent-batches.js";
import { firstSequence, NO_SEQUENCE, type Sequence, sequenceOf } from "./producer-sequence-order.js";
import type { Source } from "./builder-context.js";
import { type Courses, fateOf } from "./reconstruct-transactions.js";

/** The checker's record values have a 32-bit counter. */
const COUNTERS = 2 ** 32;
const MISTAKEN = "acknowledged, but the client had sent other records with the same sequence numbers";

export function addWrites(source: Source, sent: readonly Sent[], courses: Courses, epochOf: EpochOf): Map<Sent, Write> {
  const writes = new Map<Sent, Write>();
  const keys = keysOf(source, sent, courses);
  let writers = 0;
  for (const batches of byProducer(sent)) {
    const [{ client }] = batches;
    const idempotent = isIdempotent(batches[0]);
    const sequence = idempotent ? sequenceOf(batches.sort((a, b) => firstSequence(a) - firstSequence(b))) : NO_SEQUENCE;
    const perBatch = batches.reduce((max, { batch }) => Math.max(max, batch.count), 1);
    let writer: Writer | null = null;
    for (const sentBatch of batches) {
      if (writer === null || (writer.writes.length + 1) * perBatch > COUNTERS)
        writer = { number: ++writers, client, idempotent, perBatch, writes: [] };
      const [first] = sentBatch.attempts;
      const ack = acknowledgement(sentBatch);
      const previous = sequence.previous.get(sentBatch);
      const transaction = courses.certain.has(sentBatch) ? courses.ofBatch.get(sentBatch)?.transaction : undefined;
      const known = keys(sentBatch);
      const write: Write = {
        outcome: "open",
        endedMs: Infinity,
        why: "",
        writer,
        index: writer.writes.length,
        partition: sentBatch.partition,
        count: sentBatch.batch.count,
        acks: (ack ?? first).acks,
        invokedMs: first.call.sentMs,
        before: (previous && writes.get(previous)) ?? null,
        attempts: 0,
        unknowns: 0,
        epoch: ack === undefined ? -1 : epochOf(sentBatch.partition, ack.call),
        sentMs: sentBatch.isEarlier ? -Infinity : first.call.sentMs,
        offset: -1,
        baseOffsets: [],
        seenMs: [],
        ...(transaction === undefined ? {} : { transaction }),
        ...(known === undefined ? {} : { keys: known }),
      };
      writer.writes.push(write);
      transaction?.writes.push(write);
      writes.set(sentBatch, write);
      addEntries(source, sentBatch, write, sequence);
    }
  }
  return writes;
}

function byProducer(sent: readonly Sent[]): Iterable<[Sent, ...Sent[]]> {
  const producers = new Map<string, [Sent, ...Sent[]]>();
  for (const sentBatch of sent) {
    const { producerId, producerEpoch } = sentBatch.batch.header;
    const key = `${sentBatch.partition.number} ${producerId < 0n ? "" : `${producerId}/${producerEpoch}`} ${producerId < 0n || sentBatch.isEarlier ? sentBatch.client : ""}`;
    const batches = producers.get(key);
    if (batches === undefined) producers.set(key, [sentBatch]);
    else batches.push(sentBatch);
  }
  return producers.values();
}

function addEntries({ timeline }: Source, sent: Sent, write: Write, sequence: Sequence): void {
  const { attempts } = sent;
  timeline.add({ f: "write", type: "invoke", atMs: write.invokedMs, write });
  for (const { call } of attempts) timeline.change(call.sentMs, () => write.attempts++);

  // A sequence error is a violation only on the broker that acknowledged the previous batch, which must know that
  // batch.
  const previous = sequence.previous.get(sent);
  const before = previous && acknowledgement(previous)?.call;
  if (before !== undefined && write.before?.acks === -1 && !sequence.reusesNumbers)
    for (const { call, why } of attempts)
      if (why === "OUT_OF_ORDER_SEQUENCE_NUMBER" && call.broker === before.broker && before.endedMs < call.sentMs)
        timeline.add({ f: "sequence-broken", atMs: call.endedMs, write });

  const ack = acknowledgement(sent);
  const { call, why, acks } = ack ?? attempts.at(-1) ?? attempts[0];
  const atMs = acks === 0 && call.isForwarded ? call.sentMs : call.endedMs;
  if (sequence.mistaken.has(sent)) return timeline.end(write, MISTAKEN, { f: "write", type: "info", atMs, write });
  if (ack !== undefined) timeline.change(atMs, () => (write.offset = ack.offset));
  const type = ack !== undefined ? "ok" : isRejected(sent) ? "fail" : "info";
  timeline.end(write, why, { f: "write", type, atMs, write });
}

/**
 * Returns a lookup of each batch's keys in compacted topics. Keys whose last value is uncertain are masked, so that the
 * `last-value` rule does not check them.
 */
export function keysOf(source: Source, sent: readonly Sent[], courses: Courses): (sent: Sent) => Write["keys"] {
  const doubtful = new Map<Partition, Set<string | null>>();
  for (const sentBatch of sent) {
    if (!source.topics.isCompacted(sentBatch.partition.topicId)) continue;
    const keys = getOrInsert(doubtful, sentBatch.partition, () => new Set([null]));
    const doubt = doubtAbout(sentBatch, source, courses);
    for (const { key, isTombstone } of sentBatch.batch.records)
      if (doubt === "all" || (doubt === "tombstones" && isTombstone)) keys.add(key);
  }

  let unique = 0;
  return ({ partition, batch }) => {
    const unknown = doubtful.get(partition);
    if (unknown === undefined) return undefined;
    // Mask with tombstones that have unique keys, because the checker allows those to be present or absent.
    const keys = Array.from({ length: batch.count }, () => ({ key: `#${unique++}`, tombstone: true }));
    for (const { delta, key, isTombstone } of batch.records)
      if (!unknown.has(key)) keys[delta] = { key: `key ${JSON.stringify(key)}`, tombstone: isTombstone };
    return keys;
  };
}

/**
 * Returns which of a batch's keys have an uncertain last value.
 * - `all`: the batch may be lost or aborted, even though it was acknowledged or read.
 * - `tombstones`: its tombstones may have deleted keys and then been compacted away.
 */
function doubtAbout(sent: Sent, { after }: Source, courses: Courses): "all" | "tombstones" | "none" {
  if (isRejected(sent)) return "none";
  const ack = acknowledgement(sent);
  const { start = 0, end = 0 } = after.get(sent.partition) ?? {};
  if (ack !== undefined && ack.acks !== -1 && !(sent.baseOffsets.includes(ack.offset) && ack.offset < end))
    return "all";
  if ([...sent.baseOffsets, ack?.offset ?? start].some((offset) => offset < start)) return "all";
  if (!sent.batch.header.transactional) return ack === undefined ? "tombstones" : "none";
  const course = courses.ofBatch.get(sent);
  if (course === undefined || !courses.certain.has(sent)) return "all";
  return ack !== undefined && fateOf(course)?.outcome === "ok" ? "none" : "tombstones";
}
