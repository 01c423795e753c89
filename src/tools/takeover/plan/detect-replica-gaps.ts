/**
 * Compares the contents of a partition's replicas. Replication only appends, so a replica that lacks a segment would
 * rejoin the ISR with its gap and lead later. Such a replica starts empty instead, provided that a complete one can
 * lead.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { lostRecords } from "../data-loss-acceptance.js";
import type { KafkaPartition, PlannedPartition } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { FindingsBuilder } from "./findings-builder.js";
import type { FoundLog } from "./match-logs.js";

export interface Cleanup {
  readonly isCompacted: boolean;
  /** Retention deletes no segment that has a later timestamp. Infinity if the topic has a size limit. */
  readonly keptSinceMs: number;
}

type Range = readonly [from: number, end: number];

/** @param isr the replicas that may lead, based on their log end offsets */
export function completeReplicas(
  { partition, logs, isr }: { partition: KafkaPartition; logs: readonly FoundLog[]; isr: readonly NodeId[] },
  { isCompacted, keptSinceMs }: Cleanup,
  findings: FindingsBuilder,
): Pick<PlannedPartition, "isr" | "refetched"> {
  const leaders = logs.filter(({ nodeId }) => isr.includes(nodeId));
  const [leader] = leaders;
  if (leader === undefined) return { isr };
  for (const log of logs) {
    const truncated = log.lastEpoch < leader.lastEpoch ? 0 : (log.highWatermark ?? 0) - leader.end;
    if (truncated > 0) findings.lose(lostRecords("incomplete-leader", leader, truncated));
  }

  // Replicas compact independently, so their gaps differ below the highest offset that a cleaner has reached.
  const floor = Math.max(...logs.map(({ cleanedTo = 0 }) => cleanedTo));
  const lacks = (log: FoundLog, other: FoundLog) => {
    // A replica outside the ISR may have missed a DeleteRecords, so its earlier start proves nothing.
    const isInSync = partition.isr.includes(other.nodeId);
    const ranges = [...gapsOf(log), ...(isInSync ? missingHead(log, other, keptSinceMs) : [])];
    return ranges.reduce((sum, [from, end]) => sum + offsetsIn(other, [Math.max(from, floor), end]), 0);
  };
  const lacking = (log: FoundLog) => Math.max(0, ...logs.map((other) => (other === log ? 0 : lacks(log, other))));
  const incomplete = logs.filter((log) => lacking(log) > 0);
  if (incomplete.length === 0) return { isr };

  // A replica that left the ISR during the shutdown has the same records if it ends at the same epoch and offset.
  const complete = logs.filter(
    (log) => !incomplete.includes(log) && log.lastEpoch === leader.lastEpoch && log.end === leader.end,
  );
  const replicaText = (log: FoundLog) => `${log.topic}-${log.partition} on broker ${log.nodeId}`;
  if (complete.length === 0) {
    for (const log of incomplete) {
      // A compaction that the shutdown interrupted leaves gaps above the cleaner's checkpoint.
      if (isCompacted) findings.noteFor(replicaText(log), (names) => `compacted further than other replicas: ${names}`);
      else findings.lose(lostRecords("incomplete-leader", log, lacking(log)));
    }
    return { isr };
  }
  for (const log of incomplete)
    findings.noteFor(
      replicaText(log),
      (names) => `replicas that ${WARNING.lackSegment} are fetched again from the leader: ${names}`,
    );
  const planned = complete.filter((log) => leaders.includes(log));
  const first = planned.length > 0 ? planned : complete;
  return { isr: first.map(({ nodeId }) => nodeId), refetched: incomplete.map(({ nodeId }) => nodeId) };
}

function gapsOf({ segments, start, end }: FoundLog): readonly Range[] {
  return segments.flatMap(({ next = Infinity }, i): Range[] => {
    const following = segments[i + 1]?.base ?? end;
    return next < following ? [[Math.max(start, next), following]] : [];
  });
}

/** Whole segments of `other` below the start of `log` that retention cannot have deleted there. */
function missingHead(log: FoundLog, other: FoundLog, keptSinceMs: number): readonly Range[] {
  if (log.start > (log.segments[0]?.base ?? 0)) return []; // DeleteRecords has set this start
  return other.segments
    .filter(({ next = Infinity, newestMs }) => next <= log.start && newestMs > keptSinceMs)
    .map(({ base, next = base }) => [base, next]);
}

function offsetsIn({ segments, start }: FoundLog, [from, end]: Range): number {
  if (from >= end) return 0;
  return segments.reduce(
    (sum, { base, next = base }) => sum + Math.max(0, Math.min(next, end) - Math.max(base, start, from)),
    0,
  );
}
