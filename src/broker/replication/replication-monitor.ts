/**
 * Detects stalled partitions and measures follower catch-up, for `kontiki status` and metrics. It samples this broker's
 * leaders on a timer, because that adds no cost to appends and a hung disk produces no event.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../controller/metadata/replica-disk-condition.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import type { CatchUp, IncomingResponse, StalledPartition } from "../../protocol/wire/internal/describe-replication.js";
import { CatchUpMeter } from "./catch-up-meter.js";
import { type LeaderView, maximalIsr } from "./leader/isr-and-watermark-rules.js";
import type { Replica } from "./replica.js";

/**
 * A partition is stalled after this long without a commit. This is longer than a failover or several slow fsyncs, but
 * shorter than a producer's request timeout.
 */
const STALLED_MS = 10_000;
const SAMPLE_MS = 1_000;
/** Beyond 10,000 replicas the interval grows, so that the share of CPU time stays constant. */
const SAMPLE_MS_PER_REPLICA = 0.1;
const YIELD_AFTER = 2_000;
/** A fetch response is reported as slow once its transfer has taken this long. */
const SLOW_RESPONSE_MS = 2_000;

export interface ProgressParts {
  readonly replicas: () => Iterable<Replica>;
  readonly image: () => MetadataImage;
  readonly incoming: () => readonly IncomingResponse[];
}

/** Records have been waiting above this high watermark since `sinceMs`. */
interface Wait {
  readonly highWatermark: number;
  readonly sinceMs: number;
}

export class ReplicationMonitor {
  #waits = new Map<Replica, Wait>();
  #stalled: readonly Replica[] = [];
  readonly #meters = new Map<NodeId, CatchUpMeter>();
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(
    private readonly world: Pick<World, "clock" | "own">,
    private readonly parts: ProgressParts,
  ) {}

  start(): void {
    this.#schedule(SAMPLE_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Whether `stalled`, `catchUps` or `incoming` has any entries. The cost is independent of the partition count. */
  get hasReport(): boolean {
    return this.#stalled.length > 0 || this.#meters.size > 0 || this.incoming().length > 0;
  }

  stalled(): readonly StalledPartition[] {
    const nowMs = this.world.clock.nowMs();
    return this.#stalled.flatMap((replica) => {
      const { topic, partition, role, log, highWatermark } = replica;
      const wait = this.#waits.get(replica);
      if (role.name !== "leader" || wait?.highWatermark !== highWatermark) return []; // resolved since the sample
      const waitsFor = blockers(replica, role.view);
      return { topic, partition, stalledMs: nowMs - wait.sinceMs, records: log.end - highWatermark, waitsFor };
    });
  }

  catchUps(): readonly CatchUp[] {
    return [...this.#meters].map(([follower, meter]) => ({ follower, ...meter.report }));
  }

  /** A leader sees no progress while its response is in transit. Only the follower knows that bytes still arrive. */
  incoming(): readonly IncomingResponse[] {
    return this.parts.incoming().filter(({ receivingMs }) => receivingMs >= SLOW_RESPONSE_MS);
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    this.#timer = this.world.clock.after(delayMs, () => this.world.own(this.#sample(), "sampling replication"));
  }

  async #sample(): Promise<void> {
    const { clock } = this.world;
    const nowMs = clock.nowMs();
    const waits = new Map<Replica, Wait>();
    const stalled: Replica[] = [];
    let count = 0;
    for (const replica of this.parts.replicas()) {
      if (++count % YIELD_AFTER === 0) await clock.yield();
      if (this.#isClosed) return;
      if (replica.role.name !== "leader" || replica.log.isClosed) continue;
      const { view } = replica.role;
      const { highWatermark, isr } = view;
      if (isr.length < view.replicas.length || this.#meters.size > 0) this.#sampleFollowers(replica, view, nowMs);
      // Below min.insync.replicas the high watermark stops by design, which has its own report and alert.
      if (highWatermark >= replica.log.end || isr.length < view.minIsr) continue;
      const before = this.#waits.get(replica);
      const wait = before?.highWatermark === highWatermark ? before : { highWatermark, sinceMs: nowMs };
      waits.set(replica, wait);
      if (nowMs - wait.sinceMs >= STALLED_MS) stalled.push(replica);
    }
    this.#waits = waits;
    this.#stalled = stalled;
    for (const [id, meter] of this.#meters) {
      meter.finishSample(nowMs);
      if (meter.report.partitions === 0) this.#meters.delete(id);
    }
    this.#schedule(Math.max(SAMPLE_MS, count * SAMPLE_MS_PER_REPLICA));
  }

  /**
   * Samples the out-of-sync followers. A follower that is down, or whose disk is full or failed, is not expected to
   * catch up. A follower on a slow disk is included only while it is lagging.
   */
  #sampleFollowers(replica: Replica, view: LeaderView, nowMs: number): void {
    const image = this.parts.image();
    for (const [id, follower] of view.followers) {
      const isInSync = view.isr.includes(id);
      if (isInSync) this.#meters.get(id)?.joined(replica.log);
      if (isInSync || image.broker(id)?.fenced !== false) continue;
      const partition = image.topicById(replica.topicId)?.partition(replica.partition);
      const condition = partition == null ? null : conditionOf(partition, id);
      if (condition !== "online" && !(condition === "slow" && nowMs - follower.caughtUpMs >= STALLED_MS)) continue;
      let meter = this.#meters.get(id);
      if (meter === undefined) {
        // A follower that was removed from the ISR for stalling this partition has been idle since the stall began.
        const wait = this.#waits.get(replica);
        const hasStalled = wait !== undefined && follower.copiedEnd >= 0 && follower.copiedEnd <= wait.highWatermark;
        this.#meters.set(id, (meter = new CatchUpMeter(hasStalled ? wait.sinceMs : nowMs)));
      }
      meter.add(replica.log, follower.copiedEnd);
    }
  }
}

/** The ISR members that lack the first uncommitted record. Followers cannot fetch what the leader has not written. */
function blockers({ log, countedEnd }: Replica, view: LeaderView): readonly NodeId[] {
  if (log.writtenEnd <= view.highWatermark) return [view.self];
  const endOf = (id: NodeId) => (id === view.self ? countedEnd : (view.followers.get(id)?.end ?? -1));
  return maximalIsr(view).filter((id) => endOf(id) <= view.highWatermark);
}
