/**
 * Compacts one log: retains the latest value of each key at its original offset. replication/compaction/ schedules it.
 *
 *   plan-pass.ts                  selects the segments
 *   compaction-pass.ts            reads and writes segments while the log stays in use
 *   chunk-compactor.ts  rewrites batches in a worker thread, using batch-filter.ts
 *   swap.ts                       replaces segments crash-safely
 *
 * Three offsets are persisted. The `compacted` file in the partition directory stores the offset below which values may
 * have been removed: a follower that truncates below it must refetch the whole log. `compacted-offset-checkpoint` in
 * the log directory stores the end of the last complete pass, where the next pass starts indexing keys, and the
 * purge offset (`purgedTo`).
 */
import { assert } from "../../../platform/base/assert.js";
import { expiryOf } from "../../../platform/world/expiry-clocks.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { firstTimestamp } from "../recover/reindex-start-position.js";
import { LogError } from "../types.js";
import type { RunSearch } from "../log-state.js";
import type { Segment } from "../segment.js";
import { CompactionPass } from "./compaction-pass.js";
import type { PassReport, CompactionLimits, CompactionTools, CompactionParts } from "./types.js";
import { compactable, type Compactable, type HeldBy, type SegmentView } from "./plan-pass.js";

export interface CompactionBacklog {
  readonly cleanBytes: number;
  readonly dirtyBytes: number;
  /** The bytes after the dirty range, which cannot be compacted yet. */
  readonly heldBytes: number;
  readonly heldBy: HeldBy;
  /** Whether a tombstone or marker has expired, so that a pass is useful even if nothing is dirty. */
  readonly forgets: boolean;
  /** By how much the oldest dirty record exceeds max.compaction.lag.ms, or 0. */
  readonly overdueMs: number;
}

/** The retry delay is long because an offline replica may stay offline, and each pass reads the whole log. */
const RETRY_MS = 10 * 60_000;

type View = SegmentView & { readonly segment: Segment };

export class LogCompaction {
  /** Resolves when the last pass has ended. */
  idle: Promise<unknown> = Promise.resolve();

  constructor(readonly parts: CompactionParts) {}

  /**
   * Loads the timestamps that the compaction lag settings depend on. Until then, `backlog` treats segments from before
   * the last restart as recent.
   * @returns false if the log was truncated meanwhile
   */
  async loadTimes(): Promise<boolean> {
    const { state, checks } = this.parts;
    this.#ensureDeadline();
    const { cuts } = state;
    const { minCompactionLagMs, maxCompactionLagMs } = state.settings;
    const dirtyFrom = this.#dirtyFrom();
    const isDirty = ({ next, sealed }: Segment) => sealed && next > dirtyFrom;
    if (minCompactionLagMs > 0)
      for (const segment of state.segments.filter((one) => isDirty(one) && one.max === undefined))
        await checks.loadMax(segment);
    const loadFirst = async (run: RunSearch) => {
      for (const segment of state.segments.filter(isDirty)) {
        if (segment.firstTimestampMs < 0) segment.firstTimestampMs = await run(firstTimestamp(segment));
        if (segment.firstTimestampMs >= 0) return;
      }
    };
    if (maxCompactionLagMs < Number.MAX_SAFE_INTEGER)
      await state.search(loadFirst).catch((error: unknown) => {
        if (!(error instanceof LogError && error.code === "closed")) throw error;
      });
    return state.cuts === cuts;
  }

