/**
 * The ISR changes by compare-and-set (KIP-497). A replica that is fenced or of another incarnation cannot join it
 * (KIP-841, KIP-903). A change may complete a reassignment.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { IsrChange, IsrOutcome } from "../broker-facing-interface.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import { conditionOf } from "../../metadata/replica-disk-condition.js";
import { withMarks } from "../../metadata/replica-standing.js";
import { isAlive, mustKeepLeader, type DecideContext, type Decision } from "./context.js";
import { changed, elected, listed, topicRules, withoutMember, type TopicRules } from "./partition-change.js";
import { finished, onlyRemoves } from "./reassign.js";
import { mayJoin } from "./replica-disk-conditions.js";

/** Moves leadership off a broker that is stopping or has a stalled disk, once another live replica is in the ISR. */
function handedOver(image: ClusterImage, p: PartitionImage, rules: TopicRules): PartitionChange | null {
  const alive = (id: NodeId) => isAlive(image, id);
  if (p.leader === null || alive(p.leader) || !p.isr.some(alive)) return null;
  const { isr, elr } = withoutMember(p, p.leader);
  return changed(p, elected(p, isr, elr, { ...rules.of(p), alive, unclean: false }));
}

/**
 * Elects the successor that a resigning leader has named, or returns null if it cannot lead. The successor must have
 * all committed records: it is in the ISR, or in the ELR while nothing can be committed (KIP-966). The former leader
 * remains eligible.
 */
function resigned(
  image: ClusterImage,
  p: PartitionImage,
  successor: NodeId,
  rules: TopicRules,
): PartitionChange | null {
  if (successor === p.leader || p.recovering) return null;
  const alive = (id: NodeId) => id === successor && isAlive(image, id) && conditionOf(p, id) !== "full";
  const next = elected(p, p.isr, p.elr, { ...rules.of(p), alive, unclean: false });
  return next.leader === null ? null : changed(p, next);
}

function outcomeOf({ leader, leaderEpoch, partitionEpoch, isr }: Omit<IsrOutcome & { ok: true }, "ok">): IsrOutcome {
  return { ok: true, leader, leaderEpoch, partitionEpoch, isr };
}

export function decideIsr(
  image: ClusterImage,
  from: NodeId,
  asks: readonly IsrChange[],
  context: DecideContext,
): Decision<readonly IsrOutcome[]> {
  const records: MetadataRecord[] = [];
  const taken = new Set<string>();
  const reply = asks.map((ask): IsrOutcome => {
    const reject = (error: Extract<IsrOutcome, { ok: false }>["error"]): IsrOutcome => ({ ok: false, error });
    const topic = image.topicById(ask.topicId);
    const p = topic?.partition(ask.partition) ?? null;
    if (topic === null || p === null) return reject("UNKNOWN_TOPIC_ID");
    const key = `${ask.topicId}/${ask.partition}`;
    if (taken.has(key)) return reject("INVALID_UPDATE_VERSION");
    if (ask.leaderEpoch < p.leaderEpoch) return reject("FENCED_LEADER_EPOCH");
    if (ask.leaderEpoch > p.leaderEpoch) return reject("NOT_CONTROLLER");
    if (p.leader !== from) return reject("INVALID_REQUEST");
    if (ask.partitionEpoch < p.partitionEpoch) return reject("INVALID_UPDATE_VERSION");
    if (ask.partitionEpoch > p.partitionEpoch) return reject("NOT_CONTROLLER");
    if (ask.successor !== undefined) {
      const row = resigned(image, p, ask.successor, topicRules(image, topic.name, context));
      if (row === null) return reject("INELIGIBLE_REPLICA");
      taken.add(key);
      records.push({ kind: "partitions-changed", topicId: ask.topicId, rows: [row] });
      return outcomeOf(row);
    }
    const isr = ask.isr.map((one) => one.id);
    if (!isr.includes(from) || new Set(isr).size !== isr.length || !isr.every((id) => p.replicas.includes(id)))
      return reject("INVALID_REQUEST");
    // After an unclean election the leader is alone in the ISR until it reports that it has recovered (KIP-704).
    if (p.recovering && !ask.recovered && isr.length > 1) return reject("INVALID_REQUEST");
    const eligible = ask.isr.every(({ id, brokerEpoch }) => {
      const sameIncarnation = image.broker(id)?.epoch === brokerEpoch;
      return p.isr.includes(id) ? sameIncarnation || brokerEpoch === -1n : sameIncarnation && isAlive(image, id);
    });
    if (!eligible) return reject("INELIGIBLE_REPLICA");
    const rules = topicRules(image, topic.name, context);
    // The leader decides when a slow replica is needed, for example before a controlled shutdown.
    const isAdmitted = (id: NodeId) => conditionOf(p, id) === "slow" || mayJoin(image, p, id, rules.minIsr(p));
    if (isr.some((id) => !p.isr.includes(id) && !isAdmitted(id))) return reject("INELIGIBLE_REPLICA");
    const ordered = p.replicas.filter((id) => isr.includes(id));
    const row = changed(p, {
      isr: ordered,
      // The leader has accepted this ISR, and commits without the other replicas if it is large enough.
      ...(ordered.length >= rules.minIsr(p) ? { elr: [], damaged: [] } : { elr: listed(p, ordered) }),
      leader: p.leader,
      recovering: p.recovering && !ask.recovered,
    });
    if (row === null) return outcomeOf(p);
    taken.add(key);
    const directories = row.directories ?? p.directories;
    const marked = withMarks(p, row);
    const last = finished(
      image,
      { ...marked, isr: row.isr, elr: row.elr, recovering: row.recovering, directories },
      rules,
    );
    // The leader then proposes again, or first removes the lagging replica.
    const isPlanned = last !== null && (last.leader !== from || onlyRemoves(p, last));
    if (isPlanned && mustKeepLeader(p, context)) return reject("INELIGIBLE_REPLICA");
    records.push(
      last === null
        ? { kind: "partitions-changed", topicId: ask.topicId, rows: [row] }
        : { kind: "partitions-reassigned", topicId: ask.topicId, rows: [last] },
    );
    const next = last === null ? handedOver(image, { ...marked, ...row, leader: p.leader, directories }, rules) : null;
    if (next !== null) records.push({ kind: "partitions-changed", topicId: ask.topicId, rows: [next] });
    return outcomeOf(next ?? last ?? row);
  });
  return { records, reply };
}
