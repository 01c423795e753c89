/**
 * Compaction of one log: keeps the newest value of each key, at its offset. The replica decides when (replication/compaction/).
 *
 *   plan-pass.ts         which segments, and how urgently          compactor.ts, batch-fate.ts   rewrites each batch, in a worker thread
 *   compaction-pass.ts   reads and writes, beside the log in use   swap.ts                       crash-safe replacement of segments
 *
 * Two offsets are kept on the disk. Below that of `compacted`, a file in the log's folder, values may have been removed: a follower that truncates its log below it has to copy
 * the whole log again. Below that of `compacted-offset-checkpoint`, in the log directory, a pass is complete: the next one indexes keys from there on.
 */
import { expiryOf } from "../../../platform/world/expiry.js";
import { ifRoom } from "../../../platform/world/full-disk.js";
import { firstTimestamp } from "../recover/resume.js";
import { LogError } from "../types.js";
import type { RunSearch } from "../log-state.js";
import type { Segment } from "../segment.js";
import { CompactionPass } from "./compaction-pass.js";
import type { PassReport, CompactionLimits, CompactionTools, CompactionParts } from "./types.js";
import { compactable, type Compactable, type HeldBy, type SegmentView } from "./plan-pass.js";

export interface CompactionBacklog {
  readonly cleanBytes: number;
  readonly dirtyBytes: number;
  /** Behind them, and not to be compacted yet. */
  readonly heldBytes: number;
  readonly heldBy: HeldBy;
  /** A tombstone or marker has expired, so a pass pays although nothing is dirty. */
  readonly forgets: boolean;
  /** For how long a record has waited beyond max.compaction.lag.ms; 0 without one. */
  readonly overdueMs: number;
}

/** An offline replica may stay so for long, and each pass reads the whole log. */
const RETRY_MS = 10 * 60_000;

type View = SegmentView & { readonly segment: Segment };

export class LogCompaction {
  /** Resolves when the last pass has ended. */
  idle: Promise<unknown> = Promise.resolve();

  constructor(readonly parts: CompactionParts) {}

  /**
   * Reads the timestamps that the compaction lags depend on. Until then `backlog` takes segments from before the last
   * start as young. @returns false if the log was truncated meanwhile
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
      const first = state.segments.find(isDirty);
      if (first !== undefined && first.firstTimestampMs < 0) first.firstTimestampMs = await run(firstTimestamp(first));
    };
    if (maxCompactionLagMs < Number.MAX_SAFE_INTEGER)
      await state.search(loadFirst).catch((error: unknown) => {
        if (!(error instanceof LogError && error.code === "closed")) throw error;
      });
    return state.cuts === cuts;
  }

  /** How much of the log could be compacted now; null where its policy does not ask for that. */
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

  /** Compacts once; null if there is nothing to do. Crash-safe: the next start finishes or undoes an interrupted pass. One at a time. */
  async run(limits: CompactionLimits, tools: CompactionTools): Promise<PassReport | null> {
    const { state, services } = this.parts;
    if (state.settings.minCompactionLagMs > 0 && !(await this.loadTimes())) return null;
    if (!state.settings.cleanupCompact || state.closed) return null;
    const dirtyFrom = this.#dirtyFrom();
    const { segments, heldBy } = this.#compactable(limits, dirtyFrom);
    const end = segments.at(-1)?.next ?? state.segments[0]?.base ?? 0;
    if (end <= dirtyFrom && this.#dueMs > limits.nowMs) return null;
    // After a restart the high watermark may be stale. A pass that stops below it would miss tombstones, and lose their deadline.
    if (end < dirtyFrom && heldBy !== "damage") return null;
    // An interrupted pass may leave the log below the dirty ratio, with tombstones whose time is already running.
    const retryMs = limits.nowMs + RETRY_MS;
    services.checkpoints.recordCompactionDue(state.key, retryMs);
    const { cuts } = state;
    const pass = new CompactionPass(this.parts, { segments, dirtyFrom }, limits, tools).run();
    this.idle = pass.catch(() => undefined); // the caller has the failure
    const report = await pass;
    const dueMs = report.awaited > 0 ? retryMs : (report.dueMs ?? Infinity);
    if (report.ended === null && !state.closed && state.cuts === cuts)
      await ifRoom(() => services.checkpoints.saveCleaned(state.key, report.indexedTo, dueMs)); // else a pass after a restart indexes more than it must
    return report;
  }

  /** When the next tombstone or marker expires, by the wall clock. */
  get #dueMs(): number {
    return this.parts.services.checkpoints.compactionDueMs(this.parts.state.key) ?? Infinity;
  }

  /** Older builds stored no deadline. One pass, after all their tombstones have expired, avoids reading the log at startup. */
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
    return cleaned > state.end || cleaned > state.compactedTo ? first : Math.max(first, cleaned); // the checkpoint may be of an earlier log of this name
  }

  #compactable({ nowMs, upTo }: CompactionLimits, dirtyFrom: number): Compactable<View> {
    const { state, services, writer } = this.parts;
    const { minCompactionLagMs } = state.settings;
    const expiry = expiryOf(services.world);
    const views = state.segments.map((segment): View => {
      const { base, next, bytes, sealed, indexed, written } = segment;
      const isYoungest = next > dirtyFrom && minCompactionLagMs > 0; // otherwise its time does not matter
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
    const damagedFrom = state.damaged.find((place) => place.next > (state.segments[0]?.base ?? 0))?.base ?? Infinity;
    return compactable(views, { upTo, dirtyFrom, damagedFrom, nowMs, minCompactionLagMs });
  }

  /** Measured from the first dirty batch, as in Kafka. */
  #overdueMs(segments: readonly View[], dirtyFrom: number, nowMs: number): number {
    const { maxCompactionLagMs } = this.parts.state.settings;
    const first = segments.find(({ next }) => next > dirtyFrom)?.segment;
    if (first === undefined || maxCompactionLagMs >= Number.MAX_SAFE_INTEGER) return 0;
    return first.firstTimestampMs < 0 ? 0 : Math.max(0, nowMs - first.firstTimestampMs - maxCompactionLagMs);
  }
}
