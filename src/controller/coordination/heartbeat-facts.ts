/** What a broker reports about its disks and logs with each heartbeat. */
import type { World } from "../../platform/world/world.js";
import type { MetadataImage } from "../metadata/image.js";
import type { LogEnd } from "./coordination.js";
import { waitsForEnds } from "./decide/elections.js";

/**
 * A disk that hung counts as healthy again after so long without another stall, or leaders would go back and forth.
 */
const PROBATION_MS = 5_000;

/**
 * Whether this broker's disk hangs, for its heartbeats. A slow disk responds now and then; one that hangs does not
 * respond at all. It has as long as the broker's lease.
 */
export class DiskHealth {
  #hungMs = -Infinity;
  #hangs = false;

  constructor(
    readonly world: World,
    readonly patienceMs: number,
  ) {}

  /** This is asked with each heartbeat. */
  hangs(): boolean {
    const { clock, disk, events, logger } = this.world;
    const now = clock.nowMs();
    if (disk.silentMs >= this.patienceMs) this.#hungMs = now;
    const hangs = now - this.#hungMs < PROBATION_MS;
    if (hangs === this.#hangs) return hangs;
    this.#hangs = hangs;
    const silentMs = Math.round(disk.silentMs);
    if (hangs) logger.warn({ silentMs }, "disk is unresponsive: moving leadership to other brokers");
    else logger.info({}, "disk is responsive again");
    events.note(hangs ? { kind: "disk-stalled", silentMs } : { kind: "disk-responds" });
    return hangs;
  }
}

/**
 * Log ends of this broker's replicas, for partitions without an eligible leader: sent with each heartbeat for as long
 * as they have none.
 */
export class LogEnds {
  readonly #ends = new Map<string, LogEnd>();

  get size(): number {
    return this.#ends.size;
  }

  /** A later end of a partition replaces the earlier one. */
  note(ends: readonly LogEnd[]): void {
    for (const end of ends) this.#ends.set(`${end.topicId}/${end.partition}`, end);
  }

  awaited(image: MetadataImage): readonly LogEnd[] {
    return [...this.#ends.values()].filter(({ topicId, partition }) => {
      const p = image.topicById(topicId)?.partition(partition) ?? null;
      return p !== null && waitsForEnds(p);
    });
  }
}
