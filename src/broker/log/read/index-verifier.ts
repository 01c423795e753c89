/**
 * Loads the largest timestamps of a log's segments, and rebuilds indexes that are found to be corrupt. A rebuild waits
 * for the log's serial queue, so tasks in that queue must not await these methods.
 */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { LogTaskQueue } from "../log-task-queue.js";
import type { LogState } from "../log-state.js";
import { Segment } from "../segment.js";
import { segmentOf } from "./find-batch.js";
import { checkMax, checkMaxForDeletion } from "./max-timestamp-check.js";
import { mustReachNext } from "./segment-end.js";
import { VerifiedHeaderWalk, type WalkedSegment } from "./verified-header-walk.js";
import { StaleSearch, unlessCorrupt, type Search } from "./sync-or-async-search.js";

/** On a full disk a rebuilt index stays in memory, and therefore has at most this many entries. */
const ENTRIES_IN_MEMORY_MAX = 1024;

export class IndexVerifier {
  /** Searches and the preload go through the segments in the same order, so they share the load in progress. */
  #loading: { readonly segment: Segment; readonly done: Promise<void> } | null = null;

  constructor(
    readonly state: LogState,
    readonly taskQueue: LogTaskQueue,
  ) {}

  /** Ensures that `segment.max` is loaded, unless the segment has been removed from the log. */
  loadMax(segment: Segment): Promise<void> {
    if (this.#loading?.segment !== segment)
      this.#loading = { segment, done: this.#load(segment).finally(() => (this.#loading = null)) };
    return this.#loading.done;
  }

  async #load(segment: Segment): Promise<void> {
    const wasOpen = segment.file.isOpen;
    while (segment.max === undefined && this.#holds(segment)) await this.#check(segment, "partial");
    if (!wasOpen && segment.sealed && !segment.file.dirty) segment.file.close();
  }

  /** Verifies a segment's largest timestamp before time-based retention deletes the segment. */
  async verifyMax(segment: Segment, depth: "complete" | "every-batch"): Promise<void> {
    if (segment.maxCheck === "partial" && segment.written === segment.bytes) await this.#check(segment, depth);
  }

  /** Loads the largest timestamps ahead of the first search by time, until `isWanted` returns false. */
  async preload(isWanted: () => boolean): Promise<void> {
    for (const segment of this.state.segments.filter((one) => one.max === undefined && !needsRebuild(one)))
      if (isWanted()) await this.loadMax(segment);
  }

  /**
   * Rebuilds the indexes if a search by time would skip one of these batches, which reveals lost time index entries.
   * @param batches consecutive verified batches of one segment
   */
  async verifyTimes(batches: readonly BatchHeader[]): Promise<void> {
    const { segments, services } = this.state;
    const segment = batches[0] && segments[segmentOf(segments, batches[0].baseOffset)];
    if (segment === undefined) return;
    await this.loadMax(segment);
    if (segment.wasReindexed || !this.#holds(segment)) return;
    const { times } = segment;
    function* check(of: Segment): Search<void> {
      let newestMs = -1;
      for (const [i, { maxTimestamp, lastOffset }] of batches.entries()) {
        // Whatever hides a batch also hides an earlier, newer batch, or a next batch that is at least as new.
        if (maxTimestamp <= newestMs || maxTimestamp <= (batches[i + 1]?.maxTimestamp ?? -1)) continue;
        newestMs = maxTimestamp;
        const older = yield* times.findLast(services.indexes.source(of, times), (one) => one.timestampMs < newestMs);
        const isAboveMax = of.max !== undefined && newestMs > (of.max?.timestampMs ?? -1);
        if (isAboveMax || (older?.entry.offset ?? -1) >= lastOffset) times.needsRebuild = true;
      }
    }
    await services.searches.later(check(segment), this.#guard(segment)).catch(ignoreStale);
    await this.repair(segment);
  }

  async repair(segment: Segment): Promise<void> {
    if (!needsRebuild(segment)) return;
    await this.state.services.indexes.rebuilds.run(async () => {
      if (needsRebuild(segment)) await this.#rebuild(segment).catch(ignoreStale);
    });
  }

  async #check(segment: Segment, depth: "complete" | "every-batch" | "partial"): Promise<void> {
    const { indexes, searches } = this.state.services;
    const { times, max: known } = segment;
    function* check(): Search<void> {
      const max = known === undefined ? yield* times.lastSaved(indexes.source(segment, times)) : known;
      if (needsRebuild(segment)) return;
      const walk = new VerifiedHeaderWalk(indexes, asWritten(segment));
      const checked = yield* depth === "partial"
        ? checkMax(walk, max, depth)
        : checkMaxForDeletion(walk, times, max, depth);
      if (checked === "wrong") times.needsRebuild = true;
      else {
        if (segment.max === undefined) segment.max = max;
        segment.maxCheck = checked;
      }
    }
    await searches.later(check(), this.#guard(segment)).catch(ignoreStale);
    await this.repair(segment);
  }

  /** Rebuilds a segment's indexes. Batches appended meanwhile get no entries, which only slows searches among them. */
  async #rebuild(segment: Segment): Promise<void> {
    const { services, indexIntervalBytes, key } = this.state;
    const isCurrent = this.#guard(segment);
    const rebuilt = new Segment(segment.base, segment.file, { next: segment.base, bytes: 0 });
    const intervalBytes = Math.max(
      indexIntervalBytes,
      services.diskSpace.isFull ? segment.written / ENTRIES_IN_MEMORY_MAX : 0,
    );
    const walk = new VerifiedHeaderWalk(services.indexes, asWritten(segment));
    const minNext = mustReachNext(this.state, segment) ? segment.next : 0;
    const walked = await services.searches.later(unlessCorrupt(indexAll(walk, rebuilt, intervalBytes)), isCurrent);
    const isWhole = walked !== null && rebuilt.next >= minNext;
    if (!isCurrent()) return;
    // Records after a corrupt header or a lost end are unreadable, so assume that they are as recent as the last write.
    if (!isWhole && segment.max === undefined)
      rebuilt.max = {
        timestampMs: Math.max(rebuilt.max?.timestampMs ?? 0, segment.lastAppendMs),
        offset: rebuilt.next,
      };
    const last = rebuilt.max ?? null;
    rebuilt.seal();
    if ((last?.timestampMs ?? -1) >= (segment.max?.timestampMs ?? -1)) segment.max = last;
    segment.maxCheck = isWhole ? "complete" : "unreadable";
    // Batches after a corrupt header can be reached only through the old offset index.
    const keepsOffsets = !isWhole && !segment.offsets.needsRebuild;
    await this.taskQueue.unlessWaiting(async () => {
      if (!isCurrent()) return;
      const { indexes, diskSpace, world } = services;
      const { max = null, offsets } = segment;
      if (keepsOffsets) rebuilt.offsets = offsets.prefix(offsets.count);
      indexes.releaseSparse(segment);
      segment.setIndexes(rebuilt, last);
      segment.max = max;
      segment.noteMaxTimestamp();
      segment.wasReindexed = true;
      world.logger.info({ log: key, segment: segment.base }, "rebuilt the missing or corrupt indexes of a segment");
      if (!diskSpace.isFull && indexes.tryWrite(segment)) await indexes.sync(segment);
      else indexes.account(segment);
    });
  }

  #holds(segment: Segment): boolean {
    return !this.state.closed && !segment.times.isReleased;
  }

  #guard({ times }: Segment): () => boolean {
    const { state } = this;
    const { cuts } = state;
    return () => !state.closed && state.cuts === cuts && !times.isReleased;
  }
}

function needsRebuild({ offsets, times }: Segment): boolean {
  return offsets.needsRebuild || times.needsRebuild;
}

/** A view that later appends do not change. */
function asWritten({ base, next, file, written, offsets }: Segment): WalkedSegment {
  return { base, next, file, written, offsets };
}

function* indexAll(walk: VerifiedHeaderWalk, into: Segment, intervalBytes: number): Search<true> {
  for (let more = yield* walk.begin(); more; more = yield* walk.next()) {
    yield* walk.confirm();
    into.accept(walk.batch.header, intervalBytes);
  }
  return true;
}

function ignoreStale(error: unknown): void {
  if (!(error instanceof StaleSearch)) throw error;
}
