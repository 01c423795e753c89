/**
 * Reports replicas whose disk is slow, full or offline to the controller. Reports are repeated until the metadata shows
 * them, so a lost report or a controller failover does no harm.
 */
import type { ConditionReport, TopicIdPartition } from "../../../controller/coordination/broker-facing-interface.js";
import { mustLeave } from "../../../controller/coordination/decide/replica-disk-conditions.js";
import { replicationFactor, type PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import {
  awaitedDigest,
  conditionOf,
  isWithheld,
  lacksAwaitedDirectory,
  type ReplicaCondition,
} from "../../../controller/metadata/replica-disk-condition.js";
import { effectiveMinIsr } from "../../../controller/metadata/topic-settings.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import { keyOf } from "../replica.js";

const REPORTS_MAX = 1_000;
/** A report is resent after this long without a metadata update. */
const RETRY_MS = 200;

export class DiskConditionReporter {
  /** Replicas whose condition may differ from the one in the metadata, by key. */
  readonly #doubtful = new Map<string, TopicIdPartition>();
  readonly #news: Signal;
  #running = false;
  #closed = false;

  /**
   * @param actual returns the current condition of a local replica
   * @param directoryOf returns the id of the replica's log directory, or null if it has no log
   */
  constructor(
    readonly world: World,
    readonly parts: Pick<ReplicaManagerParts, "coordination" | "nodeId" | "defaults">,
    readonly actual: (key: string, partition: PartitionImage) => ReplicaCondition | "withheld",
    readonly directoryOf: (key: string) => Uuid | null,
  ) {
    this.#news = new Signal(world);
  }

  /** Called when a replica's condition, or its partition's metadata, may have changed. */
  check({ topicId, partition }: TopicIdPartition, known?: PartitionImage): void {
    const key = keyOf(topicId, partition);
    if (this.#due(key, { topicId, partition }, known) === null) {
      if (this.#doubtful.delete(key)) this.#news.notify();
      return;
    }
    this.#doubtful.set(key, { topicId, partition });
    this.#news.notify();
    if (this.#running) return;
    this.#running = true;
    this.world.own(this.#run(), "reporting the condition of replicas");
  }

  close(): void {
    this.#closed = true;
    this.#news.notify();
  }

  #due(key: string, which: TopicIdPartition, known?: PartitionImage): ConditionReport | null {
    const { coordination, nodeId, defaults } = this.parts;
    const { image } = coordination;
    const p = known ?? image.topicById(which.topicId)?.partition(which.partition);
    if (p?.replicas.includes(nodeId) !== true) return null;
    const actual = this.actual(key, p);
    // An older controller stores a withheld replica as merely offline, so the report is repeated for its successor.
    if (actual === "withheld")
      return isWithheld(p, nodeId) ? null : { ...which, condition: "offline", isWithheld: true };
    if (isWithheld(p, nodeId))
      return { ...which, condition: "offline", ...(actual !== "offline" && { isReleased: true }) };
    const condition = actual === "slow" ? "online" : actual;
    const found = condition === "offline" || awaitedDigest(p, nodeId) === null ? null : this.directoryOf(key);
    if (found !== null && !lacksAwaitedDirectory(image, p, nodeId, found)) return { ...which, condition, hasLog: true };
    const minIsr = () => effectiveMinIsr(image, image.topicById(p.topicId)?.name ?? "", replicationFactor(p), defaults);
    const stored = conditionOf(p, nodeId);
    if (stored === "slow" && condition === "online" && !coordination.peers.keepsSlow) return null;
    // A slow replica stays in the ISR while another one shuts down.
    const isNeeded = actual === "slow" && coordination.peers.isAnotherLeaving(p.replicas, nodeId);
    if (actual === stored && (isNeeded || !mustLeave(image, p, nodeId, minIsr))) return null;
    return { ...which, condition, ...(actual === "slow" && { isSlow: true }) };
  }

  async #run(): Promise<void> {
    const { coordination } = this.parts;
    await this.world.clock.yield(); // batches the reports: all replicas of a disk change in the same tick
    for (let reports = this.#take(); reports.length > 0 && !this.#closed; reports = this.#take()) {
      const { position } = coordination.image;
      await coordination.reportConditions(reports);
      if (coordination.image.position === position) await this.#news.wait(RETRY_MS);
    }
    this.#running = false;
  }

  #take(): readonly ConditionReport[] {
    const reports: ConditionReport[] = [];
    for (const [key, which] of this.#doubtful) {
      const report = this.#due(key, which);
      if (report === null) this.#doubtful.delete(key);
      else if (reports.push(report) === REPORTS_MAX) break;
    }
    return reports;
  }
}
