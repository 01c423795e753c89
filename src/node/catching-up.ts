/** Has a broker caught up since it started: are all its replicas back in the ISR? Later lag shows in metrics, and does not make it unready. */
import type { NodeId } from "../platform/base/ids.js";
import type { ClusterImage } from "../controller/metadata/cluster-image.js";
import { outOfSyncReplicas } from "../controller/metadata/out-of-sync-replicas.js";

export interface RegisteredBroker {
  /** The registration in force. */
  readonly brokerEpoch: bigint | null;
  readonly image: ClusterImage;
}

export class CatchingUp {
  #epoch: bigint | null = null;
  #sinceMs = 0;
  #isDone = false;
  #checked: { readonly at: bigint; readonly awaits: string } | null = null;

  /**
   * @param maxMs after this time it counts as caught up, or a rolling restart could hang for ever
   * @param onTimeout called with what was still missing then
   */
  constructor(
    readonly id: NodeId,
    readonly broker: RegisteredBroker,
    readonly maxMs: number,
    readonly onTimeout: (missing: string) => void,
  ) {}

  /** What is missing, in a sentence; null once it has caught up. Called while the broker is unfenced. */
  awaits(nowMs: number): string | null {
    const { brokerEpoch, image } = this.broker;
    if (brokerEpoch !== this.#epoch) {
      this.#epoch = brokerEpoch;
      this.#sinceMs = nowMs;
      this.#isDone = false;
      this.#checked = null;
    }
    if (this.#isDone) return null;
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
