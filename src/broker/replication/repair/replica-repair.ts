/** Repairs one replica, in rounds, until it has no corrupt range. decide-repair.ts decides what happens in between. */
import { eligibleReplicas, isUnchecked, standingOf } from "../../../controller/metadata/replica-standing.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { topicSettingText } from "../../../controller/metadata/topic-settings.js";
import { assert } from "../../../platform/base/assert.js";
import { offset, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Semaphore } from "../../../platform/base/semaphore.js";
import { Signal } from "../../../platform/world/signal.js";
import { isCrowded, isFull } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { LogError } from "../../log/partition-log.js";
import type { CorruptSegment } from "../../log/repair/log-repair.js";
import { hasSpace } from "../disks/low-space-write-rules.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import type { Replica } from "../replica.js";
import { BucketProducers } from "./bucket-producers.js";
import { awaitsAnswer, decideRepair, type RepairFacts, type RepairStep } from "./decide-repair.js";
import type { RepairClient, RepairReply } from "./repair-messages.js";
import { hasSource, RepairSources } from "./repair-sources.js";
import { skipMissingFiles } from "./skip-missing-files.js";

const BACKOFF = { firstMs: 50, maxMs: 5_000 } as const;
/** How long a segment is not rewritten after a failure. */
const RETRY_MS = { "no-space": 30_000, unreadable: 10 * 60_000 } as const;

const LOGGED = {
  loss: "corrupt records cannot be replaced in place: leaving the ISR",
  records: 'no replica has supplied the corrupt records yet: start the brokers that are down, or see "kontiki explain"',
  producers:
    'waiting for the producer state of deleted records: restore the awaited broker or bucket. If a broker is permanently lost, run "kontiki brokers unregister"',
} as const;

export interface RepairCounts {
  /** Segments that were rewritten with batches from other replicas. */
  repaired: number;
  repairedBytes: number;
  failed: number;
}

export interface ReplicaRepairParts extends Pick<
  ReplicaManagerParts,
  "nodeId" | "coordination" | "defaults" | "repairClient" | "tier"
> {
  readonly counts: RepairCounts;
  /** Other replicas wait for the results of scans, so scans do not queue behind transfers. */
  readonly scans: Semaphore;
  readonly transfers: Semaphore;
}

export class ReplicaRepair {
  readonly #news: Signal;
  readonly #bucket: BucketProducers;
  #hasNews = false;
  #isStopped = false;
  #abandonQuery: () => void = () => undefined;
  #awaitedSinceMs: number | null = null;
  #failure: { readonly cause: keyof typeof RETRY_MS; readonly untilMs: number } | null = null;
  /** Whether the last attempt began on a full disk. If the attempt itself fills the disk, it has to wait longer. */
  #beganWithoutSpace = false;
  #hasBucketFailed = false;
  /** The eligible replicas before this one's election, which may have ended that although it does not lead yet. */
  #eligibleBefore: readonly NodeId[] = [];
  #lastLogged = "";
  readonly #sinceMs: number;

  constructor(
    readonly world: World,
    readonly replica: Replica,
    readonly parts: ReplicaRepairParts,
  ) {
    this.#news = new Signal(world);
    this.#sinceMs = world.clock.nowMs();
    const isWanted = () => !this.#isStopped && !replica.log.isClosed && replica.log.repair.lacksProducers;
    this.#bucket = new BucketProducers(world, replica, { tier: parts.tier, isWanted, onLoaded: () => this.wake() });
  }

  /** Starts the next round without waiting. */
  wake(): void {
    this.#hasNews = true;
    this.#news.notify();
  }

  onAssigned(partition: PartitionImage): void {
    if (partition.leader !== this.parts.nodeId) this.#eligibleBefore = eligibleReplicas(partition);
  }

  stop(): void {
    this.#isStopped = true;
    this.#abandonQuery();
    this.wake();
  }

  async run(): Promise<void> {
    const unsubscribe = this.replica.log.space.onChange(() => {
      if (this.#hasGainedSpace) this.wake();
    });
    await this.#runRounds().finally(unsubscribe);
  }

  get #hasGainedSpace(): boolean {
    return this.#failure?.cause === "no-space" && this.#beganWithoutSpace && hasSpace(this.replica.log);
  }

