/**
 * Drives one replica of a tiered topic. Its jobs run independently, so that a failing upload delays neither retention
 * nor the deletion of local segments.
 */
import type { AdminReply, RowUpdate } from "../../controller/coordination/admin-command-types.js";
import { replicationFactor } from "../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../controller/metadata/replica-disk-condition.js";
import { pendingFrom, type TierRow } from "../../controller/metadata/tier-table.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import { backoffMs } from "../../platform/base/backoff.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Semaphore } from "../../platform/base/semaphore.js";
import { isCrowded } from "../../platform/world/disk.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import type { World } from "../../platform/world/side-effects-interface.js";
import { divergesFrom } from "../replication/leader/align-with-tier.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import type { Replica, TopicRules } from "../replication/replica.js";
import type { BlockSource } from "./block-cache.js";
import type { BucketCleaner } from "./bucket-cleaner.js";
import { storeError } from "./bucket.js";
import type { TopicDescription } from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import { findUnknownUpload } from "./restore/compare-histories.js";
import {
  dueSegments,
  localRetentionEnd,
  type LocalSegment,
  mustRoll,
  nextUpload,
  type TierRules,
  tierRules,
} from "./segment-rules.js";
import { findExpired } from "./total-retention.js";
import { bucketIsAhead, Upload, type UploadParts } from "./uploader.js";
import { extendStreak, type FailureStreak, isPersistent, type TierProblem, UploadStopped } from "./tier-problems.js";

const COMMIT_ATTEMPT_MS = 5_000;
const RETRY = { firstMs: 250, maxMs: 15_000 };

export interface PartitionParts extends UploadParts, Pick<ReplicaManagerParts, "nodeId" | "defaults"> {
  /** Limits how many partitions run each job concurrently. */
  readonly slots: Readonly<Record<JobName, Semaphore>>;
  readonly cleaner: BucketCleaner;
  /** Schedules a call of `check`. */
  readonly recheck: (partition: TieredPartition) => void;
}

type JobName = "upload" | "expire" | "verify" | "trim" | "reread";

export interface TierStatus {
  readonly localBytes: number;
  readonly remoteBytes: number;
  /** The closed segments whose upload is due, and the time since the last append to the oldest. */
  readonly lagSegments: number;
  readonly lagBytes: number;
  readonly lagMs: number;
  /** Why a job of this replica fails, or null. */
  readonly problem: string | null;
  /** The gravest problem that retries have not resolved, or null. */
  readonly lasting: TierProblem | null;
}

