/** What has happened to some partitions and their brokers, and to a group. */
import type { ClusterEvent, NodeEvent } from "../../views/events.js";
import type { TimelineEntry } from "../../views/explanation.js";
import type { Rebalances } from "../../views/rebalances.js";
import { eventText, partitionsText } from "../events/event-text.js";
import { rebalanceText } from "./diagnose-rebalances.js";
import { concerns } from "./diagnose-replica.js";
import type { PartitionFacts } from "./facts.js";

const EVENTS_MAX = 25;
/** Of events that recur, such as deletions by retention. */
const ALIKE_MAX = 3;

/** They concern every partition. */
const OF_CLUSTER: ReadonlySet<NodeEvent["kind"]> = new Set(["controller-elected", "quorum-leader-lost"] as const);
/** Each comes with another that says more. */
const REDUNDANT: ReadonlySet<NodeEvent["kind"]> = new Set([
  "broker-registered",
  "quorum-leader-found",
  "controller-resigned",
] as const);
const RECURRING: ReadonlySet<ClusterEvent["kind"]> = new Set([
  "log-start-moved",
  "disk-slow",
  "leader-unreachable",
] as const);

/** @param names "named": each event of partitions says which */
export function eventEntries(
  events: readonly ClusterEvent[],
  partitions: readonly PartitionFacts[],
  names?: "named",
): readonly TimelineEntry[] {
  const brokers = new Set(partitions.flatMap(({ replicas }) => replicas));
  const created = events.findLast((one) => one.kind === "topic-created" && partitions.some((of) => concerns(one, of)));
  const sinceMs = names === undefined ? (created?.atMs ?? -Infinity) : -Infinity;
  const relevant = events.filter((one) => {
    if ("topics" in one) return one.atMs >= sinceMs && partitions.some((of) => concerns(one, of));
    return one.atMs > sinceMs && !REDUNDANT.has(one.kind) && (brokers.has(one.node) || OF_CLUSTER.has(one.kind));
  });
  const isSuperseded = ({ kind }: ClusterEvent, i: number) =>
    RECURRING.has(kind) && relevant.slice(i).filter((one) => one.kind === kind).length > ALIKE_MAX;
  return relevant
    .filter((one, i) => !isSuperseded(one, i))
    .slice(-EVENTS_MAX)
    .map((one) => {
      const where = names === undefined ? "" : partitionsText(one);
      return { atMs: one.atMs, event: one.kind, text: `${where === "" ? "" : `${where}: `}${eventText(one)}` };
    });
}

/** The oldest first. */
export function rebalanceEntries(history: Rebalances | null): readonly TimelineEntry[] {
  return (history?.rebalances ?? [])
    .toReversed()
    .map((one) => ({ atMs: one.startedMs, event: "rebalance", text: `rebalance: ${rebalanceText(one)}` }));
}
