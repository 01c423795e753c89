/**
 * One pass over a log: indexes the keys of the dirty segments, then rewrites segments one by one and swaps each in.
 * Reads and appends continue meanwhile. Segments are replaced in order, so that no tombstone is removed before the
 * values it deletes, and no marker before its data.
 */
import { HEADER_BYTES } from "../../../protocol/records/batch.js";
import { unpackOutput } from "../../../protocol/records/worker-job-output.js";
import { DiskFault, isCrowded, isFull } from "../../../platform/world/disk.js";
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { isWorkerFailure } from "../../../platform/world/worker-failure.js";
import type { OffloadParameters, OwnWorker } from "../../../platform/world/world.js";
import { LogError } from "../types.js";
import type { Segment } from "../segment.js";
import { ChunkBuffers, ChunkReader, type Chunk } from "./chunk-reader.js";
import { checkSpace, CleanedSegment } from "./cleaned-segment.js";
import { COMPACT_JOB, writeFacts } from "./compactor-worker-job.js";
import { segmentLimitBytes } from "./compaction-disk-space.js";
import type { Confirmed, Corruption, Indexed, Rewritten } from "./chunk-compactor.js";
import {
  type CompactionLimits,
  type CompactionParts,
  type CompactionTools,
  PassEnded,
  type PassReport,
} from "./types.js";
import { groupSegments, type SegmentView } from "./plan-pass.js";
import { swapIn } from "./swap.js";
import type { AbortedTransaction } from "../producers/aborted-transaction-index-format.js";
import { checkSegmentEnd } from "../read/segment-end.js";
import { findAllAborted } from "../read/find-aborted.js";
import type { LastRecord } from "./batch-filter.js";

const PRODUCERS_PER_STEP = 1000;
const NOTHING = new Uint8Array(0);

export interface PassPlan {
  /** The segments to compact: a prefix of the log's sealed segments. */
  readonly segments: readonly (SegmentView & { readonly segment: Segment })[];
  readonly dirtyFrom: number;
}

export class CompactionPass {
  readonly #worker: OwnWorker;
  readonly #buffers = new ChunkBuffers();
  readonly #cuts: number;
  readonly #start: number;
  readonly #share: MemoryShare;
  readonly #keysMaxBytes: number;
  #keysBytes = 0;
  #awaitsMarker = false;
  #purgedTo = 0;
  readonly #report: { -readonly [Field in keyof PassReport]: PassReport[Field] };

