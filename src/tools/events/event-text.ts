/**
 * Formats cluster events as sentences. Like the lines of `kontiki status`, they start in lowercase and have no period.
 */
import { counted, thousands } from "../../platform/base/plurals.js";
import type {
  ClusterEvent,
  EventSource,
  LeaderLossCause,
  NodeEvent,
  PartitionEvent,
  Reachability,
  ReplicaCause,
} from "../../platform/base/cluster-event-types.js";
import { durationText } from "../../platform/format/durations.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";

/** Omits the affected partitions, which `partitionsText` formats. */
export function eventText(event: ClusterEvent): string {
  return "topics" in event ? ofPartitions(event) : ofNode(event);
}

/**
 * Formats the affected partitions, such as `orders-3, orders-5` or `1,500 partitions of orders, payments`. Empty for a
 * node event.
 */
export function partitionsText(event: ClusterEvent): string {
  if (!("topics" in event)) return "";
  const { topics, unlisted } = event;
  const count = topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
  const names = someNames(
    topics.map(({ topic }) => topic),
    3,
  );
  if (count === 0) return names;
  if (count + unlisted <= 3)
    return topics.flatMap(({ topic, partitions }) => partitions.map((index) => `${topic}-${index}`)).join(", ");
  return `${counted(count + unlisted, "partition")}${unlisted > 0 ? ", among them some" : ""} of ${names}`;
}

/** A newer build may send other causes. */
const LEADER_LOSSES: { readonly [cause: string]: string } = {
  silence: "the leader stopped responding",
  refused: "the leader's process exited",
  "stepped-down": "the leader stepped down",
  "no-majority": "a majority of the voters did not respond",
  "disk-stalled": "its disk did not respond",
  transfer: "it transferred leadership",
  removed: "it is no longer a voter",
  "newer-term": "another election has begun",
} satisfies { readonly [cause in LeaderLossCause]: string };

const NO_RESPONSE_REASONS: { readonly [reach in Exclude<Reachability, "answered">]: string } = {
  refused: "connection refused, so its process is not running",
  silent:
    "its inter-node port accepted the connection but the request timed out, so the node is frozen or overloaded, or the network is congested or broken",
  unreachable: "it is unreachable because of a network partition, or its machine is down",
  declined: "it runs an older build, or rejects requests from the queried broker",
};

/** One sentence for each node whose events are missing. */
export function missingTexts(sources: readonly EventSource[]): readonly string[] {
  const texts = new Map<number, string>();
  for (const { node, reach } of sources)
    if (reach !== "answered" && !texts.has(node))
      texts.set(node, `node ${node} did not respond: ${NO_RESPONSE_REASONS[reach]}`);
  return [...texts.values()];
}

