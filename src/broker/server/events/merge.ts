/** Makes one time line of what several nodes have noted. Pure. */
import type { ClusterEvent, EventSource, NodeEvent } from "../../../platform/base/events.js";
import { SLOW_SYNC_MS } from "../../../platform/world/slow-syncs.js";
import type { Selection } from "./select.js";

/** What one role of one node has answered. */
export interface Report extends Selection {
  readonly source: EventSource;
}

/** @param limit of nodes, and of partitions */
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

/** All controllers of a quorum note each batch of metadata. The one that has decided it knows why; of the others, the first has the best time. */
function eachBatchOnce(reports: readonly Report[]): ClusterEvent[] {
  const best = new Map<number, { readonly report: Report; readonly rank: number }>();
  const sharedBatch = (report: Report, { batch }: Report["noted"][number]) =>
    report.source.role === "controller" ? batch : null; // with ZooKeeper each controller counts positions anew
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

/** A sync seems slow, too, if the node was frozen meanwhile. */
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

/** A leader only sees that a follower is behind. The follower knows whether its disk was slow, or still hangs. */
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

/** Of two stretches of time that end at `atMs`. */
function overlaps(a: { readonly atMs: number }, aMs: number, b: { readonly atMs: number }, bMs: number): boolean {
  return a.atMs - aMs <= b.atMs && b.atMs - bMs <= a.atMs;
}
