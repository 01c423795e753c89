/** A replica's side of a log comparison (controller/coordination/decide/compare-logs.ts). */
import type { LeaderlessQuestion } from "../../controller/coordination/broker-facing-interface.js";
import { offset, type Epoch } from "../../platform/base/branded-id-types.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import type { Replica } from "./replica.js";

type Parts = Pick<ReplicaManagerParts, "coordination" | "directories">;

/** The election does not notice that a log continues another one after more leader changes than this. */
const EPOCHS_MAX = 32;

export function reportLeaderless({ coordination }: Parts, replica: Replica): void {
  const { topicId, partition, log } = replica;
  const { ranges, tornFrom } = log.repair;
  // A torn write is not corruption, because it is truncated if no replica can complete it.
  const lastCorrupt = ranges.findLast(({ next }) => next <= (tornFrom ?? Infinity));
  coordination.reportLeaderless({
    topicId,
    partition,
    leaderEpoch: replica.epoch as Epoch,
    lastEpoch: log.lastEpoch,
    end: replica.reportedEnd(log.end),
    lastCorrupt,
    isTorn: tornFrom !== null && lastCorrupt === undefined,
    highWatermark: replica.highWatermark,
    epochs: log.leaderEpochs.slice(-EPOCHS_MAX),
    start: replica.tier === null ? log.start : undefined,
    localStart: replica.tier === null ? undefined : log.start,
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
  if (isCurrent()) reportLeaderless(parts, replica);
}