  async #runRounds(): Promise<void> {
    const { clock } = this.world;
    await clock.yield(); // corruption is marked in the middle of reads and role changes
    if (!this.#isStopped) await this.replica.log.repair.checkFiles(); // files are rarely lost one at a time
    for (let backoffMs: number = BACKOFF.firstMs; !this.#isStopped && !this.replica.log.isClosed;) {
      this.#hasNews = false;
      const outcome = await this.#round().catch((error: unknown) => this.#onError(error));
      this.replica.onRepairProgress();
      if (outcome === "done" && !this.replica.log.repair.isNeeded) return;
      if (outcome !== "wait" || this.#hasNews) backoffMs = BACKOFF.firstMs;
      if (outcome === "progress") continue;
      await this.#news.wait(backoffMs);
      backoffMs = Math.min(2 * backoffMs, BACKOFF.maxMs);
    }
  }

  async #round(): Promise<"done" | "progress" | "wait"> {
    const { replica, parts } = this;
    const { repair } = replica.log;
    if (this.#hasGainedSpace) this.#failure = null;
    if (this.#failure === null) this.#beganWithoutSpace = !hasSpace(replica.log);
    if (!repair.isNeeded) return repair.finish().then(() => "done");
    await repair.saveMarks();
    const segments = await parts.scans.run(() => repair.locate());
    if (!repair.isNeeded) return "progress";
    const isObsolete = this.#failure?.cause === "unreadable" && repair.isReplayDue;
    if (isObsolete || this.world.clock.nowMs() >= (this.#failure?.untilMs ?? Infinity)) {
      this.#failure = null;
      this.#beganWithoutSpace = !hasSpace(replica.log);
    }
    const sources = await parts.transfers.run(async () => {
      const asked = this.#sources();
      if (asked === null) return "wait";
      const mayImprove = this.#failure === null && !repair.mustRefetch;
      if (!mayImprove) return asked;
      const isImproved = await this.#improve(segments, asked);
      // After a splice, the next round may still have to wait.
      if (!isImproved || asked.awaited.size > 0) repair.awaited = [...asked.awaited];
      return isImproved ? "progress" : asked;
    });
    if (typeof sources === "string") return sources;
    return this.#perform(decideRepair(this.#facts(sources)), segments, sources);
  }

  /** @returns whether anything was repaired */
  async #improve(segments: readonly CorruptSegment[], sources: RepairSources): Promise<boolean> {
    const { replica } = this;
    const { repair } = replica.log;
    if (repair.isReplayDue) {
      const { start } = replica.log;
      if (!(await repair.restoreSnapshot((at) => sources.producers(at)))) return false;
      while (replica.busy) await replica.idle();
      let replay = Promise.resolve();
      await replica.exclusively(() => (replay = repair.replay(start)).catch(() => undefined));
      return replay.then(() => true);
    }
    let isImproved = false;
    for (const segment of segments) {
      if (this.#failure !== null || replica.isRefetching || !(await sources.canImprove(segment))) continue;
      await this.#splice(segment, sources);
      isImproved = true;
    }
    return isImproved;
  }

  async #splice(
    { base, isMissingOldest }: CorruptSegment,
    sources: RepairSources,
    options?: { readonly dropsUnreadable: boolean },
  ): Promise<void> {
    const { replica, world, parts } = this;
    const { topic, partition, log } = replica;
    sources.used.clear();
    const report = await log.repair.splice(
      base,
      (range) => sources.batches(range, isMissingOldest),
      (at) => sources.producers(at),
      options,
    );
    if (!report.isReadable) return this.#fail("unreadable");
    if (report.fetched === null) return;
    const [{ base: from, next: to }, bytes, used] = [report.fetched, report.fetchedBytes, [...sources.used]];
    parts.counts.repaired++;
    parts.counts.repairedBytes += bytes;
    world.events.notePartition(replica, { kind: "damage-repaired", from, to, sources: used });
    world.logger.warn(
      { event: "corruption-repaired", topic, partition, from, to, bytes, sources: used },
      "replaced corrupt or missing records with intact copies from other replicas",
    );
  }

  async #perform(
    step: RepairStep,
    segments: readonly CorruptSegment[],
    sources: RepairSources,
  ): Promise<"progress" | "wait"> {
    const { replica, world } = this;
    const { log, role } = replica;
    const { partition } = sources.parts;
    if (step.do === "wait" || step.do === "report-loss") this.#logOnce(step, sources);
    const { start } = log;
    switch (step.do) {
      case "wait":
        if (!this.#hasNews) log.repair.isExpected = step.isExpected && hasSource(replica, partition.replicas);
        return "wait";
      case "report-loss":
        replica.reportLoss();
        return "wait";
      case "truncate":
        return this.#truncateTorn(step.to, step.resigns && partition.replicas.length > 1);
      case "hand-over": {
        const isCopied = replica.declinedEpoch !== replica.epoch && (await sources.findCopy(step.from));
        const isCurrent = replica.role === role && !replica.busy && log.repair.tornFrom === step.from;
        if (!isCopied || !isCurrent) return "wait";
        replica.declinedEpoch = replica.epoch;
        replica.reportLoss();
        return "wait";
      }
      case "keep":
        log.repair.ruleOutTornBelow(step.to);
        return "progress";
      case "refetch":
        return this.#refetch(segments, sources);
      case "use-bucket": {
        const end = (await this.parts.tier?.confirmUploaded(replica, step.to)) ?? 0;
        this.#hasBucketFailed = end <= step.from;
        // A lost object may end the confirmed offsets before the gap. Deleting those would repair nothing.
        if (end <= step.from || replica.role !== role || replica.busy) return log.start > start ? "progress" : "wait";
        if (role.name === "offline") replica.raiseHighWatermark(Math.min(end, log.end)); // uploaded, so committed
        await log.dropLocal(Math.min(end, log.end));
        return log.start > start ? "progress" : "wait";
      }
      case "raise-start":
        if (step.cause === "peer") replica.raiseHighWatermark(step.to); // only committed records are deleted
        assert(step.cause !== "missing-files" || role.name === "leader", "only a leader skips missing files");
        assert(step.cause === "missing-files" || step.to <= replica.highWatermark, "deleted records are committed");
        if (step.cause === "leader" || step.cause === "peer") await log.raiseStart(offset(Math.min(step.to, log.end)));
        else await skipMissingFiles(world, replica, step.to, partition);
        return log.start > start ? "progress" : "wait";
    }
  }

  async #refetch(segments: readonly CorruptSegment[], sources: RepairSources): Promise<"progress" | "wait"> {
    const { replica, parts } = this;
    const { log, role } = replica;
    if (role.name !== "follower" || replica.isRefetching) return "wait";
    const { end } = log.intact;
    const isWholeLog = end !== log.repair.tornFrom && (replica.rules.compacted || end < log.compactedTo);
    const isVerified = await sources.verify(role.leader, isWholeLog ? log.start : end);
    if (!isVerified || replica.role !== role || log.intact.end !== end || sources.isStale) return "wait";
    // A bad sector has held back the repair of the offsets before the first gap. A refetch would discard the intact
    // batches among them, and the leader has just verified whatever the sector may hold.
    const isSupplied = end < (sources.gaps.find(({ next }) => next > end)?.base ?? end);
    const segment = segments.findLast(({ base }) => base <= end);
    if (isWholeLog || !isSupplied || segment?.hasBadSector !== true) {
      replica.refetch();
      return "wait";
    }
    await parts.transfers.run(() => this.#splice(segment, sources, { dropsUnreadable: true }));
    return "progress";
  }

  async #truncateTorn(to: number, resigns: boolean): Promise<"progress" | "wait"> {
    const { replica, world } = this;
    const { topic, partition, log } = replica;
    assert(replica.role.name === "offline", "a torn write is truncated before the replica leads");
    assert(to >= this.#syncedEnd || this.#acceptsLoss, "only an unclean election truncates committed records");
    world.logger.warn({ topic, partition, from: log.end, to }, "truncating a write that a power loss has torn");
    if (resigns) replica.declinedEpoch = replica.epoch;
    await replica.exclusively(() => log.truncateTorn(offset(to)));
    if (resigns) replica.reportLoss();
    return log.end > to ? "wait" : "progress";
  }

  #facts({ gaps: all, parts: { partition } }: RepairSources): RepairFacts {
    const { role, log, tier, highWatermark } = this.replica;
    const { nodeId: self, coordination } = this.parts;
    const isComplete = (id: NodeId) => standingOf(partition, id) !== "discarded";
    const isCaughtUp = (id: NodeId) => {
      const follower = role.name === "leader" ? role.view.followers.get(id) : undefined;
      if (follower === undefined || follower.brokerEpoch !== coordination.image.broker(id)?.epoch) return false;
      return follower.end >= highWatermark && log.repair.intactFrom(follower.end) >= log.end;
    };
    // The answers are stale if the partition has changed during the round.
    const isCurrent =
      this.#partition()?.partitionEpoch === partition.partitionEpoch && partition.leaderEpoch === this.replica.epoch;
    const { tornFrom } = log.repair;
    const hasRole = role.name !== "offline" || (partition.leader === self && tornFrom !== null);
    const gaps = all.filter(({ base }) => base >= log.start && log.repair.intactFrom(base) > base);
    const listed = [...partition.isr, ...partition.elr];
    const known = { isr: partition.isr, gaps, tornFrom };
    const nowMs = this.world.clock.nowMs();
    this.#awaitedSinceMs = partition.leader === self && awaitsAnswer(known) ? (this.#awaitedSinceMs ?? nowMs) : null;
    return {
      ...known,
      self,
      leader: isCurrent && hasRole && !this.replica.busy ? partition.leader : null,
      failure: log.repair.mustRefetch ? "unlocated" : this.#isHarmless() ? null : (this.#failure?.cause ?? null),
      isTornDoubted: tornFrom !== null && log.repair.mayBeDoubted(tornFrom),
      highWatermark,
      compactedTo: log.compactedTo,
      tieredEnd: tier?.row.end ?? 0,
      syncedEnd: this.#syncedEnd,
      hasBucketFailed: this.#hasBucketFailed,
      eligible: this.#eligible(partition),
      complete: listed.filter(isComplete),
      checked: listed.filter((id) => !isUnchecked(partition, id)),
      caughtUpElr: partition.elr.filter(isCaughtUp),
      isOnlyReplica: partition.replicas.length === 1,
      acceptsLoss: this.#acceptsLoss,
      waitedMs: nowMs - (this.#awaitedSinceMs ?? nowMs),
    };
  }

  get #acceptsLoss(): boolean {
    const { coordination, defaults } = this.parts;
    return (
      topicSettingText(coordination.image, this.replica.topic, "unclean.leader.election.enable", defaults) === "true"
    );
  }

  /** A non-durable topic commits records before they are synced, so a power loss may tear those too. */
  get #syncedEnd(): number {
    return this.replica.rules.durable ? this.replica.highWatermark : 0;
  }

