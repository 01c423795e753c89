/**
 * Uploads and expires a partition's records during one role as leader. It is the only code that commits a row.
 *
 *   searching ──▶ idle ──▶ writing ──commit, or the log has changed──▶ idle
 *                           ▲   │
 *                           └───┘ a failed attempt resumes with the same keys
 */
import type { AdminReply, RowUpdate } from "../../controller/coordination/admin-command-types.js";
import { replicationFactor } from "../../controller/metadata/image-interfaces.js";
import { pendingFrom } from "../../controller/metadata/tier-table.js";
import { assert } from "../../platform/base/assert.js";
import type { World } from "../../platform/world/world.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import type { Replica } from "../replication/replica.js";
import type { BlockSource } from "./block-cache.js";
import type { BucketCleaner } from "./bucket-cleaner.js";
import { decideUpload, type UploadStep } from "./decide-upload.js";
import type { Manifest, TopicDescription } from "./object-formats.js";
import type { ObjectsEvent, ObjectsState } from "./objects-state.js";
import type { PartitionJobs } from "./partition-jobs.js";
import { bucketIsAhead, mayAdoptRewrite, planExtension, type PlanParts } from "./plan-extension.js";
import { planRewrite } from "./plan-rewrite.js";
import { findUnknownUpload } from "./restore/compare-histories.js";
import { unlessLost } from "./restore/search-bucket.js";
import { type LocalSegment, nextUpload, type TierRules } from "./segment-rules.js";
import { UploadStopped } from "./tier-problems.js";
import { findExpired } from "./total-retention.js";
import { Uploader, type UploadParts } from "./uploader.js";

const COMMIT = { attemptMs: 5_000, retryMs: 250 };

export interface LeaderParts extends UploadParts, PlanParts, Pick<ReplicaManagerParts, "nodeId" | "defaults"> {
  readonly cleaner: BucketCleaner;
}

export interface LedPartition extends BlockSource {
  readonly isIdle: boolean;
  readonly settings: TierRules;
  readonly objects: ObjectsState;
  readonly jobs: PartitionJobs;
  /** The closed segments below `upTo`, by default the last stable offset, whose upload is due. */
  due(upTo?: number): readonly LocalSegment[];
  onObjects(event: ObjectsEvent): void;
}

type State =
  /** The bucket may have uploads that the metadata does not know. */
  | { readonly name: "searching" }
  /** `described` is the start and the topic in the manifest that this leader last committed. */
  | { readonly name: "idle"; readonly described: string | null }
  | { readonly name: "writing"; readonly step: UploadStep; readonly upload: Uploader };

export class TierLeader {
  #state: State = { name: "searching" };
  /** The generation of an upload with records that this leader lacks, or -1. */
  #unknown = -1;
  /** An operator has discarded the uploads up to this generation that the row does not reference, or -1. */
  #discarded = -1;

  constructor(
    readonly world: World,
    readonly parts: LeaderParts,
    readonly partition: LedPartition,
    readonly role: Replica["role"],
  ) {}

  /** While this holds, the log has not been truncated. */
  readonly isLeading = (): boolean => this.partition.isIdle && this.partition.replica.role === this.role;

