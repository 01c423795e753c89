/**
 * Log ends of partitions without an eligible leader, as their replicas report them. The active controller keeps them in memory: replicas repeat them with each heartbeat, also to
 * the next controller.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { LogEnd } from "../coordination.js";
import { waitsForEnds, type ReportedEnd } from "./elections.js";

export class ReportedEnds {
  readonly #ends = new Map<string, Map<NodeId, ReportedEnd>>();

  /** Partitions that wait for more reports. */
  get size(): number {
    return this.#ends.size;
  }

  clear(): void {
    this.#ends.clear();
  }

  /** @returns all reports of that partition, for recoverRecords; null where a replica is eligible to lead */
  note(
    image: ClusterImage | null,
    from: { readonly id: NodeId; readonly brokerEpoch: bigint },
    { topicId, partition, lastEpoch, end }: LogEnd,
  ): ReadonlyMap<NodeId, ReportedEnd> | null {
    const key = `${topicId}/${partition}`;
    const p = image?.topicById(topicId)?.partition(partition) ?? null;
    if (p === null || !waitsForEnds(p)) {
      this.#ends.delete(key);
      return null;
    }
    const ends = this.#ends.get(key) ?? new Map<NodeId, ReportedEnd>();
    ends.set(from.id, { brokerEpoch: from.brokerEpoch, leaderEpoch: p.leaderEpoch, lastEpoch, end });
    this.#ends.set(key, ends);
    return ends;
  }
}
