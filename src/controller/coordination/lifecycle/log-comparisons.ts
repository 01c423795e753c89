/**
 * Collects the log end offsets of leaderless partitions that have an unchecked replica, and commits their elections in
 * blocks (decide/compare-logs.ts). Nothing here is stored: brokers repeat their reports to a new controller.
 */
import type { Epoch, NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../../platform/base/election-wait.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import { hasNoIntactReplica } from "../../metadata/replica-standing.js";
import type { LeaderlessEnd, LeaderlessQuestion, TopicIdPartition } from "../broker-facing-interface.js";
import { compareLogs, type Comparison, type ReportedEnd } from "../decide/compare-logs.js";
import { topicRules, type TopicRules } from "../decide/partition-change.js";
import type { WalkParts } from "./batched-partition-updates.js";

/** How often the waits are checked for metadata changes that end them, and unanswered questions are repeated. */
const CHECK_MS = 250;

interface Wait extends TopicIdPartition {
  readonly leaderEpoch: Epoch;
  readonly reports: Map<NodeId, ReportedEnd>;
  askedMs: number;
}

const keyOf = (topicId: Uuid, partition: number, leaderEpoch: Epoch) => `${topicId}/${partition}/${leaderEpoch}`;

export class LogComparisons {
  /** By partition and leader epoch. Each check removes those that have ended. */
  readonly #waits = new Map<string, Wait>();
  readonly #due = new Set<Wait>();
  /** While this image is the newest, no wait can end without a report. */
  #checked: ClusterImage | null = null;
  #timer: Timer | null = null;
  #isRunning = false;

  constructor(
    readonly parts: WalkParts,
    readonly ask: (id: NodeId, questions: readonly LeaderlessQuestion[]) => void,
  ) {}

  get size(): number {
    return this.#waits.size;
  }

  /** Called when this controller is no longer active. */
  end(): void {
    this.#waits.clear();
    this.#due.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** @param ends without a leader epoch if they come from the heartbeat of a broker on 0.6.0 */
  note(
    from: { readonly id: NodeId; readonly epoch: bigint },
    ends: readonly (Omit<LeaderlessEnd, "leaderEpoch"> & { readonly leaderEpoch?: Epoch })[],
  ): void {
    const image = this.parts.log.newest;
    for (const { topicId, partition, ...log } of ends) {
      const leaderEpoch = log.leaderEpoch ?? image?.topicById(topicId)?.partition(partition)?.leaderEpoch;
      // A broker reports again after each change of the partition, including one that adds a mark.
      if (leaderEpoch === undefined || awaiting(image, { topicId, partition, leaderEpoch }) === null) continue;
      const fresh = { topicId, partition, leaderEpoch, reports: new Map(), askedMs: -Infinity };
      const wait = this.#waits.getOrInsert(keyOf(topicId, partition, leaderEpoch), fresh);
      wait.reports.set(from.id, { ...log, leaderEpoch, brokerEpoch: from.epoch });
      this.#due.add(wait);
    }
    this.#start();
  }

  /** Checks every wait now, for example because a broker was unfenced. */
  reconsider(): void {
    this.#checked = this.parts.log.newest;
    for (const wait of this.#waits.values()) this.#due.add(wait);
    this.#start();
  }

  /** Returns what each partition waits for, or null if it has a leader or is getting one. */
  describe(image: ClusterImage, partitions: readonly TopicIdPartition[]): readonly (ElectionWait | null)[] {
    const compare = this.#comparer(image);
    return partitions.map(({ topicId, partition }) => {
      const p = image.topicById(topicId)?.partition(partition);
      const comparison = p?.leader === null ? compare(p) : null;
      return comparison?.is === "waiting" ? comparison.wait : null;
    });
  }

  #comparer(image: ClusterImage): (p: PartitionImage) => Comparison {
    const rules = new Map<Uuid, TopicRules>();
    const rulesOf = (id: Uuid) => topicRules(image, image.topicById(id)?.name ?? "", this.parts.context);
    return (p) => {
      const reports = this.#waits.get(keyOf(p.topicId, p.index, p.leaderEpoch))?.reports ?? new Map();
      return compareLogs(image, p, reports, rules.getOrInsertComputed(p.topicId, rulesOf));
    };
  }

  #start(): void {
    const { world, log } = this.parts;
    if (this.#waits.size === 0) return;
    this.#timer ??= world.clock.after(CHECK_MS, () => {
      this.#timer = null;
      if (log.newest === this.#checked) this.#start();
      else this.reconsider();
    });
    if (this.#isRunning || this.#due.size === 0) return;
    this.#isRunning = true;
    world.own(this.#run(), "comparing the logs of unchecked replicas");
  }

  async #run(): Promise<void> {
    const { world, log } = this.parts;
    for (let image = log.newest; image !== null && this.#due.size > 0; image = log.newest) {
      const records = this.#decideBlock(image);
      if (records.length === 0) await world.clock.yield();
      // The callback runs on the image from which the records were computed. After a failure, the next check retries.
      else if (!(await log.decide(() => ({ records, reply: null }))).ok) this.#checked = null;
    }
    this.#isRunning = false;
  }

  /** An elected partition's wait is removed by the next check, so that an election that fails to commit is retried. */
  #decideBlock(image: ClusterImage): readonly MetadataRecord[] {
    const nowMs = this.parts.world.clock.nowMs();
    const compare = this.#comparer(image);
    const elections = new Map<Uuid, PartitionChange[]>();
    const questions = new Map<NodeId, LeaderlessQuestion[]>();
    for (const wait of this.#due.values().take(this.parts.blockPartitions)) {
      this.#due.delete(wait);
      const { topicId, partition, leaderEpoch } = wait;
      const p = awaiting(image, wait);
      const comparison = p === null ? null : compare(p);
      if (comparison === null) this.#waits.delete(keyOf(topicId, partition, leaderEpoch));
      else if (comparison.is === "elected") elections.getOrInsert(topicId, []).push(comparison.row);
      else if (comparison.raise !== undefined) {
        this.#checked = null;
        if (nowMs < wait.askedMs + CHECK_MS) continue;
        wait.askedMs = nowMs;
        const { id, start } = comparison.raise;
        questions.getOrInsert(id, []).push({ topicId, partition, leaderEpoch, start });
      }
    }
    for (const [id, own] of questions) this.ask(id, own);
    return Array.from(elections, ([topicId, rows]) => ({ kind: "partitions-changed", topicId, rows }));
  }
}

/** Returns the partition if it has no leader in this epoch, and an unchecked replica. */
function awaiting(
  image: ClusterImage | null,
  { topicId, partition, leaderEpoch }: Pick<Wait, "topicId" | "partition" | "leaderEpoch">,
): PartitionImage | null {
  const p = image?.topicById(topicId)?.partition(partition) ?? null;
  if (p?.leader !== null || p.leaderEpoch !== leaderEpoch) return null;
  return p.unchecked !== undefined || hasNoIntactReplica(p) ? p : null;
}
