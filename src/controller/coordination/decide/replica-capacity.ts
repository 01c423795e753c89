/** Rejects new partitions that a broker has no memory for: it would run out of heap, and again after each restart. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { replicasMax } from "../../../platform/world/memory-budget-split.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { AdminItemError } from "./placement.js";

/** Counts the replicas that one admin command adds to each broker. */
export class ReplicaCapacity {
  readonly #stored = new Map<NodeId, number>();
  #added = new Map<NodeId, number>();

  /** @param stateBytes the size of producer and coordinator state on the forwarding broker, assumed for all brokers */
  constructor(
    private readonly image: ClusterImage,
    private readonly stateBytes = 0,
  ) {}

  /** @throws AdminItemError */
  reserve(partitions: readonly { readonly replicas: readonly NodeId[] }[]): void {
    const added = new Map(this.#added);
    for (const { replicas } of partitions) for (const id of replicas) added.set(id, (added.get(id) ?? 0) + 1);
    for (const [id, count] of added) {
      const heapBytes = this.image.broker(id)?.heapBytes;
      const max = heapBytes === undefined ? Infinity : replicasMax(heapBytes, this.stateBytes);
      if (this.image.partitionCount + count <= max) continue; // fits even if the broker hosts every partition
      const total = this.#storedOn(id) + count;
      if (total > max)
        throw new AdminItemError(
          "POLICY_VIOLATION",
          `broker ${id} would host ${total} replicas, but has memory for only ${max}: use fewer partitions, delete topics, or give the broker more memory`,
        );
    }
    this.#added = added;
  }

  #storedOn(id: NodeId): number {
    let count = this.#stored.get(id);
    if (count !== undefined) return count;
    count = 0;
    for (const { columns } of this.image.topics()) count += columns.scan(id, (row) => row.holds, Infinity).length;
    this.#stored.set(id, count);
    return count;
  }
}