  #eligible(partition: PartitionImage): readonly NodeId[] {
    return [...new Set([...eligibleReplicas(partition), ...this.#eligibleBefore])];
  }

  /**
   * Whether a failed repair may just wait. A replay loses no record. A follower's full disk deletes segments before it
   * saves the log start offset, so after a restart they are missing, and the leader is about to delete them too.
   */
  #isHarmless(): boolean {
    const { log, role } = this.replica;
    const { isReplayDue, missingOldestEnd, ranges } = log.repair;
    return isReplayDue || (role.name === "follower" && ranges.every(({ next }) => next <= (missingOldestEnd ?? -1)));
  }

  #partition(): PartitionImage | null {
    const { topicId, partition } = this.replica;
    return this.parts.coordination.image.topicById(topicId)?.partition(partition) ?? null;
  }

  #sources(): RepairSources | null {
    const { nodeId: self, coordination, repairClient } = this.parts;
    const partition = this.#partition();
    if (partition === null || this.#isStopped) return null;
    const client: RepairClient = {
      ask: (to: NodeId, query) =>
        new Promise<RepairReply | null>((resolve, reject) => {
          this.#abandonQuery = () => resolve(null);
          if (this.#isStopped) resolve(null);
          else repairClient.ask(to, query).then(resolve, reject);
        }),
    };
    return new RepairSources(this.replica, {
      self,
      image: coordination.image,
      partition,
      client,
      bucket: this.#bucket,
      // min.insync.replicas says on how many disks the user relies, unless the hole is known to be committed.
      isDispensable: (id, at) =>
        partition.leader === self &&
        at >= (this.replica.log.repair.tornFrom ?? Infinity) &&
        (this.#acceptsLoss || (at >= this.#syncedEnd && !this.#eligible(partition).includes(id))),
      logger: this.world.logger,
    });
  }

  #onError(error: unknown): "wait" {
    if (isFull(error)) this.#fail("no-space");
    else if (!(error instanceof LogError) && !isCrowded(error)) throw error;
    return "wait";
  }

  #fail(cause: keyof typeof RETRY_MS): void {
    const { topic, partition } = this.replica;
    this.#failure = { cause, untilMs: this.world.clock.nowMs() + RETRY_MS[cause] };
    this.parts.counts.failed++;
    this.world.logger.error(
      { topic, partition, retryMs: RETRY_MS[cause] },
      cause === "no-space"
        ? "repair failed: free disk space for a second copy of the corrupt segment"
        : "repair failed: the rewritten segment cannot be read either, so replace the disk",
    );
  }

  #logOnce(step: RepairStep, { gaps: [gap] }: RepairSources): void {
    const { topic, partition, log } = this.replica;
    const { awaited, tornFrom } = log.repair;
    if (step.do === "wait" && this.world.clock.nowMs() - this.#sinceMs < BACKOFF.maxMs) return; // peers may be starting
    const replicas = Object.fromEntries(Array.from(gap?.answers ?? [], ([id, { is }]) => [id, is]));
    const isUsual = gap?.base === tornFrom && Object.values(replicas).every((is) => is !== "silent");
    if ((gap === undefined || isUsual) && awaited.length === 0) return;
    const fields = gap === undefined ? { awaited } : { from: gap.base, to: gap.next, replicas };
    const key = JSON.stringify([step, fields]);
    if (key === this.#lastLogged) return;
    this.#lastLogged = key;
    const message = step.do === "report-loss" ? LOGGED.loss : gap === undefined ? LOGGED.producers : LOGGED.records;
    this.world.logger.warn({ topic, partition, ...fields }, message);
  }
}
