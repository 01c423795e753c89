/**
 * Drives one replica of a tiered topic. Its jobs run independently, so that a failing upload delays neither retention
 * nor the deletion of local segments.
 */
import { conditionOf } from "../../controller/metadata/replica-disk-condition.js";
import { pendingFrom, type TierRow } from "../../controller/metadata/tier-table.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import { divergesFrom } from "../replication/leader/align-with-tier.js";
import type { Replica } from "../replication/replica.js";
import type { TopicRules } from "../replication/topic-rules.js";
import { storeError } from "./bucket.js";
import { decideLocalDeletion, type LocalFacts, presentEnd, uploadedEnd } from "./decide-local-deletion.js";
import { findLoss } from "./find-loss.js";
import { lossOf, nextObjectsState, type ObjectsEvent, type ObjectsState } from "./objects-state.js";
import { type JobParts, PartitionJobs } from "./partition-jobs.js";
import { partitionStatus, type TierStatus } from "./partition-status.js";
import type { RemoteLog } from "./remote-log.js";
import { dueSegments, type LocalSegment, mustRoll, type TierRules, tierRules } from "./segment-rules.js";
import { type LeaderParts, type LedPartition, TierLeader } from "./tier-leader.js";

/** A check that cannot wait for the end of an outage gives up after two such intervals without any response. */
const SILENCE_MS = 2_500;
/** Or after this many attempts in which every request has failed. */
const URGENT_ATTEMPTS = 3;
/** How long one check decides whether followers skip or discard uploaded records. */
const SKIP_CHECK_VALID_MS = { known: 10_000, failed: 3_000 };
/** A replica lists the objects of its local segments at this interval, in rounds of the cleaner. An hour by default. */
const AUDIT_ROUNDS = 12;

export interface PartitionParts extends LeaderParts, Pick<JobParts, "slots"> {
  /** Schedules a call of `check`. */
  readonly recheck: (partition: TieredPartition) => void;
}

