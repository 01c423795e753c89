/**
 * Prevents disks from filling up. When free space approaches the reserve, normal retention and compaction run
 * immediately. If that is not enough, the oldest segments of topics with `kontiki.retention.under.pressure=delete` are
 * deleted, as chosen by log/delete/disk-pressure-deletion.ts. Leaders and followers do this independently, each for its
 * own disk.
 */
import { offset } from "../../platform/base/branded-id-types.js";
import { UNDER_PRESSURE } from "../../controller/metadata/setting-layers.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { topicSettingText } from "../../controller/metadata/topic-settings.js";
import type { World } from "../../platform/world/world.js";
import { FreedSpaceCheck } from "../log/delete/freed-space-check.js";
import {
  segmentsToClose,
  segmentsToDelete,
  yieldsToPressure,
  ACTIVE_SHARE,
  SHRINKABLE_SHARE,
  type Doomed,
  type PressedLog,
} from "../log/delete/disk-pressure-deletion.js";
import type { DiskSpaceState } from "../log/directory/free-space-levels.js";
import type { LogDirectory } from "../log/directory/log-directory.js";
import { isUrgent } from "./compaction/choose-log.js";
import type { ReplicaCompaction } from "./compaction/replica-compaction.js";
import { DeferredTask } from "./deferred-task.js";
import { EarlyDeletions, type EarlyDeletion } from "./disks/early-deletions.js";
import type { LocalReplicas } from "./local-replicas.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import type { ReplicaChangeNotifier } from "./replica-change-notifier.js";
import type { Replica } from "./replica.js";

/** The interval between cleanup rounds while disk space is low. A change of retention applies in the next round. */
const RETRY_MS = 250;
/** With very many logs, the pause between rounds is this multiple of a round's duration. */
const REST_FACTOR = 20;
const REST_MAX_MS = 10_000;
/** The assumed write rate: active segments are checked before it could fill their allowed fraction of the disk. */
const FAST_BYTES_PER_MS = 500_000;
const CLOSE_CHECK_MAX_MS = 30_000;

export interface PressureParts extends Pick<ReplicaManagerParts, "coordination" | "defaults" | "directories" | "tier"> {
  readonly replicas: Pick<LocalReplicas, "all" | "get" | "taskQueues">;
  readonly signal: ReplicaChangeNotifier;
  readonly compaction: Pick<ReplicaCompaction, "hurry">;
}

/** Totals of the segments that one log directory deleted before their retention expired. */
export interface PressureCounts {
  segments: number;
  bytes: number;
}

export class DiskPressure {
  /** The early deletion totals, by log directory path. */
  readonly deleted = new Map<string, PressureCounts>();
  readonly #disks = new Map<DiskSpaceState, PressedDisk>();

