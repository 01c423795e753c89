/**
 * The log end offsets that replicas report for partitions without an eligible leader. They are kept only in memory,
 * because brokers repeat them in every heartbeat, including to a new controller.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { LogEnd } from "../broker-facing-interface.js";
import { waitsForEnds, type ReportedEnd } from "./elections.js";

export class ReportedLogEnds {
  readonly #ends = new Map<string, Map<NodeId, ReportedEnd>>();

  /** The number of partitions that are waiting for more reports. */
  get size(): number {
    return this.#ends.size;
  }

  clear(): void {
    this.#ends.clear();
  }

  /** @returns all reports for the partition, as input to `recoverRecords`, or null if it has an eligible replica */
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
