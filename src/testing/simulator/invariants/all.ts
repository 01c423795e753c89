/** All invariants. */
import type { Run } from "../run.js";
import { ackedDurable } from "./acked-durable.js";
import { answersCommitted } from "./answers-committed.js";
import { brokerEpoch } from "./broker-epoch.js";
import { checkQuorum } from "./check-quorum.js";
import { commitRule } from "./commit-rule.js";
import { committedDurable } from "./committed-durable.js";
import { committedKept } from "./committed-kept.js";
import { compaction } from "./compaction.js";
import { deletedStaysDeleted } from "./deleted-stays-deleted.js";
import { electionSafety } from "./election-safety.js";
import { emptyDiskFollows } from "./empty-disk-follows.js";
import { followerBehindHw } from "./follower-behind-hw.js";
import { fsyncFailureIsFinal } from "./fsync-failure-is-final.js";
import { type Checker, type Invariant, watchAll } from "./invariant.js";
import { isrByCompareAndSet } from "./isr-by-compare-and-set.js";
import { laggardsLeave } from "./laggards-leave.js";
import { leaderCompleteness } from "./leader-completeness.js";
import { leaderInIsrOrElr } from "./leader-in-isr-or-elr.js";
import { leadersSettle } from "./leaders-settle.js";
import { leaseConfirmed } from "./lease-confirmed.js";
import { lineage } from "./lineage.js";
import { logMatching } from "./log-matching.js";
import { markersDecided } from "./markers-decided.js";
import { minIsr } from "./min-isr.js";
import { noTruncationBelowCommit } from "./no-truncation-below-commit.js";
import { noTruncationBelowHw } from "./no-truncation-below-hw.js";
import { oneControllerFollowed } from "./one-controller-followed.js";
import { oneLeaderPerEpoch } from "./one-leader-per-epoch.js";
import { partitionEpochs } from "./partition-epochs.js";
import { placeLost } from "./place-lost.js";
import { pressureSpares } from "./pressure-spares.js";
import { producerIdBlocks } from "./producer-id-blocks.js";
import { producerState } from "./producer-state.js";
import { readsLeased } from "./reads-leased.js";
import { removedLeaderLeaves } from "./removed-leader-leaves.js";
import { replicasLeaveLast } from "./replicas-leave-last.js";
import { sequencesContiguous } from "./sequences-contiguous.js";
import { servedElsewhere } from "./served-elsewhere.js";
import { shareLock } from "./share-lock.js";
import { shareSettled } from "./share-settled.js";
import { slowKeepsLeaders } from "./slow-keeps-leaders.js";
import { snapshots } from "./snapshots.js";
import { stableDecided } from "./stable-decided.js";
import { stateMachineSafety } from "./state-machine-safety.js";
import { successorReadsAll } from "./successor-reads-all.js";
import { topicIds } from "./topic-ids.js";
import { visibleBelowHw } from "./visible-below-hw.js";
import { voteOnceDurably } from "./vote-once-durably.js";
import { voterChange } from "./voter-change.js";
import { writesReturn } from "./writes-return.js";

export const INVARIANTS: readonly Invariant[] = [
  // the quorum
  electionSafety,
  checkQuorum,
  voteOnceDurably,
  logMatching,
  leaderCompleteness,
  stateMachineSafety,
  commitRule,
  committedDurable,
  noTruncationBelowCommit,
  snapshots,
  voterChange,
  removedLeaderLeaves,
  // the metadata
  answersCommitted,
  leaseConfirmed,
  readsLeased,
  slowKeepsLeaders,
  brokerEpoch,
  partitionEpochs,
  oneLeaderPerEpoch,
  leaderInIsrOrElr,
  isrByCompareAndSet,
  laggardsLeave,
  minIsr,
  replicasLeaveLast,
  placeLost,
  topicIds,
  producerIdBlocks,
  // controllers on ZooKeeper
  successorReadsAll,
  oneControllerFollowed,
  // partitions
  ackedDurable,
  lineage,
  noTruncationBelowHw,
  committedKept,
  deletedStaysDeleted,
  followerBehindHw,
  visibleBelowHw,
  sequencesContiguous,
  producerState,
  compaction,
  // transactions
  markersDecided,
  stableDecided,
  // share groups
  shareLock,
  shareSettled,
  // disks
  fsyncFailureIsFinal,
  writesReturn,
  servedElsewhere,
  leadersSettle,
  pressureSpares,
  emptyDiskFollows,
];

/** For `Parts.invariants` of a run. */
export function watchInvariants(run: Run): readonly Checker[] {
  return watchAll(run, INVARIANTS);
}
