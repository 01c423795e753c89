/**
 * Leader handling for a partition whose data loss the operator has accepted (coordination/decide/accept-data-loss.ts),
 * or that was restored from a backup.
 */
import { assert } from "../../../platform/base/assert.js";
import type { Epoch } from "../../../platform/base/branded-id-types.js";
import { emptyBatches } from "../../log/repair/empty-batches.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";

/**
 * Fills a new leader's log with empty batches up to `firstNew`, the first offset after the lost records. A consumer
 * positioned anywhere in the lost range then continues with the first new record, regardless of `auto.offset.reset`.
 * Called synchronously when the replica becomes leader, before any client can append.
 */
export function skipLostOffsets({ clock, events, logger }: World, replica: Replica, firstNew: number): void {
  const { log, topic, partition } = replica;
  if (log.end >= firstNew) return;
  logger.warn(
    { topic, partition, from: log.end, to: firstNew },
    "data loss was accepted for this partition: skipping the lost offsets",
  );
  events.notePartition(replica, { kind: "records-given-up", from: log.end, to: firstNew });
  skipTo(replica, firstNew, clock.wallMs());
}

/** Fills the leader's log with empty batches up to the offset `next`. */
export function skipTo(replica: Replica, next: number, nowMs: number): void {
  const { log } = replica;
  const epoch = replica.epoch as Epoch;
  for (const batch of emptyBatches({ base: log.end, next }, epoch)) {
    const result = log.appendAsLeader(batch, { epoch, nowMs, origin: "coordinator" });
    assert(result.ok, "a batch without a producer is not refused");
  }
  log.requestSync();
}
