/**
 * Appends batches copied from another cluster to one partition. The first batch must start at the log end offset, so
 * neither a retry nor a second copier can create duplicates. The log and the followers treat them as ordinary batches,
 * and they are acknowledged as with acks=all.
 */
import { assert } from "../../../platform/base/assert.js";
import type { Epoch } from "../../../platform/base/branded-id-types.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import {
  baseOffsetAt,
  type BatchHeader,
  readBatchHeader,
  recordCountAt,
  splitBatches,
} from "../../../protocol/records/batch.js";
import { validateCopied } from "../../../protocol/records/validate-mirrored-batches.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { Purgatory } from "../purgatory.js";
import type { Replica } from "../replica.js";
import type { ProduceItem } from "../request-types.js";
import { acknowledgement } from "./leader-appender.js";

/**
 * The maximum number of new segments per request, because each costs files and fsyncs on every replica. The client
 * sends the remaining batches once these segments are replicated.
 */
const SEGMENTS_MAX = 32;
const SEGMENT_OFFSETS_MAX = 0x7fffffff;
const BATCH_STEPS = 5;

export interface CopyOutcome {
  readonly error: ErrorName;
  readonly message: string | null;
  readonly start: number; // -1 on error
  /** The offset below which all records are committed; -1 on error. */
  readonly end: number;
}

/** @param item if it has no records, the call only waits for the log end offset to be committed and returns it */
export async function appendCopied(
  { ref, records }: ProduceItem,
  timeoutMs: number,
  replicas: Pick<LocalReplicas, "findLeader">,
  waiting: Purgatory,
): Promise<CopyOutcome> {
  const before = replicas.findLeader(ref);
  if (!before.ok) return copyError(before.error);
  if (isInternalTopic(before.replica.topic))
    return copyError("INVALID_TOPIC_EXCEPTION", "only coordinators can write to an internal topic");
  const slice = waiting.world.slices.task("appending copied batches");
  if (records !== null && slice.isOver(BATCH_STEPS)) await slice.next();
  const invalid = records && (await validateCopied(waiting.world, records, before.replica.rules.log.maxMessageBytes));
  if (invalid !== null) return copyError(invalid.error, invalid.message);

  const found = replicas.findLeader(ref); // another broker may lead by now
  if (!found.ok) return copyError(found.error);
  const { replica } = found;
  const { role, log } = replica;
  if (role.name !== "leader") return copyError("NOT_LEADER_OR_FOLLOWER");
  const { epoch, isr, minIsr } = role.view;
  if (isr.length < minIsr)
    return copyError("NOT_ENOUGH_REPLICAS", `${isr.length} replicas are in sync, min.insync.replicas is ${minIsr}`);
  if (records !== null) {
    const steps = append(replica, records, { epoch: epoch as Epoch, nowMs: waiting.world.clock.wallMs() }, slice);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      await slice.next();
      const current = replicas.findLeader(ref);
      if (!current.ok) return copyError(current.error);
      if (current.replica.role !== role || current.replica.log !== log) return copyError("NOT_LEADER_OR_FOLLOWER");
    }
    if (step.value !== null) return step.value;
  }

  const { end } = log;
  const check = (): CopyOutcome | null => {
    const result = acknowledgement({ replica, epoch, end }, -1);
    if (result === "waits") return null;
    return result === "NONE" ? { error: result, message: null, start: log.visibleStart, end } : copyError(result);
  };
  const expired = () => copyError("REQUEST_TIMED_OUT");
  return (
    check() ??
    (await waiting.until({ tryComplete: check, onExpiration: expired, awaited: [{ replica, end }], timeoutMs }))
  );
}

/**
 * Appends batches until `SEGMENTS_MAX` is reached, and yields at the end of each time slice. If another writer appends
 * meanwhile, the remaining batches are rejected as if they were a separate request.
 * @returns null on success
 */
function* append(
  replica: Replica,
  records: Uint8Array,
  at: { readonly epoch: Epoch; readonly nowMs: number },
  slice: Slice,
): Generator<void, CopyOutcome | null, void> {
  const { log, rules, traffic } = replica;
  const notAtEnd = (base: number) =>
    copyError("OFFSET_OUT_OF_RANGE", `the log end offset is ${log.end}, but the batch starts at offset ${base}`);
  const publish = () => {
    if (rules.durable) log.requestSync();
    replica.notifyMoved();
  };
  if (baseOffsetAt(records) !== log.end) return notAtEnd(baseOffsetAt(records));
  if (log.isWriteQueueFull) return copyError("REQUEST_TIMED_OUT", "the disk write queue is full");
  const { spans } = splitBatches(records);
  if (spans.some(({ bytes }) => bytes > rules.log.segmentBytes))
    return copyError("RECORD_LIST_TOO_LARGE", `a batch is larger than segment.bytes (${rules.log.segmentBytes})`);
  const isNewSegment = segmentStarts(rules.log.segmentMs);
  let segments = 0;
  for (const { position, bytes } of spans) {
    if (isNewSegment(readBatchHeader(records, position)) && ++segments > SEGMENTS_MAX) break;
    const base = baseOffsetAt(records, position);
    if (position > 0 && slice.isOver(BATCH_STEPS)) {
      publish();
      yield;
      if (base !== log.end) return notAtEnd(base);
      if (replica.rules !== rules) return copyError("REQUEST_TIMED_OUT", "the topic's settings have changed");
    }
    const result = log.appendAsLeader(records.subarray(position, position + bytes), { ...at, origin: "client" });
    if (!result.ok) {
      publish();
      return copyError(result.error, result.message);
    }
    assert(result.base === base, "a copied batch keeps its offsets");
    traffic.messagesIn += recordCountAt(records, position);
    traffic.bytesIn += bytes;
    traffic.history.countIn(at.nowMs, recordCountAt(records, position), bytes);
  }
  publish();
  return null;
}

/** Returns a stateful predicate: whether the next batch's offset or timestamp forces a roll, regardless of its size. */
function segmentStarts(segmentMs: number): (header: BatchHeader) => boolean {
  let [base, firstMs] = [-Infinity, -1];
  return ({ baseOffset, lastOffset, maxTimestamp }) => {
    const starts = lastOffset - base > SEGMENT_OFFSETS_MAX || (firstMs >= 0 && maxTimestamp - firstMs > segmentMs);
    if (starts) base = baseOffset;
    if (starts || firstMs < 0) firstMs = maxTimestamp;
    return starts;
  };
}

function copyError(error: ErrorName, message: string | null = null): CopyOutcome {
  return { error, message, start: -1, end: -1 };
}