function ofNode(event: NodeEvent): string {
  const node = `node ${event.node}`;
  switch (event.kind) {
    case "node-started":
      return `${node} started${event.wasClean ? " after a clean shutdown" : ""}`;
    case "node-paused":
      return `${node} was paused for ${durationText(event.forMs)}: its process was frozen or overloaded`;
    case "controller-lost":
      return `${node} lost its session with the controller`;
    case "controller-found":
      return `${node} re-established its session with the controller after ${durationText(event.afterMs)}`;
    case "leader-unreachable":
      return `${node} cannot fetch from node ${event.leader} (${event.fault})`;
    case "leader-reached":
      return `${node} resumed fetching from node ${event.leader}`;
    case "disk-slow":
      return `the disk of ${node} took ${durationText(event.tookMs)} for an fsync`;
    case "disk-stalled":
      return `the disk of ${node} has not responded for ${durationText(event.silentMs)}`;
    case "disk-responds":
      return `the disk of ${node} responds again`;
    case "disk-full":
      return `the disk of ${node} is full: ${event.path} has ${sizeText(event.freeBytes)} free, and a reserve of ${sizeText(event.reserveBytes)}`;
    case "disk-has-room":
      return `the disk of ${node} is no longer full: ${event.path} has ${sizeText(event.freeBytes)} free`;
    case "disk-failed":
      return `a disk of ${node} failed: ${event.path} is offline`;
    case "disk-replaced":
      return `the failed disk of ${node} at ${event.path} was replaced with an empty disk`;
    case "scrub-completed":
      return `${node} completed a scrub of its logs: it verified ${sizeText(event.bytes)} in ${durationText(event.tookMs)}`;
    case "unsupported-version":
      return `${node} disconnected client ${JSON.stringify(event.clientId)} at ${event.clientHost}: it sent ${event.api} version ${event.version}, but the supported versions are ${event.supported.join(" to ")}`;
    case "quorum-leader-lost": {
      const cause = event.cause === undefined ? "" : `: ${LEADER_LOSSES[event.cause] ?? event.cause}`;
      return event.leader === event.node
        ? `${node} stopped leading the quorum in term ${event.term}${cause === "" ? ", and no new leader is known" : cause}`
        : `${node} lost contact with the quorum leader of term ${event.term}, node ${event.leader}${cause}`;
    }
    case "quorum-leader-found":
      return `${node} recognized node ${event.leader} as the quorum leader in term ${event.term}, after ${durationText(event.afterMs)} without a leader`;
    case "controller-elected":
      return `${node} became the active controller in term ${event.term}`;
    case "controller-resigned":
      return `${node} is no longer the active controller`;
    case "broker-registered":
      return `${node} registered${event.isRestart ? " after a restart" : ""}`;
    case "broker-unfenced":
      return `${node} joined: it serves clients and can lead partitions`;
    case "broker-fenced":
      return `${node} was fenced${why(event)}`;
    case "broker-drained":
      return `leadership moved off ${node}${why(event)}`;
    case "broker-resumed":
      return `${node} can lead partitions again`;
    default:
      return `${node}: ${kindOf(event)}`;
  }
}

function why({ kind, cause, silentMs }: Extract<NodeEvent, { cause: string }>): string {
  if (cause === "silence")
    return silentMs === undefined
      ? ": it stopped sending heartbeats"
      : ` after ${durationText(silentMs)} without a heartbeat`;
  if (cause === "refused") return ": its process exited (connection lost, then connection refused)";
  if (cause === "session-expired") return ": its session with ZooKeeper ended";
  if (cause === "disk-stalled") return ": its disk does not respond";
  if (cause === "stopped") return kind === "broker-drained" ? ": it is shutting down" : ": it was shut down";
  if (cause === "restarted") return ": it has restarted";
  return cause === "data-lost" ? ": it reported corrupt or missing logs" : "";
}

function ofPartitions(event: PartitionEvent): string {
  const by = `node ${event.by}`;
  switch (event.kind) {
    case "topic-created":
      return "the topic was created";
    case "topic-deleted":
      return "the topic was deleted";
    case "topic-changed": {
      const { principal, host, browser, operation, settings } = event;
      const origin = browser === undefined ? host : `${browser} in the console`;
      const names = settings.length === 0 ? "" : `: ${settings.join(", ")}`;
      return `${principal} changed the topic from ${origin} (${operation}${names})`;
    }
    case "leader-elected":
      return elected(event);
    case "leader-lost": {
      const { eligible, previous, cause } = event;
      const left = eligible.length === 0 ? "no replica is eligible" : `eligible: ${named("node", eligible)}`;
      return `no leader, because ${became(previous, cause)} and no other replica could take over (${left})`;
    }
    case "isr-shrank":
      return `node ${event.replica} left the in-sync replicas (${event.inSync} left), because ${became(null, event.cause)}`;
    case "isr-grew":
      return `node ${event.replica} joined the in-sync replicas (now ${event.inSync})`;
    case "replicas-changed":
      return `the replicas are now on ${named("node", event.replicas)}`;
    case "replica-lagged":
      return `node ${event.replica} fell ${durationText(event.behindMs)} behind the leader: ${lagCause(event)}`;
    case "damage-found": {
      const others =
        event.hasOtherCopy === null
          ? ""
          : event.hasOtherCopy
            ? ": other replicas are in sync, and may have the record"
            : ": no other replica is in sync";
      return `${by} found a corrupt record at offset ${thousands(event.offset)}${others}`;
    }
    case "damage-repaired":
      return `${offsets(event.from, event.to)} repaired on ${by}, with intact records from ${named("node", event.sources)}`;
    case "damage-refetched":
      return `${by} discarded its corrupt records, and is fetching them again from offset ${thousands(event.offset)}`;
    case "records-given-up":
      return `${offsets(event.from, event.to)} declared lost`;
    case "log-truncated":
      if (event.from === event.to) return `${by} reconciled its log with the leader's, and removed no records`;
      return `${by} truncated its log from offset ${thousands(event.from)} to ${thousands(event.to)}, where it diverges from the leader's log`;
    case "log-start-moved":
      if (event.cause === "missing-files")
        return `${offsets(event.from, event.to)} skipped on ${by}, because no replica has their segment files`;
      return `${offsets(event.from, event.to)} deleted on ${by} ${deletionCause(event)}`;
    default:
      return kindOf(event);
  }
}

