/** Builds a timeline of partition events, their brokers' events, and group rebalances. */
import type { ClusterEvent } from "../../platform/base/cluster-event-types.js";
import type { TimelineEntry } from "../../protocol/reports/diagnosis-types.js";
import type { Rebalances } from "../../protocol/reports/rebalance-history-types.js";
import { eventText, partitionsText } from "../events/event-text.js";
import { rebalanceText } from "./diagnose-rebalances.js";
import { concerns } from "./diagnose-replica.js";
import type { PartitionFacts } from "./diagnosis-input-types.js";

type Kind = ClusterEvent["kind"];

const EVENTS_MAX = 25;
/** The maximum number of entries per kind of recurring event, such as retention deletions. */
const ALIKE_MAX = 3;
/** Shorter controller disconnections are hidden, because every election causes them on all brokers. */
const RECONNECT_MS = 1_000;

/** Cluster-wide events, which are relevant to every partition. */
const OF_CLUSTER: ReadonlySet<Kind> = new Set(["controller-elected", "quorum-leader-lost"] as const);
/** Events that always accompany a more informative event. */
const REDUNDANT: ReadonlySet<Kind> = new Set([
  "broker-registered",
  "quorum-leader-found",
  "controller-resigned",
] as const);
const RECURRING: ReadonlySet<Kind> = new Set([
  "log-start-moved",
  "disk-slow",
  "leader-unreachable",
  "leader-reached",
  "unsupported-version",
] as const);

/**
 * Returns the relevant events since the partitions were created.
 * @param names "named" prefixes each partition event with its partitions
 */
export function eventEntries(
  events: readonly ClusterEvent[],
  partitions: readonly PartitionFacts[],
  names?: "named",
): readonly TimelineEntry[] {
  const brokers = new Set(partitions.flatMap(({ replicas }) => replicas));
  const creationOf = (of: PartitionFacts) =>
    events.findLastIndex((one) => one.kind === "topic-created" && concerns(one, of));
  const relevant = events
    .slice(Math.max(0, Math.min(...partitions.map(creationOf))))
    .filter((one) => (one.kind !== "leader-unreachable" && one.kind !== "leader-reached") || brokers.has(one.leader))
    .filter((one) =>
      "topics" in one ? partitions.some((of) => concerns(one, of)) : brokers.has(one.node) || OF_CLUSTER.has(one.kind),
    );
  const lastChange = relevant.findLast(({ kind }) => kind === "topic-changed");
  return relevant
    .filter((one, i) => !isNoise(one, relevant.slice(0, i), relevant.slice(i + 1)))
    .filter((one, i, all) => i >= all.length - EVENTS_MAX || one === lastChange)
    .map((one) => {
      const where = names === undefined ? "" : partitionsText(one);
      return { atMs: one.atMs, event: one.kind, text: `${where === "" ? "" : `${where}: `}${eventText(one)}` };
    });
}

function isNoise(event: ClusterEvent, before: readonly ClusterEvent[], after: readonly ClusterEvent[]): boolean {
  if (RECURRING.has(event.kind)) return after.filter(({ kind }) => kind === event.kind).length >= ALIKE_MAX;
  if (event.kind === "quorum-leader-lost")
    return before.some((one) => one.kind === event.kind && one.term === event.term);
  const found =
    event.kind === "controller-lost"
      ? after.find((one) => one.kind === "controller-found" && one.node === event.node)
      : event;
  return REDUNDANT.has(event.kind) || (found?.kind === "controller-found" && found.afterMs < RECONNECT_MS);
}

/** Sorted oldest first. */
export function rebalanceEntries(history: Rebalances | null): readonly TimelineEntry[] {
  return (history?.rebalances ?? [])
    .toReversed()
    .map((one) => ({ atMs: one.startedMs, event: "rebalance", text: `rebalance: ${rebalanceText(one)}` }));
}
