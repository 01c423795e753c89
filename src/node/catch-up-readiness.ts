/**
 * Tracks whether all of a broker's replicas have rejoined the ISR since startup. Lag that occurs later appears in
 * metrics, but does not affect readiness.
 */
import type { NodeId } from "../platform/base/branded-id-types.js";
import type { Replica } from "../broker/replication/replica.js";
import type { ClusterImage } from "../controller/metadata/image-implementation.js";
import { outOfSyncReplicas } from "../controller/metadata/out-of-sync-replicas.js";

export interface RegisteredBroker {
  /** The epoch of the broker's current registration. */
  readonly brokerEpoch: bigint | null;
  readonly image: ClusterImage;
}

/** A sum that changes whenever a follower that is catching up advances. */
export function fetchedOffsets(replicas: Iterable<Replica>): number {
  let sum = 0;
  for (const replica of replicas) if (replica.lacksCommitted) sum += replica.log.end;
  return sum;
}

export class CatchUpReadiness {
  #epoch: bigint | null = null;
  #sinceMs = 0;
  #fetched = 0;
  #isDone = false;
  #checked: { readonly at: bigint; readonly awaits: string } | null = null;

  /**
   * @param maxMs after this time without progress the broker counts as caught up, so that a rolling restart cannot hang
   *   forever. Filling a new disk may take much longer, and the next disk must not be replaced until it is complete.
   * @param onTimeout called with a description of the replicas that were still out of sync
   * @param fetched returns `fetchedOffsets`
   */
  constructor(
    readonly id: NodeId,
    readonly broker: RegisteredBroker,
    readonly maxMs: number,
    readonly onTimeout: (missing: string) => void,
    readonly fetched: () => number,
  ) {}

  /** Describes the out-of-sync replicas, or returns null once caught up. Called only while the broker is unfenced. */
  awaits(nowMs: number): string | null {
    const { brokerEpoch, image } = this.broker;
    if (brokerEpoch !== this.#epoch) {
      this.#epoch = brokerEpoch;
      this.#sinceMs = nowMs;
      this.#isDone = false;
      this.#checked = null;
    }
    if (this.#isDone) return null;
    const fetched = this.fetched();
    if (fetched !== this.#fetched) [this.#fetched, this.#sinceMs] = [fetched, nowMs];
    const awaits = this.#checked?.at === image.position ? this.#checked.awaits : this.#check(image);
    if (awaits !== null && nowMs - this.#sinceMs < this.maxMs) return awaits;
    this.#isDone = true;
    if (awaits !== null) this.onTimeout(awaits);
    return null;
  }

  #check(image: ClusterImage): string | null {
    const { count, first } = outOfSyncReplicas(image, this.id);
    if (count === 0) return null;
    const awaits = `${count === 1 ? "a replica of this broker is" : `${count} replicas of this broker are`} not in sync yet: ${first}${count === 1 ? "" : " and others"}`;
    this.#checked = { at: image.position, awaits };
    return awaits;
  }
}