  constructor(
    readonly world: World,
    readonly parts: PressureParts,
  ) {
    parts.directories.onOnline((directory) => {
      const counts = this.deleted.get(directory.path) ?? { segments: 0, bytes: 0 };
      this.deleted.set(directory.path, counts);
      this.#disks.set(directory.space, new PressedDisk(world, parts, directory, counts));
    });
    parts.signal.onAny((replica) => this.#disks.get(replica.log.space)?.onMove());
  }

  /** Returns the last day's early deletions in the log directory at `path`, for topics that still exist. */
  deletedEarly(path: string): readonly (EarlyDeletion & { readonly topic: string })[] {
    const { directories, coordination } = this.parts;
    const space = directories.byPath(path)?.space;
    const recent = space === undefined ? [] : (this.#disks.get(space)?.deletions.recent ?? []);
    return recent.flatMap((one) => {
      const topic = coordination.image.topicById(one.topicId)?.name;
      return topic === undefined ? [] : { ...one, topic };
    });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#disks.values()].map((disk) => disk.close()));
  }
}

type Yielding = PressedLog & { readonly replica: Replica };

/** The maximum segment rolls per event loop iteration, because each roll writes several files synchronously. */
const ROLLS_MAX = 16;

async function closeAll(logs: readonly Yielding[]): Promise<void> {
  for (let i = 0; i < logs.length; i += ROLLS_MAX)
    await Promise.all(logs.slice(i, i + ROLLS_MAX).map(({ replica }) => replica.log.closeSegment()));
}

class PressedDisk {
  readonly deletions: EarlyDeletions;
  readonly #space: DiskSpaceState;
  readonly #freed = new FreedSpaceCheck();
  readonly #closeLater: DeferredTask;
  readonly #relieveNow: DeferredTask;
  readonly #relieveLater: DeferredTask;
  #isRelieving = false;
  #roundMs = 0;
  /**
   * The largest total disk size measured while space was low. On ZFS, the reported size shrinks when a deleted file's
   * space is used elsewhere, and the minimum amount of retained data must not shrink with it.
   */
  #sizeBytes = 0;
  #hasWarned = false;
  #wasFull = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: PressureParts,
    readonly directory: LogDirectory,
    readonly counts: PressureCounts,
  ) {
    const space = (this.#space = directory.space);
    const { directories } = parts;
    const task = (what: string, delayMs: () => number, work: () => Promise<void>) =>
      new DeferredTask(world, what, delayMs, async () => {
        if (directories.online.includes(directory)) await directories.attend(directory, work());
      });
    const closeCheckMs = () => Math.min(CLOSE_CHECK_MAX_MS, (space.totalBytes * ACTIVE_SHARE) / FAST_BYTES_PER_MS);
    const restMs = () => Math.max(RETRY_MS, Math.min(REST_MAX_MS, REST_FACTOR * this.#roundMs));
    const relieve = () => this.#relieve();
    this.#closeLater = task("closing segments early", closeCheckMs, () => this.#closeSegments());
    this.#relieveNow = task("retention under pressure", () => 0, relieve);
    this.#relieveLater = task("retention under pressure", restMs, relieve);
    this.deletions = new EarlyDeletions(world.clock, directory);
    const load = async () => this.deletions.load();
    world.own(directories.attend(directory, load()), "reading what was deleted early");
    space.onChange(() => this.#onLevel());
    this.#onLevel();
  }

  #onLevel(): void {
    const { level, freeBytes, reserveBytes } = this.#space;
    if (level === "ample") {
      this.#hasWarned = false;
      this.#freed.onAmple();
    } else this.#relieveNow.ask();
    const isFull = level === "reserve" || level === "none";
    if (isFull === this.#wasFull) return;
    this.#wasFull = isFull;
    const { events, logger } = this.world;
    const facts = { path: this.directory.path, freeBytes, reserveBytes };
    if (isFull) logger.warn({ event: "disk-full", ...facts }, "free disk space is below the reserve: rejecting writes");
    else logger.info({ event: "disk-has-room", ...facts }, "disk space is available again: accepting writes");
    events.note({ kind: isFull ? "disk-full" : "disk-has-room", ...facts });
  }

  /**
   * Called when a replica's records, settings or role change. No timer runs until this happens or the disk space level
   * changes.
   */
  onMove(): void {
    this.#closeLater.ask();
    if (this.#space.level !== "ample") this.#relieveLater.ask();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#closeLater, this.#relieveNow, this.#relieveLater].map((task) => task.close()));
  }

  async #closeSegments(): Promise<void> {
    const { reserveBytes, totalBytes } = this.#space;
    if (reserveBytes === 0) return;
    // This includes topics without a size limit, because `retention.bytes` may be set after the disk has filled up.
    const deleting = this.#pressed(({ rules, tier }) => rules.log.cleanupDelete || tier !== null);
    await closeAll(segmentsToClose(deleting, totalBytes * ACTIVE_SHARE));
  }

  /** Rolls active segments and starts compaction. Only closed segments can be compacted or pruned. */
  async #shrink(): Promise<void> {
    const { level, reserveBytes, totalBytes } = this.#space;
    const logs = this.#pressed(({ rules, topic }) => rules.log.cleanupCompact || isInternalTopic(topic));
    if (logs.length === 0 || reserveBytes === 0) return;
    const urgent = logs.filter(({ replica }) => isUrgent(replica.topic, level));
    await closeAll(segmentsToClose(urgent, reserveBytes * SHRINKABLE_SHARE));
    await closeAll(segmentsToClose(logs, totalBytes * ACTIVE_SHARE));
    this.parts.compaction.hurry();
  }

  async #relieve(): Promise<void> {
    if (this.#space.level === "ample") return;
    // Without a lease, the metadata may be stale: early deletion may have been disabled for a topic.
    if (this.#isRelieving || !this.parts.coordination.leased) return this.#relieveLater.ask();
    this.#isRelieving = true;
    const { clock } = this.world;
    await this.#measure();
    const beganMs = clock.nowMs();
    await this.#deleteUploaded();
    await this.#shrink();
    const slice = this.world.slices.task("retention under pressure");
    for (const replica of this.#replicas()) {
      if (slice.isOver(replica.log.segments.length)) await slice.next();
      if (this.#isIdle(replica)) await replica.log.maintain({ nowMs: clock.wallMs(), upTo: replica.highWatermark });
      if (replica.tier !== null) this.parts.tier?.checkRetention(replica);
    }
    const roundMs = clock.nowMs() - beganMs;
    await this.#closeSegments();
    const isAtFloor = await this.#deleteOldest();
    this.#isRelieving = false;
    this.#roundMs = isAtFloor ? roundMs : 0;
    if (isAtFloor) this.#warn();
    else this.#relieveLater.ask();
  }

  /** Deletes the oldest segments that are also in the bucket. The extra reserve keeps the level from returning soon. */
  async #deleteUploaded(): Promise<void> {
    const { freeBytes, nearBytes, reserveBytes } = this.#space;
    const upTo = (replica: Replica) => this.parts.tier?.deletableEnd(replica) ?? 0;
    const logs = this.#pressed(({ tier }) => tier !== null).map((log) => ({ ...log, upTo: upTo(log.replica) }));
    const doomed = segmentsToDelete(logs, { totalBytes: 0, wantedBytes: nearBytes + reserveBytes - freeBytes });
    const wanted = [...new Map(doomed.map(({ log, segment }) => [log.replica, segment.next]))];
    const confirm = async ([replica, end]: (typeof wanted)[number]) =>
      [replica, (await this.parts.tier?.confirmUploaded(replica, end)) ?? 0] as const;
    for (const [replica, end] of await Promise.all(wanted.map(confirm)))
      if (this.#isIdle(replica) && end <= upTo(replica)) await replica.log.deleteBelow(offset(end));
  }

  /** @returns true if more disk space is needed but no more segments may be deleted */
  async #deleteOldest(): Promise<boolean> {
    for (;;) {
      await this.#measure();
      const { level, freeBytes, nearBytes, reserveBytes } = this.#space;
      const logBytes = this.#logBytes();
      const wantedBytes = nearBytes - Math.max(freeBytes, this.#freed.capacityBytes - logBytes);
      if (level === "ample" || wantedBytes <= 0 || !this.parts.coordination.leased) return false;
      const allowedBytes = this.#freed.allowedBytes(reserveBytes);
      if (allowedBytes === 0) return this.#freed.isInVain;
      const before = this.counts.bytes;
      const disk = { totalBytes: this.#sizeBytes, wantedBytes: Math.min(wantedBytes, allowedBytes) };
      for (const doomed of segmentsToDelete(this.#yielding(), disk)) await this.#delete(doomed);
      const bytes = this.counts.bytes - before;
      if (bytes === 0) return true;
      this.#freed.onDeleted(this.world.clock.nowMs(), { capacityBytes: logBytes + freeBytes, bytes });
      await this.deletions.save();
    }
  }

  async #delete({ log: { replica }, segment }: Doomed<Yielding>): Promise<void> {
    const { log } = replica;
    // Settings and logs may have changed while the previous segment was being deleted.
    if (!this.#isIdle(replica) || !this.#yields(replica) || log.segments[0] !== segment) return;
    const from = log.start;
    await log.deleteBelow(offset(segment.next));
    if (log.start <= from) return;
    const { bytes, next: to, lastAppendMs } = segment;
    this.counts.segments++;
    this.counts.bytes += bytes;
    this.deletions.add({ topicId: replica.topicId, partition: replica.partition, from, to, bytes });
    this.world.events.notePartition(log, { kind: "log-start-moved", from, to, cause: "disk-pressure" });
    const ageMs = Math.max(0, Math.round(this.world.clock.wallMs() - lastAppendMs));
    this.world.logger.warn(
      { event: "deleted-under-pressure", log: log.key, path: this.directory.path, from, to, bytes, ageMs },
      `disk is nearly full: deleted the oldest segment before its retention expired (${UNDER_PRESSURE}=delete)`,
    );
  }

  #warn(): void {
    if (this.#hasWarned || this.#closed) return;
    this.#hasWarned = true;
    const { freeBytes, reserveBytes } = this.#space;
    this.world.logger.warn(
      {
        event: "disk-pressure-remains",
        path: this.directory.path,
        freeBytes,
        reserveBytes,
        logBytes: this.#logBytes(),
      },
      this.#freed.isInVain
        ? "disk is nearly full, and deleting segments freed no disk space: a file system snapshot may still reference them. Early deletion is paused until free space increases"
        : 'disk is nearly full, and no segment is eligible for deletion: run "kontiki status" to see what uses the disk space',
    );
  }

  /** Measures free space after finishing pending file removals, so that those files cause no early deletion. */
  async #measure(): Promise<void> {
    await this.directory.finishRemovals();
    await this.#space.measure();
    const { level, freeBytes, totalBytes } = this.#space;
    if (level !== "ample") this.#sizeBytes = Math.max(this.#sizeBytes, totalBytes);
    this.#freed.onMeasured(this.world.clock.nowMs(), this.#logBytes() + freeBytes);
  }

  #replicas(): readonly Replica[] {
    return [...this.parts.replicas.all].filter(({ log }) => log.space === this.#space);
  }

  #logBytes(): number {
    return this.#replicas().reduce((sum, { log }) => sum + log.bytes, 0);
  }

  #yielding(): readonly Yielding[] {
    return this.#pressed((replica) => this.#yields(replica));
  }

  #pressed(isMeant: (replica: Replica) => boolean): readonly Yielding[] {
    return this.#replicas()
      .filter((replica) => replica.log.bytes > 0 && this.#isIdle(replica) && isMeant(replica))
      .map((replica) => ({ replica, segments: replica.log.segments, upTo: replica.lastStable }));
  }

  #yields({ topic, rules, tier, log }: Replica): boolean {
    const { coordination, defaults } = this.parts;
    return (
      tier === null &&
      !log.repair.holdsStart &&
      yieldsToPressure(rules.log) &&
      !isInternalTopic(topic) &&
      topicSettingText(coordination.image, topic, UNDER_PRESSURE, defaults) === "delete"
    );
  }

  /** Whether the replica is still on this disk and is not being truncated, moved or removed. */
  #isIdle(replica: Replica): boolean {
    const { replicas } = this.parts;
    const isHere = !this.#closed && replicas.get(replica.key) === replica && replica.log.space === this.#space;
    return isHere && !replica.busy && !replicas.taskQueues.has(replica.key);
  }
}
