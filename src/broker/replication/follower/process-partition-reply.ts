/**
 * Applies the leader's response to one partition's log, as fetch-response-rules.ts decides: appends, truncates,
 * discards corrupt batches, or resets the log.
 */
import { hasRecords } from "../../../controller/metadata/tier-table.js";
import { epoch as toEpoch, offset as toOffset, offset, type Epoch } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import { baseOffsetAt, isIntact, lastOffsetAt, splitBatches } from "../../../protocol/records/batch.js";
import { LogError, type PartitionLog } from "../../log/partition-log.js";
import { decodeResumePoint } from "../../log/resume-point.js";
import type { Replica } from "../replica.js";
import { isElectable, newestLeaderEpoch, takesRecords } from "./replica-electability-checks.js";
import type { PartitionReply } from "./fetch-messages.js";
import type { FetchSessionParts } from "./fetch-session-handler.js";
import type { FollowedPartition } from "./followed-partition.js";
import { onReply, type FollowerLog } from "./fetch-response-rules.js";
import { UNCOUNTED, type FetchPosition } from "./partition-fetch-readiness.js";

/**
 * What the next fetch waits for: a sync, a truncation, or nothing. "delay" leaves the partition out of fetches for a
 * while.
 */
export type Processed = Promise<unknown> | "delay" | null;

const TRUNCATION_RETRY_MS = 500;

