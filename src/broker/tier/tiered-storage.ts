/** The entry point of `tier/`. Without a tiered topic, it has no timer, thread or connection. */
import { pendingFrom } from "../../controller/metadata/tier-table.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import { MemoryPool } from "../../platform/world/memory-backpressure-pool.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import { segmentsToClose } from "../log/delete/disk-pressure-deletion.js";
import { type ResumePoint, withoutProducers } from "../log/resume-point.js";
import { IoRate } from "../replication/compaction/io-rate.js";
import { DeferredTask } from "../replication/deferred-task.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import type { Replica } from "../replication/replica.js";
import type { Tier, TierRange, TierRead } from "../replication/tier-interface.js";
import { BlockCache } from "./block-cache.js";
import { BucketCleaner } from "./bucket-cleaner.js";
import { BucketLocation } from "./bucket-location.js";
import { Bucket, isLoss, MEMORY, storeError } from "./bucket.js";
import type { TierStatus } from "./partition-status.js";
import { RemoteLog } from "./remote-log.js";
import { searchTiers, type TimeSearch } from "./search-by-time.js";
import { type PartitionParts, TieredPartition } from "./tiered-partition.js";
import type { TierProblem } from "./tier-problems.js";

/** The delay between a change of a replica and its check. */
const CHECK_MS = 100;
const RETRY_MS = 1_000;
/** A replacement broker copies the active segments, so the largest are rolled early to keep their total below this. */
const ACTIVE_MAX_BYTES = 256 * 2 ** 20;
/** Smaller active segments are exempt, because they would become many small objects. */
const EARLY_ROLL_MIN_BYTES = 8 * 2 ** 20;
/** How often a leader tries to read a missing or corrupt state before it continues without it. */
const LOST_STATE_ATTEMPTS = 10;

export interface TierParts extends Pick<
  ReplicaManagerParts,
  "nodeId" | "coordination" | "directories" | "settings" | "defaults"
> {
  /** `remote.log.storage.url`, which may be empty. */
  readonly url: string;
  /** Subscribes to a replica's changes. @returns a function that unsubscribes */
  readonly watch: (replica: Replica, onMove: () => void) => () => void;
}

export class TieredStorage implements Tier {
  readonly bucket: Bucket;
  readonly cleaner: BucketCleaner;
  readonly location: BucketLocation;
  isClosed = false;
  readonly #blocks: BlockCache;
  readonly #partitions = new Map<Replica, { readonly partition: TieredPartition; readonly unwatch: () => void }>();
  readonly #changed = new Set<TieredPartition>();
  readonly #checkChanged: DeferredTask;
  readonly #checkAll: DeferredTask;
  readonly #rollLater: DeferredTask;
  readonly #searches = new Semaphore(8);
  readonly #shared: PartitionParts;

