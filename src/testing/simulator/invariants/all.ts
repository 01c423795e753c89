/** All invariants. */
import type { Run } from "../run-types.js";
import {
  ackedDurable,
  committedKept,
  deletedStaysDeleted,
  followerBehindHw,
  lineage,
  noTruncationBelowHw,
  visibleBelowHw,
} from "./partition-log.js";
import {
  responsesCommitted,
  brokerEpoch,
  leaseConfirmed,
  readsLeased,
  leasesExclusive,
  slowKeepsLeaders,
} from "./controller.js";
import {
  checkQuorum,
  electionSafety,
  leaderCompleteness,
  removedLeaderLeaves,
  voteOnceDurably,
  voterChange,
} from "./raft-elections.js";
import {
  commitRule,
  committedDurable,
  logMatching,
  noTruncationBelowCommit,
  snapshots,
  stateMachineSafety,
} from "./raft-log.js";
import { replicasComplete } from "./complete-replicas.js";
import { compaction } from "./compaction.js";
import {
  emptyDiskFollows,
  fsyncFailureIsFinal,
  leadersSettle,
  pressureSpares,
  servedElsewhere,
  writesReturn,
} from "./disks.js";
import { leaderElected, ownHighWatermarkKept } from "./elections.js";
import { type Checker, type Invariant, watchAll } from "./invariant.js";
import { isrByCompareAndSet, laggardsLeave, minIsr } from "./isr.js";
import {
  leaderInIsrOrElr,
  oneLeaderPerEpoch,
  partitionEpochs,
  lostLogLeavesIsr,
  replicasLeaveLast,
} from "./leadership.js";
import { memoryNotNegative } from "./memory-budget-counters.js";
import { renewalCovered } from "./broker-lease-handover.js";
import { markersDecided, stableDecided } from "./transactions.js";
import { oneControllerFollowed, successorReadsAll } from "./zookeeper.js";
import { producerIdBlocks, topicIds } from "./topic-and-producer-ids.js";
import { producerState, sequencesContiguous } from "./producers.js";
import { slowDiskYields, unreachableLeaderYields } from "./degraded-brokers.js";
import { lateResponseTolerated, leaderUndisturbed, stalledDiskYields } from "./single-faults.js";
import { reportsExplained } from "./reported-disk-problems.js";
import { handoverComplete } from "./handover.js";
import { replacedLeaderSilent } from "./replaced-leader.js";
import { retention } from "./retention.js";
import {
  claimsRespected,
  deletionDelayed,
  lastCopyKept,
  noOrphans,
  restoreComplete,
  restoreIsolated,
  tierFenced,
  tierReadable,
} from "./tiered-storage.js";
import { shareLock, shareSettled } from "./share-groups.js";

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
  responsesCommitted,
  leaseConfirmed,
  readsLeased,
  leasesExclusive,
  renewalCovered,
  leaderUndisturbed,
  slowKeepsLeaders,
  lateResponseTolerated,
  brokerEpoch,
  partitionEpochs,
  oneLeaderPerEpoch,
  leaderInIsrOrElr,
  leaderElected,
  isrByCompareAndSet,
  laggardsLeave,
  minIsr,
  replicasLeaveLast,
  lostLogLeavesIsr,
  topicIds,
  producerIdBlocks,
  // controllers on ZooKeeper
  successorReadsAll,
  oneControllerFollowed,
  // partitions
  ackedDurable,
  replacedLeaderSilent,
  lineage,
  noTruncationBelowHw,
  ownHighWatermarkKept,
  committedKept,
  replicasComplete,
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
  stalledDiskYields,
  slowDiskYields,
  unreachableLeaderYields,
  handoverComplete,
  reportsExplained,
  // retention
  retention,
  // tiered storage
  tierReadable,
  tierFenced,
  lastCopyKept,
  deletionDelayed,
  claimsRespected,
  noOrphans,
  restoreIsolated,
  restoreComplete,
  // memory
  memoryNotNegative,
];

/** Attaches all invariants to a run. Used as `Parts.invariants`. */
export function watchInvariants(run: Run): readonly Checker[] {
  return watchAll(run, INVARIANTS);
}
