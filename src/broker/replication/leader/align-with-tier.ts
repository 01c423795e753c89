/** After an unclean election, the records in the bucket take precedence over the new leader's log. */
import { hasRecords, pendingFrom, type TierRow } from "../../../controller/metadata/tier-table.js";
import { type Epoch, offset } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { PartitionLog } from "../../log/partition-log.js";
import type { Replica } from "../replica.js";

/** Whether the log is known to have other records than the bucket. */
export function divergesFrom(log: PartitionLog, row: TierRow): boolean {
  if (!hasRecords(row) || row.lastEpoch < 0 || log.end < row.end) return false;
  const epoch = log.epochAt(offset(row.end - 1));
  // After a crash, an epoch that began in a corrupt range seems to begin after it.
  const intact = offset(log.repair.intactFrom(row.end - 1));
  if (intact >= row.end && epoch < row.lastEpoch && (intact >= log.end || log.epochAt(intact) >= row.lastEpoch))
    return false;
  // A log without any epoch was interrupted while it restarted at the end of the tier.
  return epoch < 0 ? log.lastEpoch < 0 && log.end === row.end : epoch !== row.lastEpoch;
}

/** A cleanly elected leader that diverges has a corrupt epoch checkpoint, and must keep its committed records. */
export function mustRestartAtTier({ log, tier }: Replica, isUnclean: boolean): boolean {
  return tier !== null && (log.end < pendingFrom(tier.row) || (isUnclean && divergesFrom(log, tier.row)));
}

/** Only finished transactions are uploaded. One that is open below the tier's end has lost its marker. */
export function abortLostTransactions({ clock, logger }: World, replica: Replica): void {
  const { log, tier, topic, partition } = replica;
  if (tier === null || !hasRecords(tier.row)) return;
  for (const { producerId, producerEpoch, coordinatorEpoch, openSince } of [...log.producers.describe(0)]) {
    if (openSince === null || openSince >= tier.row.end) continue;
    logger.warn({ topic, partition, openSince }, "aborting a transaction whose marker was lost with the local log");
    const end = { producerId, producerEpoch, coordinatorEpoch, commit: false, epochRises: false };
    log.appendEnd(end, { epoch: replica.epoch as Epoch, nowMs: clock.wallMs() });
    log.requestSync();
  }
}
