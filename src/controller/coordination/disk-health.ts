/** Whether a broker reports a stalled disk with its heartbeats. */
import type { World } from "../../platform/world/world.js";

/** A stalled disk counts as healthy after this long without another stall, which keeps leadership from flapping. */
const PROBATION_MS = 5_000;

/**
 * Detects a stalled disk, for reporting in heartbeats. Unlike a slow disk, a stalled disk completes no operation at all
 * for the duration of the broker's lease.
 */
export class DiskHealth {
  #hungMs = -Infinity;
  #hangs = false;

  constructor(
    readonly world: World,
    readonly stallTimeoutMs: number,
  ) {}

  /** Whether the disk counts as stalled. Called for each heartbeat. */
  hangs(): boolean {
    const { clock, disk, events, logger } = this.world;
    const now = clock.nowMs();
    if (disk.silentMs >= this.stallTimeoutMs) this.#hungMs = now;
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