  constructor(
    readonly world: World,
    readonly parts: TierParts,
  ) {
    const bucket = (this.bucket = new Bucket(
      world,
      parts.url === "" ? null : (world.openObjectStore?.(parts.url) ?? null),
      () => this.cleaner.roundMs,
    ));
    this.cleaner = new BucketCleaner(world, parts, bucket);
    this.location = new BucketLocation(bucket);
    this.#blocks = new BlockCache(world, bucket, this.#throttle("fetch"));
    this.#shared = {
      ...parts,
      uploadMemory: new MemoryPool(world, bucket.share, { limitBytes: () => bucket.share.limitBytes * MEMORY.uploads }),
      throttleUpload: this.#throttle("copy"),
      slots: {
        upload: new Semaphore(8),
        expire: new Semaphore(4),
        verify: new Semaphore(16),
        trim: new Semaphore(16),
        reread: new Semaphore(1),
      },
      cleaner: this.cleaner,
      location: this.location,
      recheck: (partition) => this.#recheck(partition),
    };
    this.#checkChanged = new DeferredTask(
      world,
      "checking tiered partitions",
      () => CHECK_MS,
      () => this.#check(),
    );
    this.#rollLater = new DeferredTask(
      world,
      "rolling tiered segments",
      () => 5 * CHECK_MS,
      () => this.#roll(),
    );
    const intervalMs = () => parts.settings.number("remote.log.manager.task.interval.ms");
    const checkAll = () => Promise.resolve(this.#partitions.forEach(({ partition }) => partition.checkPeriodically()));
    this.#checkAll = new DeferredTask(
      world,
      "checking tiered partitions",
      intervalMs,
      checkAll,
      expiryOf(world).checks,
    );
    parts.coordination.onImage(() => this.cleaner.onImage());
  }

  /** Whether the cluster has tiered topics, or objects of former ones. */
  get isUsed(): boolean {
    const { topics, tombstones } = this.parts.coordination.image.tiers;
    return topics.size + tombstones.size > 0;
  }

  /** The problems of the whole broker. Those of a replica are in its `status`. */
  problems(): readonly TierProblem[] {
    const { store, lastingError } = this.bucket;
    const [claim] = this.cleaner.foreignClaims;
    const problems: TierProblem[] = [];
    if (store === null && this.parts.coordination.image.tiers.topics.size > 0)
      problems.push({ code: "no-bucket", detail: "remote.log.storage.url is not set" });
    if (store !== null && lastingError !== null) problems.push({ code: "bucket-failing", detail: lastingError });
    else if (this.cleaner.holdsError !== null)
      problems.push({ code: "bucket-failing", detail: this.cleaner.holdsError });
    if (claim !== undefined)
      problems.push({ code: "foreign-claim", detail: `the bucket has the foreign claim ${claim}` });
    if (this.cleaner.claimError !== null) problems.push({ code: "claim-failing", detail: this.cleaner.claimError });
    const inherited = this.cleaner.sources.problem(this.parts.coordination.image.tiers);
    if (inherited !== null && (claim === undefined || inherited.code !== "foreign-claim")) problems.push(inherited);
    return this.isUsed ? problems : [];
  }

  /** Null for an untiered replica. */
  status(replica: Replica): TierStatus | null {
    return this.#of(replica)?.status ?? null;
  }

  onChange(replica: Replica): void {
    const { tier } = replica;
    const known = this.#partitions.get(replica);
    if (tier !== null && known?.partition.remote.prefix === tier.prefix) {
      known.partition.row = tier.row;
      return;
    }
    this.forget(replica);
    if (tier === null) return;
    const remote = new RemoteLog(this.bucket, tier.prefix, replica.partition, tier.row.inherited);
    const partition = new TieredPartition(this.world, this.#shared, replica, remote, tier.row);
    this.#partitions.set(replica, { partition, unwatch: this.parts.watch(replica, () => this.#recheck(partition)) });
    this.#recheck(partition);
  }

  forget(replica: Replica): void {
    const known = this.#partitions.get(replica);
    this.#partitions.delete(replica);
    known?.unwatch();
    known?.partition.close();
  }

  checkRetention(replica: Replica): void {
    this.#of(replica)?.checkRetention();
  }

  deletableEnd(replica: Replica): number {
    return this.#of(replica)?.deletableEnd ?? 0;
  }

  skippableEnd(replica: Replica): number | null {
    return this.#of(replica)?.skippableEnd() ?? null;
  }

  async confirmUploaded(replica: Replica, end: number): Promise<number> {
    return (await this.#of(replica)?.confirmUploaded(end)) ?? 0;
  }

  read(replica: Replica, range: TierRange, connection?: object): TierRead {
    const partition = this.#of(replica);
    return partition === undefined ? "failed" : this.#blocks.read(partition, range, connection);
  }

  async commitStart(replica: Replica, start: number, timeoutMs: number): Promise<boolean> {
    return (await this.#of(replica)?.commitStart(start, timeoutMs)) ?? false;
  }

  async discard(replica: Replica, generation: number, timeoutMs: number): Promise<boolean> {
    return (await this.#of(replica)?.discard(generation, timeoutMs)) ?? false;
  }

  search(replica: Replica, timestampMs: number | "max", upTo: number): ReturnType<Tier["search"]> {
    const { clock } = this.world;
    const timeoutMs = this.parts.settings.number("remote.list.offsets.request.timeout.ms");
    const deadline = clock.nowMs() + timeoutMs;
    const inBucket: TimeSearch["inBucket"] = (find) =>
      this.#searches.run(() =>
        clock.nowMs() < deadline ? find() : Promise.reject(new ObjectStoreError("unavailable", "timed out")),
      );
    const run = async () => {
      for (; clock.nowMs() < deadline; await clock.sleep(CHECK_MS)) {
        const partition = this.#of(replica);
        if (partition === undefined) return "NOT_LEADER_OR_FOLLOWER";
        const hit = await searchTiers(partition, { timestampMs, upTo, inBucket }).catch(storeError);
        if (hit !== "stale") return hit instanceof ObjectStoreError ? "KAFKA_STORAGE_ERROR" : hit;
      }
      return "REQUEST_TIMED_OUT";
    };
    return within(clock, timeoutMs, run(), "REQUEST_TIMED_OUT" as const);
  }

  async resumePoint(replica: Replica, isWanted: () => boolean): Promise<ResumePoint | null> {
    for (let losses = 0; ; await this.world.clock.sleep(RETRY_MS)) {
      const partition = this.#of(replica);
      if (partition === undefined || !isWanted()) return null;
      const { remote, row } = partition;
      const point = await this.#searches.run(() => remote.resumePoint(row)).catch(storeError);
      if (!(point instanceof ObjectStoreError)) return point ?? withoutProducers(pendingFrom(row));
      if (!isLoss(point.code) || ++losses < LOST_STATE_ATTEMPTS) continue;
      const fields = { log: replica.log.key, detail: point.message };
      this.world.logger.error(fields, "producer state is lost from the bucket: the partition continues without it");
      return withoutProducers(row.end, row.lastEpoch < 0 ? [] : [{ epoch: row.lastEpoch, start: row.end - 1 }]);
    }
  }

  /** Does not wait for the bucket. An unfinished upload leaves orphans. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const replica of this.#partitions.keys()) this.forget(replica);
    this.cleaner.close();
    this.bucket.close();
    await Promise.all([this.#checkAll, this.#checkChanged, this.#rollLater, this.#blocks].map((task) => task.close()));
  }

  #of(replica: Replica): TieredPartition | undefined {
    return this.#partitions.get(replica)?.partition;
  }

  #recheck(partition: TieredPartition): void {
    this.#changed.add(partition);
    this.#checkChanged.ask();
  }

  async #check(): Promise<void> {
    const slice = this.world.slices.task("tiered storage");
    for (const partition of [...this.#changed]) {
      if (slice.isOver(10 + partition.replica.log.segments.length)) await slice.next();
      this.#changed.delete(partition);
      partition.check();
    }
    this.#rollLater.ask();
    this.#checkAll.ask();
  }

  async #roll(): Promise<void> {
    const large = [...this.#partitions.values()].flatMap(({ partition }) => {
      const { segments } = partition.replica.log;
      return (segments.at(-1)?.bytes ?? 0) < EARLY_ROLL_MIN_BYTES ? [] : { partition, segments, upTo: 0 };
    });
    for (const { partition } of segmentsToClose(large, ACTIVE_MAX_BYTES)) {
      const { log } = partition.replica;
      if (partition.isIdle) await this.parts.directories.attend(log, log.closeSegment());
      this.#recheck(partition);
    }
  }

  #throttle(direction: "copy" | "fetch"): (bytes: number) => Promise<void> {
    const { clock } = this.world;
    const rate = new IoRate();
    return async (bytes) => {
      const limit = this.parts.settings.number(`remote.log.manager.${direction}.max.bytes.per.second`);
      const waitMs = rate.waitMs(bytes, limit, clock.nowMs());
      if (waitMs > 0) await clock.sleep(waitMs);
    };
  }
}
