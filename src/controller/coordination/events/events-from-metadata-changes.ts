/**
 * Derives broker and partition events from each committed metadata batch, so that decision code need not emit events
 * and cannot omit any. The metadata does not record why a broker was fenced or drained, so the active controller
 * supplies the cause (lifecycle/broker-lifecycle.ts).
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { BrokerImage, ImageChanges, PartitionImage } from "../../metadata/image-interfaces.js";
import { conditionOf } from "../../metadata/replica-disk-condition.js";
import type {
  DrainCause,
  FenceCause,
  NodeFacts,
  PartitionFacts,
  ReplicaCause,
} from "../../../platform/base/cluster-event-types.js";
import { WHOLE_TOPIC, type EventRing } from "../../../platform/world/event-ring.js";
import { same } from "../decide/partition-change.js";

/** The reason why a broker was fenced or lost its leadership. */
export type Absence = Extract<NodeFacts, { kind: "broker-fenced" | "broker-drained" }>;

export interface AppliedBatch {
  readonly before: ClusterImage;
  readonly after: ClusterImage;
  readonly changes: ImageChanges;
  /** Null on a controller that is not the active one. */
  readonly absences: ReadonlyMap<NodeId, Absence> | null;
}

export function noteMetadata(events: EventRing, { before, after, changes, absences }: AppliedBatch): void {
  const batch = { position: Number(after.position), isOwn: absences !== null };
  for (const id of changes.brokers) {
    const broker = after.broker(id);
    if (broker === null) continue;
    for (const facts of brokerFacts(before.broker(id), broker, absences?.get(id))) events.note(facts, id, batch);
  }
  for (const topic of changes.topicsDeleted.values())
    events.notePartition({ topic, partition: WHOLE_TOPIC }, { kind: "topic-deleted" }, batch);
  for (const id of changes.topicsCreated) {
    const topic = after.topicById(id)?.name;
    if (topic !== undefined) events.notePartition({ topic, partition: WHOLE_TOPIC }, { kind: "topic-created" }, batch);
  }
  const awayFor = (id: NodeId): FenceCause | DrainCause | null => {
    const broker = after.broker(id);
    return broker?.fenced === false && !broker.stopping ? null : (absences?.get(id)?.cause ?? "unknown");
  };
  for (const [id, indexes] of changes.partitions) {
    const [old, now] = [before.topicById(id), after.topicById(id)];
    if (old === null || now === null) continue;
    for (const partition of indexes) {
      if (partition >= old.partitionCount) continue;
      for (const facts of partitionFacts(old.existing(partition), now.existing(partition), awayFor))
        events.notePartition({ topic: now.name, partition }, facts, batch);
    }
  }
}

function brokerFacts(old: BrokerImage | null, now: BrokerImage, absence: Absence | undefined): readonly NodeFacts[] {
  const facts: NodeFacts[] = [];
  if (old?.fenced === false && now.fenced)
    facts.push(absence?.kind === "broker-fenced" ? absence : { kind: "broker-fenced", cause: "unknown" });
  if (old?.epoch !== now.epoch)
    facts.push({ kind: "broker-registered", isRestart: old !== null && old.incarnation !== now.incarnation });
  if (old === null || now.fenced) return facts;
  if (old.fenced) facts.push({ kind: "broker-unfenced" });
  else if (old.stopping && !now.stopping) facts.push({ kind: "broker-resumed" });
  else if (!old.stopping && now.stopping)
    facts.push(absence?.kind === "broker-drained" ? absence : { kind: "broker-drained", cause: "unknown" });
  return facts;
}

const CONDITION_CAUSES = { online: null, slow: "disk-slow", full: "disk-full", offline: "disk-failed" } as const;

/** @param awayFor returns the reason why a broker is fenced or stopping, or null if it may lead */
function partitionFacts(
  old: PartitionImage,
  now: PartitionImage,
  awayFor: (id: NodeId) => ReplicaCause | null,
): readonly PartitionFacts[] {
  const causeOf = (id: NodeId): ReplicaCause | null => {
    if (!now.replicas.includes(id)) return "reassigned";
    return awayFor(id) ?? CONDITION_CAUSES[conditionOf(now, id)];
  };
  const facts: PartitionFacts[] = [];
  const inSync = now.isr.length;
  if (!same(old.replicas, now.replicas)) facts.push({ kind: "replicas-changed", replicas: now.replicas });
  for (const replica of old.isr)
    if (!now.isr.includes(replica))
      facts.push({ kind: "isr-shrank", replica, cause: causeOf(replica) ?? "lagging", inSync });
  const [previous, leader] = [old.leader, now.leader];
  for (const replica of now.isr)
    if (!old.isr.includes(replica) && replica !== leader) facts.push({ kind: "isr-grew", replica, inSync });
  if (leader === previous) return facts;
  if (leader !== null) {
    // A healthy leader is otherwise replaced only by the preferred replica.
    const healthyCause = leader === now.replicas[0] ? "preferred" : "unreachable";
    const cause = previous === null ? "leaderless" : (causeOf(previous) ?? healthyCause);
    facts.push({ kind: "leader-elected", leader, previous, cause, from: sourceOf(leader, old, now) });
  } else if (previous !== null) {
    const eligible = [...now.isr, ...now.elr];
    facts.push({ kind: "leader-lost", previous, cause: causeOf(previous) ?? "unknown", eligible });
  }
  return facts;
}

function sourceOf(leader: NodeId, old: PartitionImage, now: PartitionImage): "isr" | "elr" | "unclean" {
  if (old.isr.includes(leader)) return "isr";
  if (old.elr.includes(leader)) return "elr";
  return now.recovering ? "unclean" : "isr"; // the leader joined the ISR in the change that completed a reassignment
}