  constructor(
    readonly parts: CompactionParts,
    readonly plan: PassPlan,
    readonly limits: CompactionLimits,
    readonly tools: CompactionTools,
  ) {
    this.#worker = parts.services.world.worker();
    this.#cuts = parts.state.cuts;
    this.#start = parts.state.start;
    this.#share = parts.services.world.memoryBudget.shares.compaction;
    this.#keysMaxBytes = Math.min(tools.keysMaxBytes, this.#share.limitBytes);
    this.#report = {
      ended: null,
      indexedFrom: plan.dirtyFrom,
      indexedTo: plan.dirtyFrom,
      keys: 0,
      keysFilled: 0,
      bytesBefore: 0,
      bytesAfter: 0,
      segmentsBefore: 0,
      segmentsAfter: 0,
      keyless: 0,
      awaited: 0,
      dueMs: null,
    };
  }

  async run(): Promise<PassReport> {
    try {
      await this.#index();
      await this.#confirm();
      await this.#rewrite();
    } catch (error) {
      const ended = this.#endOf(error);
      if (ended === null) throw error;
      this.#report.ended = { reason: ended.reason, detail: ended.message, at: ended.at };
    } finally {
      this.#share.add(-this.#keysBytes);
      this.#worker.end();
    }
    return this.#report;
  }

  /** Failures that end the pass and leave the node running; null for others. */
  #endOf(error: unknown): PassEnded | null {
    // A truncation can shorten a segment while `#confirm` reads it.
    if (error instanceof PassEnded)
      return this.parts.state.cuts === this.#cuts ? error : new PassEnded("changed", "the log was truncated");
    if (error instanceof LogError && error.code === "corrupt-batch")
      return new PassEnded("damage", error.message, error.at);
    if (error instanceof LogError && error.code === "closed") return new PassEnded("changed", error.message);
    if (isCrowded(error) || isWorkerFailure(error)) return new PassEnded("resources", errorMessage(error));
    if (!(error instanceof DiskFault)) return null;
    if (error.code === "full") return new PassEnded("full", error.message);
    const isGone = error.code === "closed" || error.code === "missing";
    return isGone && (!this.#isUnchanged() || this.parts.state.start !== this.#start)
      ? new PassEnded("changed", "the log was truncated or closed")
      : null;
  }

  async #index(): Promise<void> {
    const { world } = this.parts.services;
    const hash = world.random.bytes(16);
    const words = new DataView(hash.buffer, hash.byteOffset, hash.length);
    await this.#run(await this.#lastRecords(), {
      step: "begin",
      keysMaxBytes: this.#keysMaxBytes,
      ...{ hash0: words.getInt32(0), hash1: words.getInt32(4), hash2: words.getInt32(8), hash3: words.getInt32(12) },
    });
    const { dirtyFrom } = this.plan;
    for (const { segment } of this.plan.segments) {
      if (segment.next <= dirtyFrom) continue;
      const isWhole = await this.#each(segment, { step: "index", dirtyFrom }, (result) => {
        const { facts } = unpackOutput<Indexed>(result);
        this.#checkMarkers(facts);
        this.#report.indexedTo = Math.max(this.#report.indexedTo, facts.indexedTo);
        this.#report.keys = facts.keys;
        this.#report.keysFilled = Math.min(1, facts.keysBytes / this.#keysMaxBytes);
        this.#share.add(facts.keysBytes - this.#keysBytes);
        this.#keysBytes = facts.keysBytes;
        return Promise.resolve(!facts.full);
      });
      if (!isWhole) return;
      this.#report.indexedTo = segment.next;
    }
  }

  /**
   * A segment whose transaction index is missing looks like one without aborts. An aborted value would then replace the
   * committed one, so nothing is rewritten until the markers of all indexed transactions have been read.
   */
  async #confirm(): Promise<void> {
    const { indexedTo } = this.#report;
    for (const segment of this.parts.state.segments.filter(({ next }) => next > indexedTo)) {
      if (!this.#awaitsMarker) return;
      await this.#each(segment, { step: "confirm", indexedTo }, (result) => {
        this.#checkMarkers(unpackOutput<Confirmed>(result).facts);
        return Promise.resolve(this.#awaitsMarker);
      });
    }
  }

  #checkMarkers({ awaitsMarker, unindexedAbort, corruption }: Confirmed): void {
    this.#check(corruption);
    if (unindexedAbort !== null)
      throw new PassEnded("unindexed abort", "a transaction index is missing", unindexedAbort);
    this.#awaitsMarker = awaitsMarker;
  }

  async #rewrite(): Promise<void> {
    const { state, files, alone, services } = this.parts;
    const { nowMs, forgetBelow } = this.limits;
    const indexedTo = this.#report.indexedTo;
    const { deleteRetentionMs } = state.settings;
    const isEverywhere = forgetBelow >= (this.plan.segments.at(-1)?.next ?? Infinity);
    const rules = { nowMs, deleteRetentionMs, forgetBelow, indexedTo, logEnd: state.end, isEverywhere };
    await this.#run(NOTHING, { step: "decide", ...rules });
    // The compaction mark must be durable before any record below it is removed.
    await alone(async () => {
      if (!this.#isUnchanged()) throw new PassEnded("changed", "the log was truncated or closed");
      files.markIfGapless(state);
      state.noteCompacted(indexedTo, files.compacted);
      files.compacted.raise(state.compactedTo); // the file may be behind, if recovery took the mark from the checkpoint
      files.compacted.write();
      await files.compacted.sync();
    });
    const touched = this.plan.segments.filter(({ base }) => base < indexedTo);
    const segmentBytes = segmentLimitBytes(state.settings, services.diskSpace);
    for (const group of groupSegments(touched, { ...state.settings, segmentBytes }))
      await this.#replace(group.map(({ segment }) => segment));
  }

  /** Rewrites consecutive segments as one. */
  async #replace(old: readonly Segment[]): Promise<void> {
    const { services, files, state } = this.parts;
    const before = old.reduce((sum, one) => sum + one.written, 0);
    await services.diskSpace.measure();
    await checkSpace(services.diskSpace, 0);
    const cleaned = new CleanedSegment(services, files, old[0]?.base ?? 0, state.indexIntervalBytes);
    const open = { retire: () => cleaned.close() };
    state.trackFile(open);
    let changed = old.length > 1;
    try {
      const last = old.findLast((one) => one.written > 0);
      for (const segment of old) {
        await this.#each(segment, { step: "rewrite", closesSegment: segment === last }, async (result, ended) => {
          const { facts, bytes: batches } = unpackOutput<Rewritten>(result);
          this.#check(facts.corruption);
          changed ||= facts.changed;
          this.#report.keyless += facts.keyless;
          this.#report.awaited += facts.awaited;
          this.#report.dueMs = facts.dueMs;
          this.#purgedTo = facts.purgedTo;
          const goneMarkers = new Set(facts.goneMarkers);
          cleaned.addAborted(ended.filter(({ lastOffset }) => !goneMarkers.has(lastOffset)));
          await cleaned.write(batches);
          return this.#pace(batches.length);
        });
      }
      if (changed && cleaned.segment.bytes >= HEADER_BYTES) await this.#swap(old, cleaned);
      else await cleaned.discard();
    } catch (error) {
      cleaned.close();
      if (this.#endOf(error) !== null && !state.abandoned) await cleaned.discard();
      throw error;
    } finally {
      state.untrackFile(open);
    }
    this.#report.bytesBefore += before;
    this.#report.bytesAfter += changed ? cleaned.segment.bytes : before;
    this.#report.segmentsBefore += old.length;
    this.#report.segmentsAfter++;
  }

  async #swap(old: readonly Segment[], cleaned: CleanedSegment): Promise<void> {
    const { state, alone, services } = this.parts;
    await cleaned.finish();
    cleaned.close();
    await alone(async () => {
      if (!this.#isUnchanged() || old.some((one) => one.offsets.isReleased))
        throw new PassEnded("changed", "the log was truncated, or its oldest segments were deleted");
      if (this.#purgedTo > services.checkpoints.purgedTo(state.key))
        await services.checkpoints.savePurged(state.key, this.#purgedTo);
      try {
        await swapIn(this.parts, old, cleaned);
      } catch (cause) {
        if (isFull(cause)) throw cause; // the log is still unchanged
        if (cause instanceof LogError && state.abandoned) throw new PassEnded("full", cause.message);
        const what = `compaction was interrupted while replacing a segment of ${state.key}: log recovery completes the replacement at the next startup`;
        services.world.halt(what, cause); // with JBOD, a disk failure takes only this directory offline
        throw new Error(what, { cause });
      }
    });
  }

  #isUnchanged(): boolean {
    const { state } = this.parts;
    return !state.closed && state.cuts === this.#cuts;
  }

  /**
   * Sends a segment's batches to the worker, reading the next chunk while the current one is processed.
   * @returns false if `take` stopped the iteration
   */
  async #each(
    segment: Segment,
    step: {
      readonly step: string;
      readonly dirtyFrom?: number;
      readonly indexedTo?: number;
      readonly closesSegment?: boolean;
    },
    take: (result: Uint8Array, abortedInChunk: readonly AbortedTransaction[]) => Promise<boolean>,
  ): Promise<boolean> {
    const reader = new ChunkReader(segment, this.#buffers);
    const send = ({ bytes, from, isLast }: Chunk) => {
      const { closesSegment, ...rest } = step;
      const result = this.#run(bytes, { ...rest, from, end: segment.next, closes: isLast && closesSegment === true });
      result.catch(() => undefined); // the failure surfaces where it is awaited
      return result;
    };
    let takeBefore = () => Promise.resolve(true);
    for (let chunk = await reader.next(); chunk !== null; chunk = await reader.next()) {
      const next = chunk.isLast ? segment.next : chunk.next;
      const aborted = await this.#sendAborted(chunk.from, next);
      if (!this.#isUnchanged()) throw new PassEnded("changed", "the log was truncated or closed");
      const result = send(chunk);
      if (!(await takeBefore())) return false;
      takeBefore = async () =>
        take(
          await result,
          aborted.filter(({ lastOffset }) => lastOffset < next),
        );
      await this.#pace(chunk.bytes.length);
    }
    if (!(await takeBefore())) return false;
    // Merging this segment with the next would erase the evidence of records that are missing between them.
    const { state } = this.parts;
    await state.search((run) => run(checkSegmentEnd(state, segment, Infinity)));
    return true;
  }

  /** Gives the worker the aborted transactions of the next chunk. */
  async #sendAborted(from: number, upTo: number): Promise<readonly AbortedTransaction[]> {
    const { state } = this.parts;
    const aborted = await state.search((run) => run(findAllAborted(state, from, upTo)));
    // The transaction index of a deleted segment is gone, and its aborted values must not replace committed ones.
    if (from < (state.segments[0]?.base ?? 0)) throw new PassEnded("changed", "the log's oldest segments were deleted");
    // The worker may keep an earlier chunk's transactions, because they cannot match other batches.
    if (aborted.length > 0) await this.#run(writeFacts(aborted, []), { step: "aborted" });
    return aborted;
  }

  async #lastRecords(): Promise<Uint8Array> {
    const slice = this.parts.services.world.slices.task("compaction planning");
    const parts: Uint8Array[] = [];
    const some: [bigint, LastRecord][] = [];
    for (const [id, { epoch, batches }] of this.parts.state.producers.entries()) {
      some.push([
        id,
        { epoch, lastOffset: batches.at(-1)?.lastOffset ?? -1, retriedFrom: batches[0]?.lastOffset ?? -1 },
      ]);
      if (some.length < PRODUCERS_PER_STEP) continue;
      parts.push(writeFacts([], some.splice(0)));
      if (slice.isOver(PRODUCERS_PER_STEP)) await slice.next();
    }
    return Buffer.concat([...parts, writeFacts([], some)]);
  }

  #run(input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> {
    return this.#worker.run(COMPACT_JOB, input, parameters);
  }

  async #pace(bytes: number): Promise<boolean> {
    if (!(await this.tools.pace(bytes))) throw new PassEnded("stopped", "stopped by the broker");
    return true;
  }

  #check(corruption: Corruption | null): void {
    if (corruption !== null) throw new PassEnded("damage", corruption.detail, corruption.at);
  }
}
