/**
 * Handles a broker's report that replicas are on a slow, full, failed or recovered disk. Affected replicas leave the
 * ISR and lose leadership. A full replica stays if fewer than min.insync.replicas would remain: writes would fail
 * anyway, and below that minimum a new leader cannot advance the high watermark. Consumers are thus unaffected if all
 * disks fill up together.
 *
 * A slow replica leaves only if at least two others remain, because lower latency never justifies a single in-sync
 * copy. A slow leader must first resign (leadership-handover.ts), because only it knows which follower has its acks=1
 * records.
 */
import { NO_UUID, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import {
  awaitedDigest,
  conditionOf,
  withCondition,
  withoutAwaited,
  withWithheld,
  type ReplicaCondition,
} from "../../metadata/replica-disk-condition.js";
import { groupBy } from "../../../platform/base/group-by.js";
import type { ConditionReport } from "../broker-facing-interface.js";
import { isAlive, type DecideContext } from "./context.js";
import {
  changeBlock,
  changed,
  elected,
  topicRules,
  withoutMember,
  type Block,
  type TopicRules,
  type Turn,
} from "./partition-change.js";

/**
 * Whether the replica's disk condition requires it to leave the ISR or lose leadership. The broker repeats its report
 * while this is true.
 */
export function mustLeave(image: ClusterImage, p: PartitionImage, id: NodeId, minIsr: () => number): boolean {
  const condition = conditionOf(p, id);
  if (condition === "online" || !p.isr.includes(id)) return false;
  if (condition === "offline") return p.isr.length > 1 || p.leader === id;
  if (condition === "slow" && p.leader === id) return false;
  return isDispensable(image, p, condition, minIsr());
}

/** A slow or full replica may join the ISR only if it would not have to leave again immediately. */
export function mayJoin(image: ClusterImage, p: PartitionImage, id: NodeId, minIsr: number): boolean {
  const condition = conditionOf(p, id);
  return condition === "online" || (condition !== "offline" && !isDispensable(image, p, condition, minIsr));
}

/**
 * Whether the ISR has enough members in a better condition. A full replica blocks writes, while a slow one delays them.
 */
function isDispensable(image: ClusterImage, p: PartitionImage, condition: "slow" | "full", minIsr: number): boolean {
  const better: readonly ReplicaCondition[] = condition === "slow" ? ["online"] : ["online", "slow"];
  const count = p.isr.filter((id) => better.includes(conditionOf(p, id)) && isAlive(image, id)).length;
  return count >= (condition === "slow" ? Math.max(2, minIsr) : minIsr);
}

export function decideConditions(
  image: ClusterImage,
  from: NodeId,
  reports: readonly ConditionReport[],
  context: DecideContext,
): readonly MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const [topicId, ones] of groupBy(reports, (one) => one.topicId)) {
    const topic = image.topicById(topicId);
    if (topic === null) continue;
    const rules = topicRules(image, topic.name, context);
    const rows = [...new Map(ones.map((one) => [one.partition, one])).values()].flatMap((report) => {
      const p = topic.partition(report.partition);
      return p?.replicas.includes(from) === true ? (reported(image, p, from, report, rules) ?? []) : [];
    });
    if (rows.length > 0) records.push({ kind: "partitions-changed", topicId, rows });
  }
  return records;
}

/** Clears a broker's "slow" conditions, which an older build cannot clear itself after a rollback. */
export function clearSlowBlock(image: ClusterImage, id: NodeId, turn: Turn, context: DecideContext): Block {
  const own = image.broker(id)?.directories[0] ?? NO_UUID;
  return changeBlock(image, { ...turn, broker: id, wanted: (row) => row.holds }, context, (p) =>
    conditionOf(p, id) === "slow"
      ? changed(p, { isr: p.isr, elr: p.elr, leader: p.leader, directories: withCondition(p, id, "online", own) })
      : null,
  );
}

function reported(
  image: ClusterImage,
  before: PartitionImage,
  from: NodeId,
  { condition, isSlow, isWithheld, isReleased, hasLog }: ConditionReport,
  rules: TopicRules,
): PartitionChange | null {
  const own = image.broker(from)?.directories[0] ?? NO_UUID;
  const row = hasLog === true ? { ...before, directories: withoutAwaited(before, from, own) } : before;
  const becomesSlow = isSlow === true && condition === "online" && awaitedDigest(row, from) === null;
  const stored = isReleased === true ? "online" : becomesSlow ? "slow" : condition;
  const directories = isWithheld === true ? withWithheld(row, from) : withCondition(row, from, stored, own);
  const minIsr = rules.minIsr(before);
  let p = { ...before, directories };
  for (const id of before.isr) if (mustLeave(image, p, id, () => minIsr)) p = { ...p, ...withoutMember(p, id) };
  // A stopping leader keeps the partition if no other replica can lead.
  const alive = (id: NodeId) =>
    isAlive(image, id) || (id === p.leader && !p.isr.some((other) => isAlive(image, other)));
  const next = elected(p, p.isr, p.elr, { ...rules.of(p), alive, unclean: rules.electsUnclean(p) });
  return changed(before, directories === before.directories ? next : { ...next, directories });
}
