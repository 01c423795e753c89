/** Plans reads of recent records immediately, and defers the planning of those that may have to wait for the disk. */
import { offset } from "../../../platform/base/branded-id-types.js";
import type { LogState } from "../log-state.js";
import type { Segment } from "../segment.js";
import { LogError, type LentBytes, type ReadPlan } from "../types.js";
import type { IndexVerifier } from "./index-verifier.js";
import { segmentOf } from "./find-batch.js";
import { planNewest, planRead, type PlanOptions } from "./locate-batches-to-read.js";
import { StaleSearch } from "./sync-or-async-search.js";
import { readLater } from "./pooled-buffer-reads.js";

/** The limit on synchronous reads per search, even in cached files. A huge `index.interval.bytes` can exceed it. */
const HOT_READS_MAX = 64;

export class ReadPlanner {
  /** Caches the last deferred plan that found no records, because an estimate cannot show that the reader must wait. */
  #empty: { readonly key: string; readonly plan: ReadPlan } | null = null;

  constructor(
    readonly state: LogState,
    readonly checks: IndexVerifier,
  ) {}

  plan(from: number, options: PlanOptions): ReadPlan {
    const { state } = this;
    if (!(from >= state.start && from <= state.end))
      throw new LogError(
        "offset-out-of-range",
        `offset ${from} is outside the log's range [${state.start}, ${state.end}]`,
        from,
      );
    const newest = planNewest(state, from, options);
    if (newest !== null) return newest;
    const readsMax = options.defersCold !== true ? Infinity : state.isHot(from) ? HOT_READS_MAX : 0;
    const plan = state.services.searches.within(readsMax, planRead(state, from, options));
    if (plan !== undefined) return plan;
    return this.#empty?.key === this.#keyOf(from, options) ? this.#empty.plan : this.#estimate(from, options);
  }

  /** Carries out a plan through the thread pool. */
  read(plan: ReadPlan): Promise<LentBytes> {
    const { services, bookmarks, layout } = this.state;
    services.cacheTraffic.bytes += plan.bytes;
    return readLater(plan, services.buffers, (header) => bookmarks.note(plan, header, layout));
  }

  #estimate(from: number, options: PlanOptions): ReadPlan {
    const { state } = this;
    const { segments, cuts, swaps, compactedTo, producers } = state;
    const first = segmentOf(segments, from);
    let available = 0;
    for (let i = first; i < segments.length && available < options.maxBytes; i++)
      available += (segments[i] as Segment).written;
    // Further compaction invalidates the plan, because a follower assumes that compaction has only removed records
    // below the high watermark in its fetch response.
    const isCompactedFurther = () => state.swaps !== swaps && state.compactedTo !== compactedTo;
    // A repair's replay may reveal an open transaction below `upTo`.
    const isSameLog = () => !state.closed && state.cuts === cuts && state.producers === producers;
    const isValid = () => isSameLog() && from >= state.start && !isCompactedFurther();
    return {
      ranges: [],
      bytes: Math.max(1, Math.min(available, options.maxBytes)),
      begin: offset(from),
      next: offset(from),
      full: available >= options.maxBytes || first < segments.length - 1,
      isEmpty: false,
      fromDisk: true,
      stamps: null,
      deferred: (use) => this.#locate(from, options, isValid, use),
    };
  }

  async #locate<T>(
    from: number,
    options: PlanOptions,
    isValid: () => boolean,
    use: (plan: ReadPlan) => T | Promise<T>,
  ) {
    const { state } = this;
    while (isValid()) {
      await this.checks.repair(state.segments[segmentOf(state.segments, from)] as Segment);
      const { layout } = state;
      const isCurrent = () => isValid() && state.layout === layout;
      try {
        const plan = await state.services.searches.later(planRead(state, from, options), isCurrent);
        if (!isCurrent()) continue;
        if (plan.isEmpty) this.#empty = { key: this.#keyOf(from, options), plan };
        return use({ ...plan, fromDisk: true });
      } catch (error) {
        if (!(error instanceof StaleSearch)) throw error;
      }
    }
    return null;
  }

  #keyOf(from: number, { upTo, maxBytes, wholeFirstBatch, skipsEmpty }: PlanOptions): string {
    const { layout, corruption } = this.state;
    return [layout, corruption.ranges.length, from, upTo, maxBytes, wholeFirstBatch, skipsEmpty].join();
  }
}
