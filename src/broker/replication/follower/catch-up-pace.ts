/**
 * Paces the fetches from one leader while all fetched partitions are catching up. Each response is one pacing step
 * (log/pace/background-io-pacing-rules.ts). Partitions in tail replication do not use fetches, so a pause does not
 * delay them. Redundancy has priority, so there is no pacing
 *
 *   - while a fetched partition is in sync, is about to join the ISR, or has too few in-sync replicas;
 *   - once a partition has failed to gain on its leader, until it has caught up;
 *   - once an under-replicated partition has been catching up for a minute, because a rolling restart waits for it.
 */
import { replicationFactor } from "../../../controller/metadata/image-interfaces.js";
import type { BrokerDefaults } from "../../../controller/metadata/setting-layers.js";
import { effectiveMinIsr } from "../../../controller/metadata/topic-settings.js";
import { KEEP_UP } from "../../log/pace/background-io-pacing-rules.js";
import { PacedJob } from "../../log/pace/background-io-pacer.js";
import type { FetchReply } from "./fetch-messages.js";
import type { FetchSessionParts } from "./fetch-session-handler.js";
import type { FollowedPartition } from "./followed-partition.js";

/** Progress is compared with the leader's over at least this long. */
const WINDOW_MS = 1_000;
export const UNDER_REPLICATED_PACE_MS = 60_000;
/** Each fetch costs a round trip, so the response size limit is at least one round trip of data at 100 MB/s. */
const BYTES_PER_ROUND_TRIP_MS = 100_000;

export interface CatchUpParts extends FetchSessionParts {
  readonly defaults: BrokerDefaults;
}

interface Position {
  readonly atMs: number;
  readonly end: number;
  readonly leaderEnd: number;
}

/** The position at the start of the current window, or "too slow", which disables pacing. */
type Progress = Position | "too slow";

function nextProgress(before: Progress | undefined, now: Position): Progress {
  if (before === undefined) return now;
  if (before === "too slow" || now.atMs - before.atMs < WINDOW_MS) return before;
  return now.end - before.end >= KEEP_UP * (now.leaderEnd - before.leaderEnd) ? now : "too slow";
}

export class CatchUpPace {
  #maxBytes = Infinity;
  #sentMs = 0;
  readonly #progress = new WeakMap<FollowedPartition, Progress>();
  readonly #startedMs = new WeakMap<FollowedPartition, number>();
  readonly #jobs = new WeakMap<PacedJob["pacer"], PacedJob>();

  constructor(
    readonly parts: CatchUpParts,
    readonly partitions: ReadonlyMap<string, FollowedPartition>,
  ) {}

  /** @returns the size limit for the response */
  beginFetch(): number {
    this.#sentMs = this.parts.world.clock.nowMs();
    return this.#maxBytes;
  }

  /** Called once the response is appended. @returns how long to pause before the next fetch, in milliseconds */
  onFetched(reply: FetchReply, roundTripMs: number): number {
    this.#maxBytes = Infinity;
    const steps = this.#stepsOf(reply);
    if (steps.size === 0) return 0;
    for (const one of this.partitions.values()) if (one.slot === null && !this.#mayWait(one)) return 0;
    const tookMs = Math.max(0, this.parts.world.clock.nowMs() - this.#sentMs - roundTripMs);
    let pauseMs = 0;
    for (const [job, bytes] of steps) {
      pauseMs = Math.max(pauseMs, job.onStep(bytes, tookMs));
      this.#maxBytes = Math.min(this.#maxBytes, job.stepBytes);
    }
    this.#maxBytes = Math.max(this.#maxBytes, Math.ceil(roundTripMs * BYTES_PER_ROUND_TRIP_MS));
    return pauseMs;
  }

  /** Resets the progress of a partition that has left tail replication, because it now starts a new catch-up. */
  forget(one: FollowedPartition): void {
    this.#progress.delete(one);
    this.#startedMs.delete(one);
  }

  /** Records each partition's progress. @returns the bytes of catch-up for each log directory that is pacing */
  #stepsOf(reply: FetchReply): ReadonlyMap<PacedJob, number> {
    const steps = new Map<PacedJob, number>();
    for (const { key, records, highWatermark } of reply.partitions) {
      const one = this.partitions.get(key);
      if (one?.replica.lacksCommitted !== true || records === null || records.length === 0) continue;
      const { log } = one.replica;
      const now = { atMs: this.parts.world.clock.nowMs(), end: log.end, leaderEnd: highWatermark };
      this.#progress.set(one, nextProgress(this.#progress.get(one), now));
      if (!this.#startedMs.has(one)) this.#startedMs.set(one, now.atMs);
      const { pacer } = log;
      if (!pacer.isPacing) continue;
      const job = this.#jobs.get(pacer) ?? new PacedJob(pacer, "catch-up");
      this.#jobs.set(pacer, job);
      steps.set(job, (steps.get(job) ?? 0) + records.length);
    }
    return steps;
  }

  #mayWait(one: FollowedPartition): boolean {
    const { replica } = one;
    if (!replica.lacksCommitted || this.#progress.get(one) === "too slow") return false;
    const { image } = this.parts.coordination;
    const partition = image.topicById(replica.topicId)?.partition(replica.partition) ?? null;
    if (partition === null) return false;
    const elapsedMs = this.parts.world.clock.nowMs() - (this.#startedMs.get(one) ?? Infinity);
    if (partition.isr.length < replicationFactor(partition) && elapsedMs > UNDER_REPLICATED_PACE_MS) return false;
    const minIsr = effectiveMinIsr(image, replica.topic, partition.replicas.length, this.parts.defaults);
    return partition.isr.length >= Math.max(2, minIsr);
  }
}
