/**
 * Decides which replicas of a partition may lead first. The others truncate by leader epoch and catch up, as after any
 * election. A replica that Kafka would not elect is never chosen: it can have a later epoch and lack committed records.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { KafkaPartition } from "../types.js";
import { type FoundLog, hasRecords } from "./match-logs.js";

/** Why no replica is known to have all committed records. */
export type Doubt = "missing-log" | "only-left-out" | "left-out-after-crash" | "no-candidate" | "old-metadata";

export type InitialIsr =
  | { readonly ok: true; readonly isr: readonly NodeId[] }
  | { readonly ok: false; readonly doubt: Doubt; readonly brokers: readonly NodeId[] };

export interface Attendance {
  /** The brokers whose directories were scanned. A dry run has only one. */
  readonly present: readonly NodeId[];
  readonly without: readonly NodeId[];
}

/** @param logs the partition's logs on the participating brokers */
export function chooseInitialIsr(
  partition: KafkaPartition,
  logs: readonly FoundLog[],
  { present, without }: Attendance,
): InitialIsr {
  const reject = (doubt: Doubt, brokers: readonly NodeId[]): InitialIsr => ({ ok: false, doubt, brokers });
  const candidates = candidatesOf(partition, logs);
  const remaining = (candidates.length > 0 ? candidates : partition.replicas).filter((id) => !without.includes(id));
  if (remaining.length === 0) return reject("only-left-out", candidates.length > 0 ? candidates : partition.replicas);
  // A partition that was created just before the shutdown may never have had a leader.
  if (candidates.length === 0)
    return logs.some(hasRecords) ? reject("no-candidate", partition.replicas) : { ok: true, isr: remaining };

  const own = logs.filter(({ nodeId }) => candidates.includes(nodeId));
  const lacking = remaining.filter((id) => present.includes(id) && !own.some(({ nodeId }) => nodeId === id));
  const isNew = own.length > 0 && logs.every(({ end }) => end === 0);
  if (lacking.length > 0 && !isNew) return reject("missing-log", lacking);
  if (remaining.some((id) => !present.includes(id))) return { ok: true, isr: remaining };

  // Kafka acknowledges before fsync, so after a power failure the excluded broker may have the only complete log.
  const gone = candidates.filter((id) => without.includes(id));
  if (gone.length > 0 && !own.some(({ stoppedCleanly }) => stoppedCleanly)) return reject("left-out-after-crash", gone);
  const best = longest(own);
  const bestEpoch = Math.max(partition.leaderEpoch, ...own.map(({ lastEpoch }) => lastEpoch));
  const later = logs.filter(({ lastEpoch }) => lastEpoch > bestEpoch).map(({ nodeId }) => nodeId);
  if (later.length > 0) return reject("old-metadata", later);
  return { ok: true, isr: partition.replicas.filter((id) => best.some(({ nodeId }) => nodeId === id)) };
}

/**
 * The candidates are Kafka's ISR. A member that restarts after a crash leaves the ISR, so the ELR also counts unless a
 * member shut down cleanly (KIP-966). If both are empty, Kafka elects the last known leader.
 */
function candidatesOf({ replicas, isr, elr, lastKnownElr }: KafkaPartition, logs: readonly FoundLog[]): NodeId[] {
  const isWhole = logs.some(({ nodeId, stoppedCleanly }) => stoppedCleanly && isr.includes(nodeId));
  const eligible = isWhole ? isr : [...isr, ...elr];
  return replicas.filter((id) => (eligible.length > 0 ? eligible : lastKnownElr).includes(id));
}

/**
 * Returns the logs with the highest (last epoch, end offset). A log that retention has emptied has no epoch, but its
 * end offset still counts.
 */
function longest(logs: readonly FoundLog[]): readonly FoundLog[] {
  const lastEpoch = Math.max(...logs.map((log) => log.lastEpoch));
  const latest = furthest(logs.filter((log) => log.lastEpoch === lastEpoch));
  const emptied = logs.filter((log) => log.lastEpoch < 0 && latest.every(({ end }) => log.end > end));
  return emptied.length > 0 ? furthest(emptied) : latest;
}

function furthest(logs: readonly FoundLog[]): readonly FoundLog[] {
  const end = Math.max(...logs.map((log) => log.end));
  return logs.filter((log) => log.end === end);
}
