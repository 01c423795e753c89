/** Pure functions that merge the events of several nodes into one timeline. */
import type { ClusterEvent, EventSource, NodeEvent } from "../../../platform/base/cluster-event-types.js";
import { SLOW_SYNC_MS } from "../../../platform/world/slow-fsync-tracker.js";
import type { Selection } from "./filter-by-query.js";

/** The response of one broker or controller. */
export interface Report extends Selection {
  readonly source: EventSource;
}

/** @param limit applies separately to node events and partition events */
export function merge(
  reports: readonly Report[],
  limit: number,
): { readonly events: readonly ClusterEvent[]; readonly hasMore: boolean } {
  const all = withoutFalseSlowDisks(eachBatchOnce(reports)).sort((a, b) => a.atMs - b.atMs);
  const ofNodes = all.filter((event) => !("topics" in event));
  const ofPartitions = all.filter((event) => "topics" in event);
  const kept = new Set([...ofNodes.slice(-limit), ...ofPartitions.slice(-limit)]);
  return {
    events: all.filter((event) => kept.has(event)),
    hasMore: kept.size < all.length || reports.some(({ hasMore }) => hasMore),
  };
}

/**
 * Deduplicates events, since every controller records each metadata batch. Prefers the controller that wrote the batch,
 * which knows the cause, and otherwise the earliest timestamp.
 */
function eachBatchOnce(reports: readonly Report[]): ClusterEvent[] {
  const best = new Map<number, { readonly report: Report; readonly rank: number }>();
  const sharedBatch = (report: Report, { batch }: Report["noted"][number]) =>
    report.source.role === "controller" ? batch : null; // in ZooKeeper mode, positions restart with each controller
  for (const report of reports)
    for (const one of report.noted) {
      const batch = sharedBatch(report, one);
      if (batch === null) continue;
      const rank = batch.isOwn ? -Infinity : one.event.atMs;
      if (rank < (best.get(batch.position)?.rank ?? Infinity)) best.set(batch.position, { report, rank });
    }
  const limits = reports.flatMap(({ source, tooOld }) => (source.role === "controller" ? (tooOld ?? []) : []));
  const isTooOld = (event: ClusterEvent, position: number) =>
    limits.some(({ ofNodes, ofPartitions }) => position <= ("topics" in event ? ofPartitions : ofNodes));
  return reports.flatMap((report) =>
    report.noted.flatMap((one) => {
      const batch = sharedBatch(report, one);
      if (batch === null) return [one.event];
      return best.get(batch.position)?.report === report && !isTooOld(one.event, batch.position) ? [one.event] : [];
    }),
  );
}

/** Removes slow fsync events that a process pause explains. */
function withoutFalseSlowDisks(events: readonly ClusterEvent[]): ClusterEvent[] {
  const pauses = events.filter((event) => event.kind === "node-paused");
  return events.filter(
    (event) =>
      event.kind !== "disk-slow" ||
      !pauses.some(
        (pause) =>
          pause.node === event.node &&
          overlaps(pause, pause.forMs, event, event.tookMs) &&
          event.tookMs - pause.forMs < SLOW_SYNC_MS,
      ),
  );
}

/** Adds the follower's disk delay to each lag event. The leader that recorded the event cannot see that cause. */
export function withDiskTimes(
  events: readonly ClusterEvent[],
  sources: readonly EventSource[],
  nowMs: number,
): readonly ClusterEvent[] {
  const waits = [
    ...events.flatMap((event) => ("topics" in event ? [] : diskWait(event))),
    ...sources.flatMap(({ node, role, state }) =>
      role === "broker" && state !== undefined && state.diskSilentMs >= SLOW_SYNC_MS
        ? [{ node, atMs: nowMs, forMs: state.diskSilentMs }]
        : [],
    ),
  ];
  return events.map((event) => {
    if (event.kind !== "replica-lagged") return event;
    const its = waits.filter((one) => one.node === event.replica && overlaps(one, one.forMs, event, event.behindMs));
    return its.length === 0 ? event : { ...event, diskMs: Math.max(...its.map(({ forMs }) => forMs)) };
  });
}

function diskWait(event: NodeEvent) {
  const forMs = event.kind === "disk-slow" ? event.tookMs : event.kind === "disk-stalled" ? event.silentMs : null;
  return forMs === null ? [] : [{ node: event.node, atMs: event.atMs, forMs }];
}

/** Whether two intervals overlap. Each is given by its end (`atMs`) and its duration. */
function overlaps(a: { readonly atMs: number }, aMs: number, b: { readonly atMs: number }, bMs: number): boolean {
  return a.atMs - aMs <= b.atMs && b.atMs - bMs <= a.atMs;
}
