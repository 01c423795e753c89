/** The leader of a partition that was given up: coordination/decide/give-up.ts. */
import { assert } from "../../../platform/base/assert.js";
import type { Epoch } from "../../../platform/base/ids.js";
import { emptyBatches } from "../../log/recover/salvage.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";

/**
 * Fills the log of a new leader with empty batches up to the first new offset of a partition that was given up. A consumer anywhere in the lost log then goes on with the first
 * new record, whatever its `auto.offset.reset`. Called in the turn in which the replica becomes leader, before any client can append.
 */
export function skipLostOffsets({ clock, events, logger }: World, replica: Replica, firstNew: number): void {
  const { log, topic, partition } = replica;
  if (log.end >= firstNew) return;
  const epoch = replica.epoch as Epoch;
  logger.warn(
    { topic, partition, from: log.end, to: firstNew },
    "data loss was accepted for this partition: skipping the lost offsets",
  );
  events.notePartition(replica, { kind: "records-given-up", from: log.end, to: firstNew });
  for (const batch of emptyBatches({ base: log.end, next: firstNew }, epoch)) {
    const result = log.appendAsLeader(batch, { epoch, nowMs: clock.wallMs(), origin: "coordinator" });
    assert(result.ok, "a batch without a producer is not refused");
  }
  log.requestSync();
}