export class TieredPartition implements BlockSource {
  readonly #running = new Set<JobName>();
  readonly #failures = new Map<JobName, FailureStreak & { readonly count: number }>();
  #rules: { readonly from: TopicRules; readonly rules: TierRules } | null = null;
  /** The start and topic in the manifest that this leader last committed. Null if it must write another. */
  #described: string | null = null;
  /** This broker has read a manifest with this end, which proves that it uses the same bucket as the leader. */
  #verifiedEnd = 0;
  /** The bucket has responded, but without an intact manifest. */
  #isManifestLost = false;
  /** The last leader epoch in which this replica searched for unknown uploads, and the generation that it found. */
  #searched: { readonly epoch: number; readonly unknown: number | null } | null = null;
  /** The wall time of the last periodic check. */
  #periodicMs = -Infinity;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: PartitionParts,
    readonly replica: Replica,
    readonly remote: RemoteLog,
    public row: TierRow,
  ) {}

  /** Local segments below this offset are in the bucket. During an outage, the committed row is the only evidence. */
  get deletableEnd(): number {
    const { log, highWatermark } = this.replica;
    if (this.remote.bucket.store === null || this.#isManifestLost || divergesFrom(log, this.row)) return 0;
    // The snapshot that replaces a segment's producer state is durable once its roll has ended.
    const rolledEnd = log.segments.findLast(({ indexed }) => indexed)?.next ?? 0;
    return Math.min(this.row.end, highWatermark, log.durableEnd, rolledEnd);
  }

  get isIdle(): boolean {
    return !this.#closed && !this.replica.busy && !this.replica.log.isClosed && this.replica.role.name !== "offline";
  }

  get status(): TierStatus {
    const due = this.#due(Infinity);
    const nowMs = this.world.clock.wallMs();
    return {
      localBytes: this.replica.log.bytes,
      remoteBytes: this.row.bytes,
      lagSegments: due.length,
      lagBytes: due.reduce((sum, { bytes }) => sum + bytes, 0),
      lagMs: Math.max(0, nowMs - (due[0]?.lastAppendMs ?? nowMs)),
      problem: [...this.#failures.values()].find(({ message }) => message !== "")?.message ?? null,
      lasting: this.remote.bucket.store === null ? null : this.#lastingProblem,
    };
  }

  get #lastingProblem(): TierProblem | null {
    // A follower that misses the manifest may be using the wrong bucket, which is no reason to delete records.
    const isLeader = this.replica.role.name === "leader";
    const loss = this.remote.lost
      .of(this.row)
      .find((one) => one.isConfirmed && (isLeader || one.manifest === undefined));
    if (loss !== undefined) return { code: "object-lost", detail: loss.message, lostEnd: loss.end };
    for (const name of ["upload", "expire", "verify"] as const) {
      const failure = this.#failures.get(name);
      if (failure !== undefined && isPersistent(failure))
        return { code: name === "upload" ? "upload-failing" : "bucket-failing", detail: failure.message };
    }
    return null;
  }

  /** Starts the jobs that have work to do. */
  check(): void {
    if (!this.isIdle) return;
    const { replica, row } = this;
    if (replica.role.name !== "leader") for (const name of ["upload", "expire"] as const) this.#failures.delete(name);
    else if (this.#mustUpload) this.#start("upload", () => this.#upload());
    if (this.#failures.has("expire")) this.checkRetention();
    if (this.remote.lost.of(row).length === 0) this.#failures.delete("reread");
    else this.#start("reread", () => this.remote.lost.reread(this.row));
    if (this.#verifiedEnd < row.end) this.#start("verify", () => this.#verify());
    if (this.#localStart > replica.log.start || this.#mustRoll) this.#start("trim", () => this.#trim());
  }

  checkPeriodically(): void {
    this.#periodicMs = this.world.clock.wallMs();
    this.parts.recheck(this);
  }

  checkRetention(): void {
    if (this.replica.role.name === "leader") this.#start("expire", () => this.#expire());
  }

  commitStart(start: number, timeoutMs: number): Promise<boolean> {
    return this.#commit({ op: "start", start }, () => this.row.start >= start, timeoutMs);
  }

  close(): void {
    this.#closed = true;
  }

  get #settings(): TierRules {
    const { rules: from, topic } = this.replica;
    const { coordination, defaults } = this.parts;
    if (this.#rules?.from !== from)
      this.#rules = { from, rules: tierRules(effectiveTopicSettings(coordination.image, topic, defaults)) };
    return this.#rules.rules;
  }

  get #topic(): TopicDescription {
    const { image } = this.parts.coordination;
    const { topic: name, topicId, partition, rules } = this.replica;
    const topic = image.topicById(topicId);
    const state = topic?.partition(partition);
    return {
      name,
      partitionCount: topic?.partitionCount ?? 0,
      replicationFactor: state == null ? 0 : replicationFactor(state),
      settings: [...image.config("topic", name)].filter(([setting]) => !setting.endsWith(".throttled.replicas")),
      retentionMs: rules.log.cleanupDelete ? rules.log.retentionMs : -1,
      retentionBytes: rules.log.cleanupDelete ? rules.log.retentionBytes : -1,
    };
  }

  #due(upTo: number = this.replica.lastStable): readonly LocalSegment[] {
    const { log } = this.replica;
    const from = Math.max(pendingFrom(this.row), log.start);
    const isUrgent = log.space.level !== "ample";
    return dueSegments(log.segments, this.#settings, { from, upTo, nowMs: this.world.clock.wallMs(), isUrgent });
  }

  /** A new generation in each leader epoch turns the previous leader's unfinished upload into garbage. */
  get #mustUpload(): boolean {
    const { row, replica } = this;
    if (row.leaderEpoch !== replica.epoch || replica.log.start > pendingFrom(row)) return true;
    if (this.#described !== JSON.stringify([row.start, this.#topic])) return true;
    const [first] = this.#due();
    if (first?.indexed === false) this.parts.recheck(this); // the end of a roll causes no notification
    return first?.indexed === true;
  }

  /** @returns a check that the replica still leads in its current epoch */
  #leadership(): () => boolean {
    const { role } = this.replica;
    return () => this.isIdle && role.name === "leader" && this.replica.role === role;
  }

  async #upload(): Promise<void> {
    const isLeading = this.#leadership();
    if (!isLeading()) return;
    const replaces = this.row.generation;
    this.#described = null;
    if (this.#searched?.epoch !== this.replica.epoch) await this.#protectUnknownUpload(isLeading);
    const unknown = this.#searched?.unknown ?? -1;
    // A restore takes the manifest that reaches furthest, so this leader's uploads would hide the unknown ones.
    if (unknown > replaces && (await this.parts.cleaner.findForeignClaims()).length > 0) throw bucketIsAhead();
    if (!isLeading()) return;
    // Skipping the unknown generations keeps the next leader from suspending deletion again after `tier claim`.
    const generation = Math.max(replaces, unknown) + 1;
    const [upload, due] = [new Upload(this.parts, this, isLeading, generation), nextUpload(this.#due())];
    if (this.#failures.has("upload")) await upload.checkBeforeRetry(due);
    const { row, topic } = await upload.run(due, this.#topic);
    if (isLeading())
      await this.#commit({ op: "manifest", replaces, row }, () => this.row.generation > replaces, Infinity);
    if (this.row.manifest === row.manifest) this.#described = JSON.stringify([row.start, topic]);
  }

  /** The next commit turns later uploads into garbage, so deletion is suspended if they are the only copy. */
  async #protectUnknownUpload(isLeading: () => boolean): Promise<void> {
    const { row, remote, replica, parts } = this;
    this.#searched = null;
    // Nothing is committed over later uploads if the log has a gap, or if the current manifest is lost.
    if (replica.log.start > pendingFrom(row)) return;
    await remote.manifest(row);
    let unknown = await findUnknownUpload(parts, remote, replica, row);
    // An unclean election discards the previous leader's unfinished upload, like the rest of its newest records.
    if (this.#settings.allowsUnclean && unknown === row.generation + 1) {
      this.world.logger.warn({ log: replica.log.key }, "discarding an upload with records that the new leader lacks");
      unknown = null;
    }
    if (unknown !== null && isLeading()) await this.#suspendDeletion();
    if (isLeading()) this.#searched = { epoch: replica.epoch, unknown };
  }

  async #suspendDeletion(): Promise<void> {
    const { row, remote, replica, parts } = this;
    // A deposed leader would mistake its successor's uploads for unknown ones. This update changes nothing.
    const { results } = await this.#send({ op: "start", start: row.start });
    if (results[0]?.error !== "NONE") throw new UploadStopped();
    await parts.cleaner.suspend(remote.prefix);
    this.world.logger.error(
      { topic: replica.topic, partition: replica.partition },
      'the bucket has records that this cluster lacks, so no object is deleted: run "kontiki tier restore --dry-run"',
    );
  }

  #send(change: RowUpdate): Promise<AdminReply> {
    const { topicId, partition, epoch: leaderEpoch } = this.replica;
    const { coordination, nodeId: leader } = this.parts;
    const update = { ...change, topicId, partition, leaderEpoch, leader, prefix: this.remote.prefix };
    return coordination.admin({ kind: "update-tier", update }, COMMIT_ATTEMPT_MS);
  }

  /** Updates are idempotent, so they are resent until the local metadata shows the outcome. */
  async #commit(change: RowUpdate, isDecided: () => boolean, timeoutMs: number): Promise<boolean> {
    const { clock } = this.world;
    const isLeading = this.#leadership();
    const deadline = clock.nowMs() + timeoutMs;
    while (!isDecided() && isLeading()) {
      await this.#send(change);
      if (isDecided() || clock.nowMs() >= deadline) break;
      await clock.sleep(RETRY.firstMs);
    }
    return isDecided();
  }

  async #expire(): Promise<void> {
    const { replica, world } = this;
    const { log, rules } = replica;
    const { cleanupDelete, retentionMs, retentionBytes } = rules.log;
    const isLeading = this.#leadership();
    if (!isLeading() || !cleanupDelete || (retentionMs < 0 && retentionBytes < 0)) return;
    const expired = await findExpired(this, log.retentionFacts());
    const from = log.visibleStart;
    if (expired === null || expired.start <= from || !isLeading() || replica.rules !== rules) return;
    const { start: to, cause } = expired;
    if (!(await this.commitStart(to, 0))) throw new UploadStopped();
    const limit = cause === "retention.ms" ? retentionMs : retentionBytes;
    world.logger.info(
      { log: log.key, from, to, limit: cause, allowed: limit },
      "retention deleted the oldest segments",
    );
    world.events.notePartition(replica, { kind: "log-start-moved", from, to, cause, limit });
  }

  async #verify(): Promise<void> {
    const { row } = this;
    const outcome = await this.remote.manifest(row).catch(storeError);
    if (outcome instanceof ObjectStoreError) {
      this.#isManifestLost ||= outcome.code === "missing" || outcome.code === "corrupt";
      throw outcome;
    }
    this.#isManifestLost = false;
    this.#verifiedEnd = row.end;
  }

  /** A slow follower would otherwise find its position deleted after each restart, and never reach the ISR. */
  get #awaitsFollower(): boolean {
    const { image } = this.parts.coordination;
    const { role, topicId, partition } = this.replica;
    const state = role.name === "leader" ? image.topicById(topicId)?.partition(partition) : null;
    if (state == null) return false;
    const canCatchUp = (id: NodeId) =>
      image.broker(id)?.fenced === false && ["online", "slow"].includes(conditionOf(state, id));
    return state.replicas.some((id) => !state.isr.includes(id) && canCatchUp(id));
  }

  get #localStart(): number {
    const { log, role, highWatermark } = this.replica;
    const upTo = this.#awaitsFollower ? 0 : Math.min(this.deletableEnd, this.#verifiedEnd);
    const retained = localRetentionEnd(log.segments, this.#settings, upTo, this.world.clock.wallMs());
    return role.name === "leader" ? Math.max(retained, Math.min(this.row.start, highWatermark)) : retained;
  }

  get #mustRoll(): boolean {
    const { segments, start, space } = this.replica.log;
    const active = segments.at(-1) as LocalSegment;
    // Checking the age after each append would give every batch its own segment if local.retention.ms is short.
    const atMs = Math.min(this.#periodicMs, this.world.clock.wallMs());
    return space.level !== "none" && mustRoll(active, this.#settings, start, atMs);
  }

  async #trim(): Promise<void> {
    const { log } = this.replica;
    if (this.#mustRoll) await log.closeSegment();
    if (this.isIdle) await log.dropLocal(this.#localStart);
  }

  #start(name: JobName, job: () => Promise<void>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    this.world.own(this.#run(name, job), `tiered storage: ${name}`);
  }

  async #run(name: JobName, job: () => Promise<void>): Promise<void> {
    const { slots, directories, recheck } = this.parts;
    try {
      await slots[name].run(async () => this.isIdle && (await directories.attend(this.replica.log, job())));
      this.#failures.delete(name);
    } catch (error) {
      if (!(error instanceof ObjectStoreError || error instanceof UploadStopped || isCrowded(error))) throw error;
      const count = this.#failures.get(name)?.count ?? 0;
      const streak = extendStreak(this.#failures.get(name), error.message, this.world.clock.nowMs());
      this.#failures.set(name, { ...streak, count: count + 1 });
      await this.world.clock.sleep(backoffMs(count, RETRY, this.world.random.fraction()));
    }
    this.#running.delete(name);
    recheck(this);
  }
}
