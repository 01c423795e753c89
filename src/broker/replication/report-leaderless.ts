/** A replica's side of a log comparison (controller/coordination/decide/compare-logs.ts). */
import type { LeaderlessQuestion } from "../../controller/coordination/broker-facing-interface.js";
import { offset, type Epoch } from "../../platform/base/branded-id-types.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import type { Replica } from "./replica.js";

type Parts = Pick<ReplicaManagerParts, "coordination" | "directories">;

/** An omitted range can only make this replica lead and wait for a repair, which loses no record. */
const TORN_RANGES_MAX = 8;

/** @param upTo the earlier leader epoch whose end offset is reported */
export function reportLeaderless({ coordination, directories }: Parts, replica: Replica, upTo?: number): void {
  const { topicId, partition, log } = replica;
  const { lastEpoch } = log;
  const { ranges, tornFrom } = log.repair;
  upTo ??= lastEpoch - 1;
  coordination.reportLeaderless({
    topicId,
    partition,
    leaderEpoch: replica.epoch as Epoch,
    lastEpoch,
    end: replica.reportedEnd(log.end),
    // A torn write is not corruption, because it is truncated if no replica can complete it.
    lastCorrupt: ranges.findLast(({ next }) => next <= (tornFrom ?? Infinity)),
    torn: tornFrom === null ? undefined : ranges.filter(({ next }) => next > tornFrom).slice(0, TORN_RANGES_MAX),
    highWatermark: replica.highWatermark,
    earlier: upTo >= 0 ? { upTo, ...log.endOfEpoch(upTo as Epoch) } : undefined,
    start: replica.tier === null ? log.durableStart : undefined,
    hasDiscarded: directories.slotOf(log).online?.crash.hasDiscarded(log),
  });
}

export async function answerLeaderless(parts: Parts, replica: Replica, question: LeaderlessQuestion): Promise<void> {
  const { coordination, directories } = parts;
  const { log } = replica;
  const isCurrent = () =>
    replica.role.name === "offline" &&
    replica.epoch === question.leaderEpoch &&
    coordination.image.topicById(replica.topicId)?.partition(replica.partition)?.leaderEpoch === replica.epoch &&
    !replica.busy &&
    !log.isClosed &&
    directories.slotOf(log).failure === null;
  if (isCurrent() && question.start > log.start && question.start <= log.end) {
    replica.raiseHighWatermark(question.start); // only committed records are deleted
    await directories.attend(log, log.raiseStart(offset(question.start)));
  }
  if (isCurrent()) reportLeaderless(parts, replica, question.epoch);
}