/** @param sent the position in the fetch request */
export function processPartitionReply(
  parts: FetchSessionParts,
  followed: FollowedPartition,
  reply: PartitionReply,
  sent: FetchPosition,
): Processed {
  const { world } = parts;
  const { replica } = followed;
  const { log } = replica;
  // A repair has begun or ended since the request was sent.
  if (replica.busy || (replica.hasReportedLoss ? !replica.isRefetching : sent.epoch === UNCOUNTED)) return "delay";
  const own = new OwnLog(parts, replica, sent.lastEpoch);
  const step = onReply(own, reply);
  if (step.do === "append") return append(parts, followed, reply, sent);
  // The leader has not checked the epoch of an unsynced fetch, so its response must not delete anything.
  if (step.do === "delay" || sent.isUnsynced === true) return "delay";
  if (step.do !== "restart-at-tier" && replica.verification.expire()) return "delay";
  const where = { topic: log.topic, partition: log.partition, from: log.end, highWatermark: replica.highWatermark };
  switch (step.do) {
    case "reset": {
      // There is no point if the partition has no producers, or if the leader is older than 0.6.0.
      const point = reply.records?.length ? decodeResumePoint(reply.records) : undefined;
      if (point === null) return "delay";
      world.logger.warn(
        {
          ...where,
          to: step.start,
          detail: "the leader has already deleted the missing records: fetching from its log start offset",
        },
        "log reset: the leader's log start offset is beyond this replica's log end offset",
      );
      return replica.exclusively(() =>
        point === undefined ? log.resetTo(toOffset(step.start)) : log.restartAt({ ...point, epochs: [] }),
      );
    }
    case "restart-at-tier": {
      // Until its metadata shows the first upload, this replica would report the skipped records as deleted.
      const knowsUpload = replica.tier !== null && hasRecords(replica.tier.row);
      const point = !knowsUpload || reply.records === null ? null : decodeResumePoint(reply.records);
      if (point === null) return "delay";
      // If the bucket has lost objects, this log may be the last copy of their records.
      const discardedEnd = log.bytes === 0 ? 0 : Math.min(log.end, point.offset, replica.tier?.row.end ?? 0);
      if (discardedEnd > log.start && (parts.tier?.skippableEnd(replica) ?? 0) < discardedEnd) return "delay";
      if (replica.verification.expire()) return "delay"; // only now, because that check can take a whole outage
      world.logger.info({ ...where, to: point.offset }, "log restarts after the records that are in tiered storage");
      return replica.exclusively(() => log.restartAt(point));
    }
    case "truncate":
      // A tiered log can diverge below its local start. Without its epochs, it is restarted by the leader.
      if (log.start === log.end && log.start > 0 && log.epochAt(toOffset(log.start - 1)) === sent.lastEpoch)
        return replica.exclusively(() => log.resetTo(log.start));
      // The repair of a corrupt range in the diverging part ends in a refetch, which first verifies the leader's log.
      if (!replica.hasReportedLoss && log.repair.ranges.some(({ next }) => next > step.to)) return "delay";
      return replica.exclusively(async () => {
        await log.truncateTo(toOffset(step.to), () => own.leaveEligible());
        // The truncation removed nothing: it found corruption, or the replica is still electable.
        if (log.end > step.to) return followed.delay(world.clock.nowMs() + TRUNCATION_RETRY_MS);
        world.events.notePartition(log, { kind: "log-truncated", from: where.from, to: step.to });
        const fields = { ...where, to: step.to, epoch: reply.diverging?.epoch };
        // Only an unclean election, or an unnoticed loss on every eligible replica, removes committed records.
        if (step.to < where.highWatermark)
          world.logger.error(fields, "truncated committed records that the leader lacks");
        else world.logger.info(fields, "truncated: log diverges from the leader's");
      });
    case "set-aside":
      // A wrong leader epoch is corruption like any other: its repair has the leader verify these offsets first.
      if (step.from < (replica.isRefetching ? log.intact.end : log.end))
        return replica.reportCorruption(toOffset(step.from));
      world.events.notePartition(log, { kind: "damage-refetched", offset: step.from });
      world.logger.warn(
        { ...where, damagedAt: step.from },
        "corrupt records found: truncated the log at this offset, fetching the records again",
      );
      return replica.exclusively(() => log.truncateTo(toOffset(step.from)));
    case "replace-stale":
      world.logger.warn(
        { ...where, purgedTo: reply.purgedTo },
        "log is older than the tombstones that the leader has removed: treating it as corrupt, and fetching it again",
      );
      // The repair replaces a compacted log as a whole, so its last batch is enough, and the others stay readable.
      return replica.reportCorruption(replica.rules.compacted ? toOffset(log.end - 1) : log.start);
    case "adopt-purged":
      return replica.exclusively(() => log.compaction.adoptPurgedTo(step.to));
    case "start-within-batch":
      if (log.repair.lacksProducers) return "delay"; // the restarted log would count as complete
      followed.delay(world.clock.nowMs()); // backs off in case the append fails
      return replica.exclusively(() =>
        startWithinBatch(world, log, reply.records ?? new Uint8Array(0), toEpoch(sent.epoch)),
      );
  }
}

function append(
  { world, throttle, coordination, nodeId }: FetchSessionParts,
  followed: FollowedPartition,
  { records, highWatermark, logStart, expiredBelow = null }: PartitionReply,
  sent: FetchPosition,
): Processed {
  const { replica } = followed;
  const { log } = replica;
  let synced: Promise<void> | null = null;
  // DeleteRecords waits until a fetch from a synced position reports the new log start offset.
  const mustReport = logStart > followed.reportedStart;
  if (mustReport) followed.requireSync();
  const hasRecords = records !== null && records.length > 0;
  if (hasRecords && !takesRecords(coordination, nodeId, log)) followed.waitForSpace(world.clock.nowMs());
  else if (hasRecords) {
    throttle.recordFetched(replica, records.length);
    try {
      const at = { fetchEpoch: toEpoch(sent.epoch), highWatermark, nowMs: world.clock.wallMs() };
      log.appendAsFollower(records, { ...at, expiredBelow, awaitsSync: replica.rules.durable });
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      world.logger.error(
        { topic: log.topic, partition: log.partition, detail: error.message },
        "fetched records could not be appended: fetching them again",
      );
      return "delay";
    }
    // If nothing was appended, the leader does not resend the records until the partition is listed again.
    if (log.end === sent.offset) return "delay";
    synced = log.end < highWatermark && !mustReport ? followed.deferSync() : followed.synced(log.end);
  }
  replica.onLeaderHighWatermark(highWatermark);
  if (logStart <= log.start) return synced;
  const raised = log.raiseStart(toOffset(Math.min(logStart, replica.highWatermark)), log.watchTier());
  return synced === null ? raised : Promise.all([synced, raised]).then(() => undefined);
}

