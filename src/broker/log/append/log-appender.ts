/**
 * Appends batches to the log. Offsets, leader epochs and producer state are updated immediately, because the next batch
 * is checked against them. The bytes are added to the write queue (log-writer.ts).
 */
import { assert } from "../../../platform/base/assert.js";
import { offset, type Epoch, type Offset } from "../../../platform/base/branded-id-types.js";
import { readBatchHeader, stampBase, type BatchHeader } from "../../../protocol/records/batch.js";
import { buildMarker } from "../../../protocol/records/control-records.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { CheckpointedLog } from "../directory/checkpoints.js";
import { markFor } from "../compact/compaction-checkpoint.js";
import { snapshotFiles, type DerivedFiles } from "../files/derived-files.js";
import { segmentName } from "../files/file-names.js";
import type { LogState } from "../log-state.js";
import { LogError, type AppendResult, type FollowerAppend, type LeaderAppend, type TransactionEnd } from "../types.js";
import type { Marker } from "../producers/aborted-transaction-index-format.js";
import { Segment } from "../segment.js";
import { decideBatch } from "../producers/sequence-and-epoch-checks.js";
import { checkFetched } from "./follower-batch-validation.js";
import type { LogWriter } from "./log-writer.js";
import { needsRoll } from "./segment-roll.js";

/** A flush.ms at or above this value disables the timer, as Kafka's default does. */
const NEVER = Number.MAX_SAFE_INTEGER;

const AWAITS_REPAIR: AppendResult = {
  ok: false,
  error: "NOT_ENOUGH_REPLICAS",
  message: 'the producer state is incomplete until another replica has repaired it: see "kontiki status"',
};

