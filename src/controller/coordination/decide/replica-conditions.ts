/**
 * A broker reports replicas whose disk is slow, is full or has failed, or is well again. They leave the ISR, and other replicas lead. Full replicas stay if the others are fewer than
 * min.insync.replicas: nothing could be written without them either, and below that minimum a new leader cannot show what is committed. So disks that fill up together change nothing
 * for readers.
 *
 * Slow replicas leave in the same way, but lower latency never justifies a single in-sync copy: two others must remain. A slow leader first resigns by itself (successor.ts),
 * because only it knows which follower has its acks=1 records.
 */
import { NO_UUID, type NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { PartitionImage } from "../../metadata/image.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import {
  awaitedDigest,
  conditionOf,
  withCondition,
  withoutAwaited,
  type ReplicaCondition,
} from "../../metadata/replica-condition.js";
import { groupBy } from "../../../platform/base/group-by.js";
import type { ConditionReport } from "../coordination.js";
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

/** Is this replica in the ISR, or its leader, although its disk says otherwise? Its broker reports again for as long as that is so. */
export function mustLeave(image: ClusterImage, p: PartitionImage, id: NodeId, minIsr: () => number): boolean {
  const condition = conditionOf(p, id);
  if (condition === "online" || !p.isr.includes(id)) return false;
  if (condition === "offline") return p.isr.length > 1 || p.leader === id;
  if (condition === "slow" && p.leader === id) return false;
  return isDispensable(image, p, condition, minIsr());
}

/** A slow or full replica joins an ISR that it would not have to leave. */
export function mayJoin(image: ClusterImage, p: PartitionImage, id: NodeId, minIsr: number): boolean {
  const condition = conditionOf(p, id);
  return condition === "online" || (condition !== "offline" && !isDispensable(image, p, condition, minIsr));
}

/** Whether the ISR has enough members in a better condition. A full replica blocks writes, while a slow one delays them. */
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

/** Clears a broker's "slow" conditions. An older build cannot withdraw those that it finds after a rollback. */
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
  { condition, isSlow, hasLog }: ConditionReport,
  rules: TopicRules,
): PartitionChange | null {
  const own = image.broker(from)?.directories[0] ?? NO_UUID;
  const row = hasLog === true ? { ...before, directories: withoutAwaited(before, from, own) } : before;
  const becomesSlow = isSlow === true && condition === "online" && awaitedDigest(row, from) === null;
  const directories = withCondition(row, from, becomesSlow ? "slow" : condition, own);
  const minIsr = rules.minIsr(before);
  let p = { ...before, directories };
  for (const id of before.isr) if (mustLeave(image, p, id, () => minIsr)) p = { ...p, ...withoutMember(p, id, minIsr) };
  const alive = (id: NodeId) =>
    isAlive(image, id) || (id === p.leader && !p.isr.some((other) => isAlive(image, other))); // a leader that is stopping keeps what no other can lead
  const next = elected(p, p.isr, p.elr, { alive, minIsr, unclean: rules.electsUnclean(p) });
  return changed(before, directories === before.directories ? next : { ...next, directories });
}