  /** Returns how much of the log could be compacted now, or null if the log is closed or not compacted. */
  backlog(limits: CompactionLimits): CompactionBacklog | null {
    const { state } = this.parts;
    if (!state.settings.cleanupCompact || state.closed) return null;
    const dirtyFrom = this.#dirtyFrom();
    const { segments, heldBy } = this.#compactable(limits, dirtyFrom);
    const bytesOf = (some: readonly View[]) => some.reduce((sum, { bytes }) => sum + bytes, 0);
    const dirtyBytes = bytesOf(segments.filter(({ next }) => next > dirtyFrom));
    const cleanBytes = bytesOf(segments) - dirtyBytes;
    const heldBytes = state.bytes - cleanBytes - dirtyBytes;
    const overdueMs = this.#overdueMs(segments, dirtyFrom, limits.nowMs);
    return { cleanBytes, dirtyBytes, heldBytes, heldBy, forgets: this.#dueMs <= limits.nowMs, overdueMs };
  }

  /**
   * Runs one pass, or returns null if there is nothing to do. Calls must not overlap. After a crash, recovery completes
   * or rolls back the interrupted pass.
   */
  async run(limits: CompactionLimits, tools: CompactionTools): Promise<PassReport | null> {
    const { state, services } = this.parts;
    if (state.settings.minCompactionLagMs > 0 && !(await this.loadTimes())) return null;
    if (!state.settings.cleanupCompact || state.closed) return null;
    const dirtyFrom = this.#dirtyFrom();
    const { segments, heldBy } = this.#compactable(limits, dirtyFrom);
    const end = segments.at(-1)?.next ?? state.segments[0]?.base ?? 0;
    if (end <= dirtyFrom && this.#dueMs > limits.nowMs) return null;
    // After a restart, the high watermark may be stale. A pass that ended below `dirtyFrom` would miss tombstones and
    // lose their deadline.
    if (end < dirtyFrom && heldBy !== "damage") return null;
    // Schedule a retry first: an interrupted pass may leave the log below the dirty ratio, with tombstones still to
    // expire.
    const retryMs = limits.nowMs + RETRY_MS;
    services.checkpoints.recordCompactionDue(state.key, retryMs);
    const { cuts } = state;
    const pass = new CompactionPass(this.parts, { segments, dirtyFrom }, limits, tools).run();
    this.idle = pass.catch(() => undefined); // the error propagates through the await below
    const report = await pass;
    const dueMs = report.awaited > 0 ? retryMs : (report.dueMs ?? Infinity);
    // If the disk is full, the only cost is that the first pass after a restart indexes more keys.
    if (report.ended === null && !state.closed && state.cuts === cuts)
      await unlessExhausted(() => services.checkpoints.saveCleaned(state.key, report.indexedTo, dueMs));
    return report;
  }

  /**
   * The purge offset: expired tombstones and markers may have been removed below it, here or on the replica that this
   * log was copied from. The log has none of the records that they applied to. The limit guards against an entry that
   * 0.6.0 has left behind for an earlier log with this name.
   */
  get purgedTo(): number {
    const { state, services } = this.parts;
    return Math.min(services.checkpoints.purgedTo(state.key), state.compactedTo);
  }

  /** The stored purge offset, which a follower has before it receives the first compacted batch. */
  get adoptedPurgedTo(): number {
    return this.parts.services.checkpoints.purgedTo(this.parts.state.key);
  }

  /** Called before an empty log copies its leader's. On a full disk, the next checkpoint saves the offset. */
  async adoptPurgedTo(to: number): Promise<void> {
    const { state, services } = this.parts;
    assert(state.start === state.end, "only an empty log adopts its leader's purge offset");
    await unlessExhausted(() => services.checkpoints.savePurged(state.key, to));
  }

  /** When the next tombstone or marker expires, by the wall clock. */
  get #dueMs(): number {
    return this.parts.services.checkpoints.compactionDueMs(this.parts.state.key) ?? Infinity;
  }

  /**
   * Sets a missing tombstone deadline, which older builds did not store. Scheduling one pass for when all existing
   * tombstones have expired avoids reading the log at startup.
   */
  #ensureDeadline(): void {
    const { key, closed, settings } = this.parts.state;
    const { checkpoints, world } = this.parts.services;
    if (!closed && (checkpoints.cleanedTo(key) ?? 0) > 0 && checkpoints.compactionDueMs(key) === null)
      checkpoints.recordCompactionDue(key, world.clock.wallMs() + settings.deleteRetentionMs);
  }

  /** First offset that no pass has indexed. */
  #dirtyFrom(): number {
    const { state, services } = this.parts;
    const cleaned = services.checkpoints.cleanedTo(state.key) ?? 0;
    const first = state.segments[0]?.base ?? 0;
    // The checkpoint may belong to an earlier log with the same name.
    return cleaned > state.end || cleaned > state.compactedTo ? first : Math.max(first, cleaned);
  }

  #compactable({ nowMs, upTo }: CompactionLimits, dirtyFrom: number): Compactable<View> {
    const { state, services, writer } = this.parts;
    const { minCompactionLagMs } = state.settings;
    const expiry = expiryOf(services.world);
    const views = state.segments.map((segment): View => {
      const { base, next, bytes, sealed, indexed, written } = segment;
      const isYoungest = next > dirtyFrom && minCompactionLagMs > 0; // otherwise the timestamp is not needed
      const max = isYoungest && sealed ? segment.max : null;
      return {
        segment,
        base,
        next,
        bytes,
        closed: sealed && indexed && written === bytes && next <= state.durableEnd && segment !== writer.writing,
        maxTimestampMs: max === undefined ? Infinity : segment.timeMs(max, expiry),
      };
    });
    const corruptFrom = state.corruption.awaitsReplay
      ? 0
      : (state.corruption.ranges.find((range) => range.next > (state.segments[0]?.base ?? 0))?.base ?? Infinity);
    return compactable(views, { upTo, dirtyFrom, corruptFrom, nowMs, minCompactionLagMs });
  }

  /** Measured from the first dirty batch, as in Kafka. Batches that fill a gap have no timestamp, and do not count. */
  #overdueMs(segments: readonly View[], dirtyFrom: number, nowMs: number): number {
    const { maxCompactionLagMs } = this.parts.state.settings;
    const first = segments.find(({ next, segment }) => next > dirtyFrom && segment.firstTimestampMs >= 0)?.segment;
    if (first === undefined || maxCompactionLagMs >= Number.MAX_SAFE_INTEGER) return 0;
    return Math.max(0, nowMs - first.firstTimestampMs - maxCompactionLagMs);
  }
}
