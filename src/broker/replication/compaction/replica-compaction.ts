/**
 * Compacts this broker's logs one at a time, dirtiest first. Leaders and followers compact their own copies.
 *
 * Only records below the last stable offset are compacted. A tombstone or transaction marker is removed only after
 * every replica has received it. To verify that, the broker reads its high watermark, confirms its registration with
 * the controller (which brings the metadata up to date), and then checks that all replicas are in sync. A replica that
 * was down for a long time therefore never misses the deletion of a key or the end of a transaction.
 */
import type { CompactionBacklog } from "../../log/compact/log-compaction.js";
import type { CompactionLimits, PassReport } from "../../log/compact/types.js";
import { LogError } from "../../log/partition-log.js";
import { expiryOf } from "../../../platform/world/expiry-clocks.js";
import type { World } from "../../../platform/world/world.js";
import { DeferredTask } from "../deferred-task.js";
import { onCorruption } from "../leader/corrupt-batch-read-handling.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import type { Replica } from "../replica.js";
import { chooseLog, minRatioOf } from "./choose-log.js";
import { IoRate } from "./io-rate.js";

/** The first feature level at which every node can read a log with gaps. */
const FEATURE_LEVEL = 2;
const CONFIRM_MS = 5_000;
/** The delay after a failed pass. It is long because each retry rereads the log up to the point of failure. */
const RETRY_MS = 10 * 60_000;
/** A pass that ran out of disk space is retried early once free space has grown by this fraction of the reserve. */
const RETRY_SHARE = 1 / 16;
/** The maximum duration of one throttling sleep, because shutdown waits for the current sleep. */
const SLEEP_MAX_MS = 100;

export interface LastPass extends PassReport {
  readonly topic: string;
  readonly partition: number;
  readonly tookMs: number;
  readonly overdueMs: number;
}

/** The state of one replica's compaction. */
export interface CompactionState extends Omit<CompactionBacklog, "heldBy"> {
  readonly topic: string;
  readonly partition: number;
  /** Why the oldest uncompacted bytes may not be compacted yet. */
  readonly heldBy:
    Exclude<CompactionBacklog["heldBy"], "transaction or replica"> | "open transaction" | "replica behind";
  /** A description of why the last pass failed, or null. */
  readonly failed: string | null;
}

interface Failure {
  readonly atMs: number;
  readonly why: string;
  /** The free disk space at which the pass is retried without waiting for `RETRY_MS`. */
  readonly retryAtBytes: number;
}