export class LogAppender {
  /** The pending flush.ms timer, which the next append starts if none is running. */
  #flushTimer: Timer | null = null;

  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly writer: LogWriter,
    readonly log: CheckpointedLog,
  ) {}

  appendAsLeader(batch: Uint8Array, options: LeaderAppend): AppendResult {
    const clientHeader = options.header ?? readBatchHeader(batch);
    const { isReplaying, unreplayedFrom } = this.state.corruption;
    if (isReplaying || (unreplayedFrom !== null && options.origin === "client" && this.#mustWait(clientHeader)))
      return AWAITS_REPAIR;
    const check = decideBatch(clientHeader, this.state.producers, options, this.state.settings.segmentBytes);
    if (check.kind === "retry")
      return { ok: false, error: check.error, message: check.message, isPrecaution: check.isPrecaution };
    this.state.checkAppendable();
    assert(clientHeader.bytes === batch.length, "the leader appends one whole batch at a time");
    assert(options.epoch >= this.state.epochs.last, "a batch is not of an epoch older than the one that has begun");
    if (check.kind === "refused") return { ok: false, error: check.error, message: check.message };
    if (check.kind === "duplicate")
      return {
        ok: true,
        duplicate: true,
        base: offset(check.base),
        last: offset(check.last),
        appendTimeMs: check.timestampMs,
      };

    return this.#append(batch, clientHeader, options);
  }

  /** A batch without a producer ID needs no producer state. But nothing is deleted during the wait for that state. */
  #mustWait({ producerId }: BatchHeader): boolean {
    const { awaitsReplay, awaited } = this.state.corruption;
    return awaitsReplay && (producerId >= 0n || awaited.length === 0 || this.services.diskSpace.level !== "ample");
  }

  appendEnd(end: TransactionEnd, options: Pick<LeaderAppend, "epoch" | "nowMs">): AppendResult {
    this.state.checkAppendable();
    if (this.state.corruption.awaitsReplay) return AWAITS_REPAIR;
    const check = this.state.producers.checkEnd(end);
    if (check.kind === "refused") return { ok: false, error: check.error, message: check.message };
    const batch = buildMarker(end, end.decidedMs ?? options.nowMs);
    return this.#append(batch, readBatchHeader(batch), options, end);
  }

  #append(
    batch: Uint8Array,
    clientHeader: BatchHeader,
    options: Pick<LeaderAppend, "epoch" | "nowMs" | "awaitsSync">,
    marker: Marker | null = null,
  ): AppendResult {
    const base = this.state.end;
    stampBase(batch, 0, { offset: base, epoch: options.epoch });
    const header: BatchHeader = {
      ...clientHeader,
      baseOffset: base,
      lastOffset: base + clientHeader.lastOffsetDelta,
      leaderEpoch: options.epoch,
    };
    if (needsRoll(this.state, header)) this.roll();
    this.writer.push(this.state.append(header, batch, options.nowMs, marker));
    this.services.pacer.onAppend(batch.length, options.awaitsSync === true);
    if (options.awaitsSync !== true) this.writer.writeThrough();
    this.#afterAccept();
    return {
      ok: true,
      duplicate: false,
      base: offset(base),
      last: offset(header.lastOffset),
      appendTimeMs: header.logAppendTime ? header.maxTimestamp : -1,
    };
  }

  appendAsFollower(batches: Uint8Array, options: FollowerAppend): Offset {
    this.state.checkAppendable();
    const headers = checkFetched(batches, this.state, options.fetchEpoch);
    let validBytes = 0;
    for (const header of headers) validBytes += header.bytes;
    if (options.isAllOrNothing === true && validBytes < batches.length)
      throw new LogError("not-contiguous", "a fetched batch is incomplete or has a later epoch", this.state.end);
    const last = headers.at(-1);
    if (last === undefined) return offset(this.state.end);
    this.state.noteCompacted(markFor(headers, this.state.end, options.highWatermark), this.files.compacted);
    if (options.expiredBelow !== undefined) this.state.producers.adoptExpiry(options.expiredBelow);
    const canWriteNow = this.writer.canWriteNow;
    // The fetcher reuses its buffer once this returns.
    const bytes = canWriteNow ? batches : this.writer.copies.copy(this.services.buffers, batches, last.lastOffset + 1);
    let at = 0;
    for (const header of headers) {
      const isHistory = header.lastOffset < (options.highWatermark ?? 0);
      if (needsRoll(this.state, header)) this.roll();
      this.writer.push(
        this.state.append(header, bytes.subarray(at, at + header.bytes), options.nowMs, null, isHistory),
      );
      at += header.bytes;
    }
    const isCatchingUp = this.state.end < (options.highWatermark ?? 0);
    this.writer.bulkEnd = this.state.end;
    if (isCatchingUp) this.services.syncs.markBulk(this.writer);
    else this.services.pacer.onAppend(at, options.awaitsSync === true);
    if (options.awaitsSync !== true || isCatchingUp) this.writer.writeThrough();
    if (canWriteNow) this.writer.writeNow();
    this.#afterAccept();
    return offset(this.state.end);
  }

  beginEpoch(epoch: Epoch): void {
    this.state.checkAppendable();
    if (!this.state.beginEpoch(epoch, this.state.end)) return;
    // The epoch's first batch records the epoch too, but recovery does not read batches below a checkpoint. The epoch
    // file must therefore be saved before the next checkpoint.
    this.services.checkpoints.changed(this.log);
  }

  #afterAccept(): void {
    if (this.state.end - this.state.durableEnd >= this.state.settings.flushMessages) this.writer.requestSync();
    if (this.state.settings.flushMs < NEVER && this.#flushTimer === null) {
      this.#flushTimer = this.services.world.clock.after(this.state.settings.flushMs, () => {
        this.#flushTimer = null;
        if (!this.state.closed) this.writer.requestSync();
      });
    }
    this.writer.wake();
  }

  /**
   * Closes the active segment. The files change when the write queue reaches this point. An empty segment stays open:
   * its successor would have the same file name, so deleting one would delete the records of the other.
   */
  roll(): void {
    const sealed = this.state.active;
    if (sealed.base === this.state.end) return;
    const segment = new Segment(
      this.state.end,
      this.services.files.existing(this.files.path(segmentName(this.state.end, "log")), 0),
      { next: this.state.end, bytes: 0 },
    );
    this.state.roll(segment);
    // An incomplete snapshot would be trusted once the corrupt batches are repaired.
    const files =
      this.state.corruption.unreplayedFrom === null ? snapshotFiles(this.state.end, this.state.producers) : [];
    this.writer.push({ kind: "roll", sealed, segment, files });
    this.writer.wake();
  }

  /** Cancels the flush.ms timer: nothing is appended after this. */
  stop(): void {
    this.#flushTimer?.cancel();
    this.#flushTimer = null;
  }
}
