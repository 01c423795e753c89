/** Log ends of this broker's replicas, for partitions without an eligible leader: sent with each heartbeat for as long as they have none. */
import type { MetadataImage } from "../metadata/image.js";
import type { LogEnd } from "./coordination.js";
import { waitsForEnds } from "./decide/elections.js";

export class LogEnds {
  readonly #ends = new Map<string, LogEnd>();

  get size(): number {
    return this.#ends.size;
  }

  /** A later one of a partition replaces the earlier one. */
  note(ends: readonly LogEnd[]): void {
    for (const one of ends) this.#ends.set(`${one.topicId}/${one.partition}`, one);
  }

  awaited(image: MetadataImage): readonly LogEnd[] {
    return [...this.#ends.values()].filter(({ topicId, partition }) => {
      const p = image.topicById(topicId)?.partition(partition) ?? null;
      return p !== null && waitsForEnds(p);
    });
  }
}