export class ReplicaCompaction {
  /** The last finished pass. */
  last: LastPass | null = null;
  lastEndedMs: number;
  readonly #rate = new IoRate();
  readonly #later: DeferredTask;
  readonly #failed = new Map<string, Failure>();
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
    readonly held: () => Iterable<Replica>,
  ) {
    this.lastEndedMs = world.clock.nowMs();
    this.#later = new DeferredTask(
      world,
      "compaction",
      () => parts.settings.number("log.cleaner.backoff.ms"),
      () => this.#compactAll(),
      expiryOf(world).checks,
    );
  }

  /** Schedules a run, because a log may need compaction now or later. Cheap if a run is already scheduled. */
  consider(): void {
    this.#later.ask();
  }

  /** Starts compaction without waiting for `log.cleaner.backoff.ms`. Called when disk space is low. */
  hurry(): void {
    this.#later.hurry();
  }

  *states(replicas = this.held()): Iterable<CompactionState> {
    for (const replica of replicas) {
      const dirt = replica.log.compaction.backlog(this.#limits(replica, 0));
      if (dirt === null) continue;
      const { topic, partition, key } = replica;
      const waitsFor = replica.lastStable < replica.highWatermark ? "open transaction" : "replica behind";
      const heldBy = dirt.heldBy === "transaction or replica" ? waitsFor : dirt.heldBy;
      yield { topic, partition, ...dirt, heldBy, failed: this.#failed.get(key)?.why ?? null };
    }
  }

  /** Whether the last pass failed for any log. */
  get hasFailures(): boolean {
    return this.#failed.size > 0;
  }

  /** Ends a running pass early, and resolves when it has ended. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#later.close();
  }

  get #isOn(): boolean {
    const { coordination, settings } = this.parts;
    return !this.#closed && coordination.image.featureLevel >= FEATURE_LEVEL && settings.flag("log.cleaner.enable");
  }

  /** Compacts until no log is due. A log whose pass did not finish waits for the next run. */
  async #compactAll(): Promise<void> {
    const seen = new Set<string>();
    while (this.#isOn) {
      const next = chooseLog(await this.#candidates(seen));
      if (next === null || this.#closed) break;
      if (!(await this.#compact(next.replica, next.dirt))) seen.add(next.replica.key);
    }
    for (const { rules } of this.held()) if (rules.log.cleanupCompact) return this.#later.ask();
  }

  async #candidates(seen: ReadonlySet<string>) {
    const slice = this.world.slices.task("compaction planning");
    const candidates = [];
    const nowMs = this.world.clock.nowMs();
    for (const replica of this.held()) {
      const { key, rules, busy, role, log } = replica;
      if (!rules.log.cleanupCompact || busy || role.name === "offline" || seen.has(key)) continue;
      const failed = this.#failed.get(key);
      const hasSpaceNow = log.space.freeBytes >= (failed?.retryAtBytes ?? Infinity);
      if (nowMs - (failed?.atMs ?? -Infinity) < RETRY_MS && !hasSpaceNow) continue;
      if (slice.isOver(log.segments.length)) await slice.next();
      await this.parts.directories.attend(log, log.compaction.loadTimes());
      const dirt = log.compaction.backlog(this.#limits(replica, 0));
      const minRatio = minRatioOf(replica.topic, log.space.level, rules.log.minCleanableDirtyRatio);
      if (dirt !== null) candidates.push({ replica, dirt, minRatio });
    }
    return candidates.filter(({ replica }) => !replica.busy && replica.role.name !== "offline");
  }

  #limits(replica: Replica, forgetBelow: number): CompactionLimits {
    const upTo = replica.mayHideTransaction ? 0 : replica.lastStable;
    return { nowMs: this.world.clock.wallMs(), upTo, forgetBelow };
  }

  /** @returns whether the pass finished and made progress, so that the log may be chosen again immediately */
  async #compact(replica: Replica, dirt: CompactionBacklog): Promise<boolean> {
    const { world } = this;
    const sinceMs = world.clock.nowMs();
    const limits = this.#limits(replica, await this.#replicatedBelow(replica));
    const pass = replica.log.compaction.run(limits, {
      keysMaxBytes: this.parts.settings.number("log.cleaner.dedupe.buffer.size"),
      pace: (bytes) => this.#pace(bytes),
    });
    const { level, freeBytes, reserveBytes } = replica.log.space; // before the pass writes its temporary files
    const report = await this.parts.directories.attend(replica.log, pass);
    if (report === null) return false;
    const { topic, partition, key } = replica;
    this.lastEndedMs = world.clock.nowMs();
    const tookMs = this.lastEndedMs - sinceMs;
    this.last = { ...report, topic, partition, tookMs, overdueMs: dirt.overdueMs };
    this.#logPass(replica, report, tookMs);
    const lackedSpace = level !== "ample" && report.ended?.reason === "full";
    const retryAtBytes = lackedSpace ? freeBytes + Math.max(1, reserveBytes * RETRY_SHARE) : Infinity;
    if (report.ended === null || report.ended.reason === "changed" || report.ended.reason === "stopped")
      this.#failed.delete(key);
    else this.#failed.set(key, { atMs: this.lastEndedMs, why: report.ended.detail, retryAtBytes });
    return report.ended === null && report.indexedTo > report.indexedFrom;
  }

  /** The offset below which every replica has all records. */
  async #replicatedBelow(replica: Replica): Promise<number> {
    const mark = replica.highWatermark;
    if (!(await this.parts.coordination.confirmLease(CONFIRM_MS))) return 0;
    const partition = this.parts.coordination.image.topicById(replica.topicId)?.partition(replica.partition);
    const inSync = partition?.replicas.every((id) => partition.isr.includes(id)) ?? false;
    return inSync && partition?.adding.length === 0 ? mark : 0;
  }

  async #pace(bytes: number): Promise<boolean> {
    const rate = this.parts.settings.number("log.cleaner.io.max.bytes.per.second");
    for (
      let left = this.#rate.waitMs(bytes, rate, this.world.clock.nowMs());
      left > 0 && !this.#closed;
      left -= SLEEP_MAX_MS
    )
      await this.world.clock.sleep(Math.min(left, SLEEP_MAX_MS));
    return this.#isOn;
  }

  #logPass(replica: Replica, report: PassReport, tookMs: number): void {
    const { logger } = this.world;
    const { topic, partition } = replica;
    const { ended, bytesBefore, bytesAfter, segmentsBefore, segmentsAfter, keys, keyless, indexedTo: upTo } = report;
    const fields = { topic, partition, upTo, bytesBefore, bytesAfter, segmentsBefore, segmentsAfter, keys, tookMs };
    if (bytesBefore > 0) logger.info(fields, "compacted");
    if (keyless > 0) logger.warn({ topic, partition, records: keyless }, "compaction deleted records without a key");
    if (ended === null || ended.reason === "changed" || ended.reason === "stopped") return;
    const { reason, detail, at } = ended;
    logger.warn({ topic, partition, reason, detail, at }, "compaction of this log stopped, retrying later");
    if (reason === "unindexed abort" && at !== null && !replica.log.isClosed) replica.log.repair.markUnindexed(at);
    if (reason === "damage" && at !== null)
      onCorruption(this.world, replica, new LogError("corrupt-batch", detail, at), replica.log.start);
  }
}