type Of<Kind> = Extract<PartitionEvent, { kind: Kind }>;

function elected({ leader, previous, cause, from }: Of<"leader-elected">): string {
  const how =
    from === "unclean"
      ? "; the new leader was not in sync, so records may be lost"
      : from === "elr"
        ? "; the new leader was not in sync, but has all committed records"
        : "";
  if (cause === "preferred") return `node ${leader} was elected in place of node ${previous}, as the preferred replica`;
  if (cause === "leaderless") return `node ${leader} was elected after a period without a leader${how}`;
  return `node ${leader} was elected, because ${became(previous, cause)}${how}`;
}

/** Describes what happened to a node. @param id null refers to the node as "it" */
function became(id: number | null, cause: ReplicaCause | "lagging"): string {
  const node = id === null ? "it" : `node ${id}`;
  const its = (what: string) => (id === null ? `its ${what}` : `the ${what} of ${node}`);
  const texts: { readonly [one in typeof cause]: string } = {
    refused: `${its("process")} exited`,
    silence: `${node} stopped sending heartbeats`,
    "session-expired": `${node} lost its session with ZooKeeper`,
    stopped: `${node} was stopped`,
    restarted: `${node} restarted`,
    "data-lost": `${node} reported corrupt or missing logs`,
    "disk-stalled": `${its("disk")} did not respond`,
    "disk-full": `${its("disk")} was full`,
    "disk-failed": `${its("disk")} failed`,
    "disk-slow": `${its("disk")} was much slower than those of other brokers`,
    unreachable: `no follower could connect to ${node}`,
    reassigned: `${its("replica")} was moved`,
    lagging: `${node} fell behind`,
    unknown: `${node} became unavailable (the cause was recorded only by the controller that was active then)`,
  };
  return texts[cause] ?? `${node} became unavailable (${cause})`;
}

function lagCause({ behindMs, unfetchedMs, diskMs }: Of<"replica-lagged">): string {
  if (diskMs !== undefined) return `its disk took ${durationText(diskMs)}`;
  return unfetchedMs * 2 >= behindMs
    ? `it had not fetched for ${durationText(unfetchedMs)}`
    : "it fetches more slowly than records arrive";
}

function deletionCause({ cause, limit = 0 }: Of<"log-start-moved">): string {
  if (cause === "retention.ms") return `by retention.ms (${durationText(limit)})`;
  if (cause === "retention.bytes") return `by retention.bytes (${sizeText(limit)})`;
  return cause === "disk-pressure"
    ? "before retention expired, because the disk was nearly full"
    : "on request (DeleteRecords)";
}

function offsets(from: number, end: number): string {
  return end - from === 1
    ? `offset ${thousands(from)} was`
    : `offsets ${thousands(from)} to ${thousands(end - 1)} were`;
}

/** The fallback text for an unknown event kind from a newer build. */
function kindOf(event: { readonly kind: string }): string {
  return event.kind.replaceAll("-", " ");
}
