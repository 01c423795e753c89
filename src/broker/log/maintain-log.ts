/** The periodic work on a log: rolls by time, applies retention, expires producers, and saves indexes. */
import type { Offset } from "../../platform/base/branded-id-types.js";
import { unlessExhausted } from "../../platform/world/full-disk.js";
import type { LogParts } from "./log-parts.js";
import type { LogRepair } from "./repair/log-repair.js";

export interface MaintenanceOptions {
  readonly nowMs: number;
  /** The high watermark. Retention deletes only below it. */
  readonly upTo: Offset;
}

export async function maintainLog(parts: LogParts, repair: LogRepair, options: MaintenanceOptions): Promise<void> {
  const { services, state, writer, taskQueue, appender, logStart, saver, checks } = parts;
  services.quarantined.runIfDue();
  if (!(await logStart.verifyExpired(checks, options.nowMs, (at) => repair.mark(at)))) return;
  return taskQueue.unlessWaiting(async () => {
    await saver.expireProducers(options.nowMs);
    if (state.closed) return;
    const { active, settings } = state;
    const { diskSpace } = services;
    repair.age();
    const ageMs = options.nowMs - (active.firstAppendMs ?? options.nowMs);
    if (active.bytes > 0 && ageMs > settings.segmentMs && !diskSpace.isFull) appender.roll();
    if (settings.cleanupDelete && state.tiered === null && !repair.holdsStart)
      await logStart.applyRetention(options, () => appender.roll());
    else logStart.dropSegments();
    if (writer.isFree && !diskSpace.isFull) await unlessExhausted(() => saver.saveIndexes());
  });
}