/** The log as fetch-response-rules.ts sees it. Metadata is looked up only when a decision needs it, which is rare. */
class OwnLog implements FollowerLog {
  constructor(
    readonly parts: FetchSessionParts,
    readonly replica: Replica,
    readonly lastEpoch: number,
  ) {}

  get start(): number {
    return this.replica.log.start;
  }

  get end(): number {
    const { log, hasReportedLoss } = this.replica;
    return hasReportedLoss ? log.intact.end : log.end;
  }

  get isCorrupt(): boolean {
    return this.replica.hasReportedLoss;
  }

  get purgedTo(): number {
    return this.replica.log.compaction.adoptedPurgedTo;
  }

  get newestLeaderEpoch(): number {
    return newestLeaderEpoch(this.parts.coordination, this.parts.nodeId, this.replica.log);
  }

  get isElectable(): boolean {
    const { coordination, nodeId } = this.parts;
    // Until the new broker epoch is committed, an ISR expansion that was requested before the report can succeed.
    if (this.replica.hasReportedLoss && coordination.isReportingLoss) return true;
    return isElectable(coordination, nodeId, this.replica.log);
  }

  /**
   * Asks the controller to remove the replica from the ISR and the ELR. A diverged replica cannot rejoin them.
   * @returns whether it has left both
   */
  leaveEligible(): boolean {
    if (!this.isElectable) return true;
    if (!this.parts.coordination.isReportingLoss) this.replica.reportLoss();
    return false;
  }

  endOfEpoch(epoch: number): { readonly epoch: number; readonly end: number } {
    return this.replica.log.endOfEpoch(toEpoch(epoch));
  }
}

/**
 * DeleteRecords may move the log start offset into the middle of a batch, but batches are sent whole. A replica that
 * was reset to that offset therefore receives a batch that begins below its log start offset. It appends the batch and
 * then restores its log start offset (KAFKA-6975).
 *
 * If the batches are invalid, the log is left unchanged or empty, and the next fetch decides again where to start.
 */
async function startWithinBatch(
  { clock, logger }: World,
  log: PartitionLog,
  batches: Uint8Array,
  fetchEpoch: Epoch,
): Promise<void> {
  const { start } = log;
  const where = { topic: log.topic, partition: log.partition };
  if (!reaches(batches, start))
    return logger.error({ ...where, start }, "fetched records do not include the fetch offset: fetching them again");
  const kept = new Uint8Array(batches); // the fetcher reuses its buffer after the first await
  const base = offset(baseOffsetAt(kept));
  try {
    if (log.producers.count === 0) await log.resetTo(base);
    else await log.restartAt({ ...(await log.resumePoint(start)), offset: base, epochs: [] });
    log.appendAsFollower(kept, { fetchEpoch, nowMs: clock.wallMs() });
    log.requestSync();
    await log.raiseStart(start);
  } catch (error) {
    if (!(error instanceof LogError)) throw error;
    logger.error(
      { ...where, detail: error.message },
      "fetched records could not be appended after a log reset: fetching them again",
    );
  }
}

/** Whether the first batch is intact and extends to `start`. The checksum does not cover the base offset. */
function reaches(batches: Uint8Array, start: number): boolean {
  const [first] = splitBatches(batches).spans;
  return (
    first !== undefined &&
    isIntact(batches, 0, first.bytes) &&
    baseOffsetAt(batches) >= 0 &&
    lastOffsetAt(batches) >= start
  );
}