  get nextStep(): UploadStep {
    const { row, objects, replica, remote, jobs } = this.partition;
    const state = this.#state;
    return decideUpload({
      row,
      objects,
      hasLostPage: remote.lost.of(row).some((one) => one.page !== undefined && one.state === "lost"),
      isRebuildStopped: jobs.lostEnd !== undefined,
      leaderEpoch: replica.epoch,
      logStart: replica.log.start,
      isDescribed:
        row.generation > this.#discarded &&
        state.name === "idle" &&
        state.described === JSON.stringify([row.start, this.#topic]),
      firstDue: this.#due[0],
    });
  }

  /** One attempt to commit the next manifest. @throws ObjectStoreError, UploadStopped */
  async upload(): Promise<void> {
    const { partition } = this;
    const { nextStep: step } = this;
    if (!this.isLeading() || (step !== "extend" && step !== "rewrite")) return;
    const replaces = partition.row.generation;
    const adopted = this.#state.name === "searching" ? await this.#protectUnknownUpload(step) : null;
    // A restore takes the manifest that reaches furthest, so this leader's uploads would hide the unknown ones.
    const isBehind = this.#unknown > Math.max(replaces, this.#discarded);
    if (isBehind && (await this.parts.cleaner.findForeignClaims()).length > 0) throw bucketIsAhead();
    if (!this.isLeading()) return;
    const { row, topic } = adopted ?? (await this.#write(step));
    assert(row.generation > replaces, "a manifest follows the generation that it replaces");
    if (this.isLeading())
      await this.#commit({ op: "manifest", replaces, row }, () => partition.row.generation > replaces, Infinity);
    const isCommitted = partition.row.manifest === row.manifest;
    if (this.#state.name !== "searching")
      this.#state = { name: "idle", described: isCommitted ? JSON.stringify([row.start, topic]) : null };
    if (!isCommitted || step !== "rewrite") return;
    partition.remote.lost.forgetLostPages();
    partition.onObjects({ is: "uploaded-again" });
  }

  commitStart(start: number, timeoutMs: number): Promise<boolean> {
    return this.#commit({ op: "start", start }, () => this.partition.row.start >= start, timeoutMs);
  }

  /** Commits a manifest above the generation, so that its uploads are garbage for every later leader too. */
  async discard(generation: number, timeoutMs: number): Promise<boolean> {
    const { clock } = this.world;
    const deadline = clock.nowMs() + timeoutMs;
    const isDone = () => this.partition.row.generation > generation;
    this.#discarded = Math.max(this.#discarded, generation);
    this.partition.jobs.forgetFailures("upload");
    while (!isDone() && this.isLeading() && clock.nowMs() < deadline) await clock.sleep(COMMIT.retryMs);
    return isDone();
  }

  async expire(): Promise<void> {
    const { partition, world } = this;
    const { replica } = partition;
    const { log, rules } = replica;
    const { cleanupDelete, retentionMs, retentionBytes } = rules.log;
    if (!this.isLeading() || !cleanupDelete || (retentionMs < 0 && retentionBytes < 0)) return;
    const expired = await findExpired(partition, log.retentionFacts());
    const from = log.visibleStart;
    if (expired === null || expired.start <= from || !this.isLeading() || replica.rules !== rules) return;
    const { start: to, cause } = expired;
    if (!(await this.commitStart(to, 0))) throw new UploadStopped();
    const limit = cause === "retention.ms" ? retentionMs : retentionBytes;
    world.logger.info(
      { log: log.key, from, to, limit: cause, allowed: limit },
      "retention deleted the oldest segments",
    );
    world.events.notePartition(replica, { kind: "log-start-moved", from, to, cause, limit });
  }

  get #due(): readonly LocalSegment[] {
    return this.partition.replica.mayHideTransaction ? [] : this.partition.due();
  }

  get #topic(): TopicDescription {
    const { image } = this.parts.coordination;
    const { topic: name, topicId, partition, rules } = this.partition.replica;
    const topic = image.topicById(topicId);
    const state = topic?.partition(partition);
    return {
      name,
      partitionCount: topic?.partitionCount ?? 0,
      replicationFactor: state == null ? 0 : replicationFactor(state),
      settings: [...image.config("topic", name)].filter(([setting]) => !setting.endsWith(".throttled.replicas")),
      retentionMs: rules.log.cleanupDelete ? rules.log.retentionMs : -1,
      retentionBytes: rules.log.cleanupDelete ? rules.log.retentionBytes : -1,
      ...(image.tiers.topics.get(topicId)?.sources?.isClaimed === true && { hasClaimedSources: true }),
    };
  }

  async #write(step: "extend" | "rewrite"): Promise<Manifest> {
    const { parts, partition } = this;
    const state = this.#state;
    if (state.name === "writing" && state.step === step && state.upload.isCurrent) return this.#resume(state.upload);
    const plan =
      step === "rewrite"
        ? await planRewrite(parts, partition)
        : await planExtension(parts, partition, nextUpload(this.#due));
    if ("adopted" in plan) return plan.adopted;
    // Skipping the unknown generations keeps the next leader from suspending deletion again after `tier claim`.
    const generation = Math.max(plan.replaced.generation, this.#unknown, this.#discarded) + 1;
    const upload = new Uploader(parts, partition, this.isLeading, { ...plan, generation, topic: this.#topic });
    if (state.name !== "searching") this.#state = { name: "writing", step, upload };
    return this.#resume(upload);
  }

  async #resume(upload: Uploader): Promise<Manifest> {
    const before = upload.progress;
    try {
      return await upload.run();
    } catch (error) {
      if (upload.progress > before) this.partition.jobs.forgetFailures("upload");
      throw error;
    }
  }

  /**
   * The next commit turns later uploads into garbage, so deletion is suspended if they are the only copy.
   * @returns a manifest to commit instead, because it only replaces lost objects
   */
  async #protectUnknownUpload(step: UploadStep): Promise<Manifest | null> {
    const { row, remote, replica, settings } = this.partition;
    this.#unknown = -1;
    // Nothing is committed over later uploads if the log has a gap, or if the current manifest is lost.
    if (replica.log.start > pendingFrom(row)) return null;
    await (step === "rewrite" ? unlessLost(remote.manifest(row)) : remote.manifest(row));
    const generation = Math.max(row.generation, this.#discarded);
    const found = await findUnknownUpload(this.parts, remote, replica, { ...row, generation });
    if (
      found?.rewrittenFrom != null &&
      (await mayAdoptRewrite({ row, remote, replica }, found.later, found.rewrittenFrom))
    ) {
      this.world.logger.warn({ log: replica.log.key }, "adopting a later manifest, which replaces lost objects");
      return found.later;
    }
    let unknown = found?.later.row.generation ?? null;
    // An unclean election discards the previous leader's unfinished upload, like the rest of its newest records.
    if (settings.allowsUnclean && found?.rewrittenFrom === null && unknown === row.generation + 1) {
      this.world.logger.warn({ log: replica.log.key }, "discarding an upload with records that the new leader lacks");
      unknown = null;
    }
    if (unknown !== null && this.isLeading()) await this.#suspendDeletion();
    if (!this.isLeading()) throw new UploadStopped();
    this.#unknown = unknown ?? -1;
    this.#state = { name: "idle", described: null };
    return null;
  }

  async #suspendDeletion(): Promise<void> {
    const { row, remote, replica } = this.partition;
    // A deposed leader would mistake its successor's uploads for unknown ones. This update changes nothing.
    const { results } = await this.#send({ op: "start", start: row.start });
    if (results[0]?.error !== "NONE") throw new UploadStopped();
    await this.parts.cleaner.suspend(remote.prefix);
    this.world.logger.error(
      { topic: replica.topic, partition: replica.partition },
      'the bucket has records that this cluster lacks, so no object is deleted: run "kontiki tier restore --dry-run"',
    );
  }

  #send(change: RowUpdate): Promise<AdminReply> {
    const { replica, remote } = this.partition;
    const { topicId, partition, epoch: leaderEpoch } = replica;
    const { coordination, nodeId: leader } = this.parts;
    const update = { ...change, topicId, partition, leaderEpoch, leader, prefix: remote.prefix };
    return coordination.admin({ kind: "update-tier", update }, COMMIT.attemptMs);
  }

  /** Updates are idempotent, so they are resent until the local metadata shows the outcome. */
  async #commit(change: RowUpdate, isDecided: () => boolean, timeoutMs: number): Promise<boolean> {
    const { clock } = this.world;
    const deadline = clock.nowMs() + timeoutMs;
    while (!isDecided() && this.isLeading()) {
      await this.#send(change);
      if (isDecided() || clock.nowMs() >= deadline) break;
      await clock.sleep(COMMIT.retryMs);
    }
    return isDecided();
  }
}