export class TieredPartition implements LedPartition {
  readonly jobs: PartitionJobs;
  #objects: ObjectsState = { name: "intact" };
  /** Belongs to the replica's current or latest role as leader. */
  #leader: TierLeader | null = null;
  #rules: { readonly from: TopicRules; readonly rules: TierRules } | null = null;
  /** This broker has read a manifest with this end, which proves that it uses the same bucket as the leader. */
  #verifiedEnd = 0;
  #auditedMs: number;
  /** The latest check for `skippableEnd`. */
  #skipCheck: "running" | { readonly endedMs: number; readonly isKnown: boolean } | null = null;
  /** The wall time of the last periodic check. */
  #periodicMs = -Infinity;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: PartitionParts,
    readonly replica: Replica,
    readonly remote: RemoteLog,
    public row: TierRow,
  ) {
    this.#auditedMs = world.clock.nowMs();
    this.jobs = new PartitionJobs(world, {
      slots: parts.slots,
      perform: async (job) => this.isIdle && (await parts.directories.attend(replica.log, job())),
      onEnd: () => parts.recheck(this),
    });
  }

  get objects(): ObjectsState {
    return this.#objects;
  }

  /** Local segments below this offset are in the bucket, as far as this replica knows. */
  get deletableEnd(): number {
    return uploadedEnd(this.#facts);
  }

  get isIdle(): boolean {
    return !this.#closed && !this.replica.busy && !this.replica.log.isClosed && this.replica.role.name !== "offline";
  }

  get status(): TierStatus {
    return partitionStatus(this, this.world.clock.wallMs());
  }

  get settings(): TierRules {
    const { rules: from, topic } = this.replica;
    const { coordination, defaults } = this.parts;
    if (this.#rules?.from !== from)
      this.#rules = { from, rules: tierRules(effectiveTopicSettings(coordination.image, topic, defaults)) };
    return this.#rules.rules;
  }

  due(upTo: number = this.replica.lastStable): readonly LocalSegment[] {
    const { log } = this.replica;
    const from = Math.max(pendingFrom(this.row), log.start);
    const isUrgent = log.space.level !== "ample";
    return dueSegments(log.segments, this.settings, { from, upTo, nowMs: this.world.clock.wallMs(), isUrgent });
  }

  /** Starts the jobs that have work to do. */
  check(): void {
    if (!this.isIdle) return;
    const { replica, row, remote, jobs } = this;
    const leader = this.#currentLeader();
    const step = leader?.nextStep ?? "none";
    if (leader === null) for (const name of ["upload", "expire"] as const) jobs.forgetFailures(name);
    else if (step === "await-roll")
      this.parts.recheck(this); // the end of a roll causes no notification
    else if (step !== "none") jobs.start("upload", () => leader.upload());
    if (jobs.hasFailed("expire")) this.checkRetention();
    if (remote.lost.of(row).length === 0) jobs.forgetFailures("reread");
    else jobs.start("reread", () => remote.lost.reread(this.row));
    const { expiredEnd, offloadEnd } = this.#deletion;
    if (offloadEnd > replica.log.start || this.#mustVerify) jobs.start("verify", () => this.#offload());
    if (expiredEnd > replica.log.start || this.#mustRoll) jobs.start("trim", () => this.#trim());
  }

  checkPeriodically(): void {
    this.#periodicMs = this.world.clock.wallMs();
    this.parts.recheck(this);
  }

  checkRetention(): void {
    const leader = this.#currentLeader();
    if (leader !== null && !this.replica.log.repair.holdsStart) this.jobs.start("expire", () => leader.expire());
  }

  async commitStart(start: number, timeoutMs: number): Promise<boolean> {
    return (await this.#currentLeader()?.commitStart(start, timeoutMs)) ?? this.row.start >= start;
  }

  async discard(generation: number, timeoutMs: number): Promise<boolean> {
    this.parts.recheck(this);
    return (await this.#currentLeader()?.discard(generation, timeoutMs)) ?? false;
  }

  /** Only a nearly full disk cannot wait for the end of an outage. @returns how much of the log below `end` may go */
  async confirmUploaded(end: number): Promise<number> {
    const outcome = await this.#checkUrgently(end);
    const isKnown = outcome === "checked" || (outcome === "outage" && this.replica.log.space.level !== "ample");
    return this.#closed || !isKnown ? 0 : Math.min(end, presentEnd(this.row, this.#objects));
  }

  /** The end of the uploaded records that a follower need not have. Null until their objects are checked. */
  skippableEnd(): number | null {
    const { clock } = this.world;
    const check = this.#skipCheck;
    if (check === "running") return null;
    if (check !== null && clock.nowMs() - check.endedMs < SKIP_CHECK_VALID_MS[check.isKnown ? "known" : "failed"])
      return check.isKnown ? presentEnd(this.row, this.#objects) : 0;
    this.#skipCheck = "running";
    const checking = this.#checkUrgently(this.row.end).then((outcome) => {
      this.#skipCheck = { endedMs: clock.nowMs(), isKnown: outcome === "checked" };
    });
    this.world.own(checking, "checking objects for a follower");
    return null;
  }

  onObjects(event: ObjectsEvent): void {
    const before = this.#objects.name;
    const after = (this.#objects = nextObjectsState(this.#objects, event));
    if (after.name !== before) this.parts.recheck(this);
    if (after.name !== "lost" || before === "lost") return;
    const { base: from, next: to, detail } = after.loss;
    this.world.logger.warn(
      { log: this.replica.log.key, from, to, detail },
      "the bucket has lost objects: keeping their local segments until the leader has uploaded them again",
    );
  }

  close(): void {
    this.#closed = true;
  }

  #currentLeader(): TierLeader | null {
    const { role } = this.replica;
    if (role.name !== "leader") this.#leader = null;
    else if (this.#leader?.role !== role) this.#leader = new TierLeader(this.world, this.parts, this, role);
    return this.#leader;
  }

  get #facts(): LocalFacts {
    const { row, replica, remote } = this;
    const { log, highWatermark } = replica;
    const sharesBucket = remote.bucket.store !== null && !divergesFrom(log, row);
    return {
      row,
      objects: this.#objects,
      segments: log.segments,
      durableEnd: log.durableEnd,
      highWatermark,
      sharesBucket,
    };
  }

  get #deletion() {
    return decideLocalDeletion(this.#facts, {
      rules: this.settings,
      nowMs: this.world.clock.wallMs(),
      isLeader: this.replica.role.name === "leader",
      awaitsFollower: this.#awaitsFollower,
    });
  }

  get #awaitsFollower(): boolean {
    const { image } = this.parts.coordination;
    const { role, topicId, partition } = this.replica;
    const state = role.name === "leader" ? image.topicById(topicId)?.partition(partition) : null;
    if (state == null) return false;
    const canCatchUp = (id: NodeId) =>
      image.broker(id)?.fenced === false && ["online", "slow"].includes(conditionOf(state, id));
    return state.replicas.some((id) => !state.isr.includes(id) && canCatchUp(id));
  }

  get #mustVerify(): boolean {
    const isManifestUnreadable = this.remote.lost
      .of(this.row)
      .some(({ manifest, page }) => manifest !== undefined && page === undefined);
    return (
      this.#objects.name !== "intact" || this.#verifiedEnd < this.row.end || isManifestUnreadable || this.#mustAudit
    );
  }

  get #mustAudit(): boolean {
    const isDue = this.world.clock.nowMs() - this.#auditedMs >= AUDIT_ROUNDS * this.parts.cleaner.roundMs;
    return isDue && this.replica.log.start < this.row.end;
  }

  /** Checks the objects, and then deletes the segments that local retention no longer keeps. */
  async #offload(): Promise<void> {
    const { log } = this.replica;
    const [{ offloadEnd }, isAudit] = [this.#deletion, this.#mustAudit];
    await this.#checkObjects(offloadEnd, isAudit ? this.row.end : offloadEnd);
    if (isAudit) this.#auditedMs = this.world.clock.nowMs();
    // The settings may have changed meanwhile, and the check may have found a loss.
    const checkedEnd = Math.min(offloadEnd, this.#deletion.offloadEnd);
    if (this.isIdle && checkedEnd > log.start) await log.dropLocal(checkedEnd);
    const loss = lossOf(this.#objects);
    if (loss !== null) throw new ObjectStoreError("missing", loss.detail);
  }

  /** Checks the objects of the local segments below `end`. @returns "failed" if the bucket answers other requests */
  async #checkUrgently(end: number): Promise<"checked" | "failed" | "outage"> {
    const { bucket, path } = this.remote;
    const { get, list } = bucket.counts;
    let silences = 0;
    const check = async () => {
      for (let attempts = 0; attempts < URGENT_ATTEMPTS && silences < 2; attempts++) {
        const error = await this.#checkObjects(end, end).catch(storeError);
        if (error === undefined) return "checked";
        if (error.code === "no-bucket" || (await bucket.answersReads(path))) return "failed";
      }
      return "outage";
    };
    const checking = this.parts.slots.verify.run(check);
    while (silences < 2) {
      const responses = get.bytes + list.requests;
      const outcome = await within(this.world.clock, SILENCE_MS, checking, "late" as const);
      if (outcome !== "late") return outcome;
      silences = get.bytes + list.requests === responses ? silences + 1 : 0;
    }
    this.onObjects({ is: "check-failed" });
    // One stalled request, or a wait for a slot, is as silent as an outage.
    for (let attempts = 0; attempts < URGENT_ATTEMPTS; attempts++) {
      const answers = await within(this.world.clock, SILENCE_MS, bucket.answersReads(path), "late" as const);
      if (answers === "late") break;
      if (answers) return "failed";
    }
    return "outage";
  }

  /** @param deletedEnd the segments below this offset are about to be deleted. @throws ObjectStoreError */
  async #checkObjects(deletedEnd: number, listedEnd: number): Promise<void> {
    const { row, remote, replica } = this;
    const exactUpTo = Math.max(deletedEnd, lossOf(this.#objects)?.next ?? 0);
    const upTo = Math.max(exactUpTo, listedEnd);
    const range = { from: replica.log.start, upTo: Math.min(upTo, replica.log.end), exactUpTo };
    const loss = await findLoss(remote, row, range).catch((error: unknown) => {
      this.onObjects({ is: "check-failed" });
      throw error;
    });
    this.onObjects({ is: "checked", upTo, loss });
    if (loss?.kind === "manifest") return;
    this.#verifiedEnd = row.end;
    this.parts.location.onRead(row);
  }

  get #mustRoll(): boolean {
    const { segments, start, space } = this.replica.log;
    const active = segments.at(-1) as LocalSegment;
    // Checking the age after each append would give every batch its own segment if local.retention.ms is short.
    const atMs = Math.min(this.#periodicMs, this.world.clock.wallMs());
    return space.level !== "none" && mustRoll(active, this.settings, start, atMs);
  }

  async #trim(): Promise<void> {
    const { log } = this.replica;
    if (this.#mustRoll) await log.closeSegment();
    if (this.isIdle) await log.dropLocal(this.#deletion.expiredEnd);
  }
}
