/**
 * Invariants of partition logs: acknowledged records are durable and retained, and consumers see only committed
 * records.
 */
import type { SimNode } from "../cluster/node.js";
import { partitionsOf } from "../find-active-controller.js";
import { explainsLack, isDestroyed, type ReplicaDamage } from "../probes/damaged-replicas.js";
import type { LogReplica } from "../probes/replica-segments-probe.js";
import type { BatchFact, PartitionBatches } from "../probes/partition-batches.js";
import { type Invariant, checkAfterEvent } from "./invariant.js";

/**
 * With kontiki.acks.durable=false a record only has to be written by every in-sync replica. This is checked when the
 * high watermark advances and when a response is sent.
 */
export const ackedDurable: Invariant = {
  name: "acked-durable",
  source: "Kafka's `acks`, with `kontiki.acks.durable`",
  says: "Records below the high watermark, and records acknowledged with acks=all, are on the disk of every in-sync replica. Records acknowledged with acks=1 are written by the leader.",
  watch(run, { logs, brokers, clients, metadata, uncommitted, injected, failedSyncs }, violate) {
    const lacks = (facts: PartitionBatches, id: number, end: number, batch: BatchFact | null): string | null => {
      if (run.isCorrupt(id) || failedSyncs.mayLack(id) || injected.hasLostCache(id, facts)) return null;
      const replica = logs.replicaOf(id, facts);
      const view = facts.nonDurable ? "written" : "durable";
      const has = replica === null ? 0 : facts.nonDurable ? replica.keptEnd : replica.durableEnd;
      const damage = replica?.damageAt(has) ?? null;
      if (explainsLack(damage, { base: has, last: end - 1 }) || (batch !== null && explainsLack(damage, batch)))
        return null;
      if (has < end) return `the log of node ${id} is ${view} up to ${has}`;
      // Below the log start offset a replica may have batches that its leader never had, since the leader has deleted
      // the point where the logs diverge.
      const isKept = batch !== null && replica !== null && batch.base >= Math.max(facts.start, replica.start);
      return isKept && !replica.holds(batch, view) && batch.last >= replica.deletedEnd
        ? `node ${id} has a different batch at ${batch.base}`
        : null;
    };
    const check = (
      what: string,
      facts: PartitionBatches,
      members: readonly number[],
      end: number,
      batch: BatchFact | null,
    ) => {
      for (const id of members) {
        const problem = lacks(facts, id, end, batch);
        if (problem !== null) return violate(`${what}, but ${problem}; the ISR is ${members.join(", ")}`);
      }
    };
    /**
     * A replica that left the ISR may truncate its log before the leader learns that it has left, and replicas of a
     * deleted topic may be removed before all brokers know.
     */
    const stillIn = (isr: readonly number[], { topicId, partition }: PartitionBatches) => {
      const now: readonly number[] = metadata.image.topicById(topicId)?.partition(partition)?.isr ?? [];
      return isr.filter((id) => now.includes(id));
    };
    const marked = (replica: LogReplica, isr: readonly number[], mark: number) => {
      const { facts } = replica;
      if (facts.diverged.has(replica.node)) return;
      const last = facts.committed.at(-1) ?? null;
      check(
        `node ${replica.node} has high watermark ${mark} for ${facts.name}`,
        facts,
        stillIn(isr, facts),
        mark,
        last !== null && last.last < mark ? last : null,
      );
    };
    brokers.onMark.on(({ replica, row, before }) => {
      if (
        row.role !== "leader" ||
        row.highWatermark <= (before?.role === "leader" && before.epoch === row.epoch ? before.highWatermark : -1)
      )
        return;
      marked(replica, row.isr, row.highWatermark);
    });
    logs.onMissing.on(({ replica, highWatermark }) => {
      if (explainsLack(replica.damage, { base: replica.end, last: highWatermark - 1 })) return;
      if (!replica.facts.diverged.has(replica.node) && !run.isCorrupt(replica.node))
        violate(
          `node ${replica.node} has high watermark ${highWatermark} for ${replica.name}, but its log ends at ${replica.end}`,
        );
    });
    clients.onAcknowledged.on((acknowledged) => {
      const { node, acks, partition, base } = acknowledged;
      const named = metadata.topic(acknowledged);
      const replica = named === null ? null : logs.replica(node, named.name, partition);
      const state = named?.partition(partition) ?? null;
      if (replica === null || state === null || replica.facts.topicId !== named?.id) return;
      const batch = replica.batchAt(base);
      // A deposed leader may have truncated the batch since.
      if (
        base >= replica.keptEnd &&
        !explainsLack(replica.damage, { base, last: base }) &&
        !run.isCorrupt(node) &&
        brokers.leads(run.cluster.node(node), named.name, partition)
      )
        violate(`node ${node} acknowledges offset ${base} of ${replica.name}, but its log ends at ${replica.keptEnd}`);
      if (acks === 1 || uncommitted.mayBeBehind || replica.facts.diverged.has(node)) return;
      if (batch !== null)
        check(
          `node ${node} acknowledges offset ${base} of ${replica.name}`,
          replica.facts,
          state.isr,
          batch.last + 1,
          batch,
        );
    });
  },
};

export const lineage: Invariant = {
  name: "lineage",
  source: "KIP-101; KIP-279",
  says: "Batches with the same offset and leader epoch are identical on every disk. A log has no gaps except after compaction, and its epochs never decrease.",
  watch(run, { logs }, violate) {
    logs.onConflict.on(({ replica, known, text }) => {
      if (!run.isCorrupt(replica.node))
        violate(
          `offset ${known.base} of epoch ${known.epoch} of ${replica.name} is different on node ${replica.node}: ${text}`,
        );
    });
    logs.onAdded.on(({ replica, fact, before }) => {
      if (before === null || run.isCorrupt(replica.node)) return;
      const gap = { base: before.last + 1, last: fact.base - 1 };
      const isAfterDamage = explainsLack(replica.damageAt(gap.base), gap);
      if (
        fact.base !== before.last + 1 &&
        !(isAfterDamage && fact.base > before.last) &&
        (!replica.facts.compacted || fact.base <= before.last)
      )
        violate(`node ${replica.node} writes offset ${fact.base} of ${replica.name} after ${before.last}`);
      if (fact.epoch < before.epoch)
        violate(
          `node ${replica.node} writes offset ${fact.base} of ${replica.name} in epoch ${fact.epoch} after one of ${before.epoch}`,
        );
    });
  },
};

/**
 * In a compacted log, recovery may truncate batches that the replica never synced, and therefore never acknowledged. An
 * offset gap among them looks like corruption, because the marker that allows gaps was not synced either. Any code that
 * makes such batches durable, including recovery, syncs the marker first (test/broker/log/compacted-mark.test.ts).
 */
export const noTruncationBelowHw: Invariant = {
  name: "no-truncation-below-hw",
  source: "KIP-101; KIP-279; KIP-595",
  says: "No replica truncates a committed batch, unless the batch is in tiered storage and the replica is out of sync.",
  watch(run, { logs, metadata, failedSyncs, injected }, violate) {
    /**
     * Whether the truncation is merely late: a leader that lacked the batch caused it, and the next leader committed
     * the batch before a slow disk applied the truncation. Until then, the replica stays in the older epoch and is in
     * neither the ISR nor the ELR.
     */
    const isOvertaken = ({ facts, node }: LogReplica, { epoch }: BatchFact): boolean => {
      const state = metadata.image.topicById(facts.topicId)?.partition(facts.partition) ?? null;
      if (state === null || [...state.isr, ...state.elr].some((id) => id === node)) return false;
      const own = run.cluster
        .node(node)
        .current?.broker?.inspectReplicas()
        .partitions.find(({ topic, partition }) => topic === facts.topic && partition === facts.partition);
      return own !== undefined && epoch < own.epoch && own.epoch < state.leaderEpoch;
    };
    /**
     * Whether recovery drops the last batch of a compacted log because it follows an offset gap, so that nothing
     * confirms its offset. The log must lack later committed batches, so that it is not the last whole copy.
     */
    const isUnconfirmed = ({ facts, node, end }: LogReplica, [only, ...more]: readonly BatchFact[]): boolean =>
      facts.compacted &&
      only !== undefined &&
      more.length === 0 &&
      only.base > end &&
      only.last + 1 < facts.committedEnd &&
      rowOf(run.cluster.node(node), facts) === undefined;
    logs.onCut.on(({ replica, facts: gone }) => {
      const { facts, node } = replica;
      if (run.isCorrupt(node) || failedSyncs.mayLack(node) || injected.hasLostCache(node, facts)) return;
      const state = metadata.image.topicById(facts.topicId)?.partition(facts.partition);
      const isr: readonly number[] = state?.isr ?? [];
      // A damaged replica keeps its other batches, unless recovery has discarded its tail. A compacted log is fetched
      // again as a whole, but only once the replica cannot be elected.
      const mayRefetch = facts.compacted && ![...isr, ...(state?.elr ?? [])].includes(node);
      const keptBelow = replica.damage === null ? Infinity : mayRefetch ? 0 : replica.damage.tailFrom;
      // Records that the leader may have deleted cannot be replaced, so a replica outside the ISR starts after them.
      const isDeleted = ({ base }: { readonly base: number }) => base < Math.max(facts.start, facts.tierEnd);
      if (!isr.includes(node) && replica.damage?.batches.some(isDeleted) === true) return;
      const wasDamaged = logs.damaged.wasEverDamaged(node, facts.topicId, facts.partition);
      const lost = gone.find(
        (fact) =>
          fact.base >= Math.max(facts.start, isr.includes(node) && !facts.diverged.has(node) ? 0 : facts.tierEnd) &&
          !(facts.compacted && fact.base >= replica.unsyncedFrom) &&
          fact.last < Math.min(facts.committedEnd, keptBelow) &&
          facts.isCommitted(fact) &&
          !isDestroyed(replica.damage, fact) && // the probe still sees a batch in a bad sector
          !(wasDamaged && fact.last < replica.checkpointedStart), // see `isFiller`
      );
      if (lost !== undefined && !isOvertaken(replica, lost) && !isUnconfirmed(replica, gone))
        violate(
          `node ${node} truncates offset ${lost.base} of epoch ${lost.epoch} in ${facts.name}, but everything below ${facts.committedEnd} is committed`,
        );
    });
  },
};

/**
 * How many of the newest batches are checked for a new leader, and in the scan that runs every second. All batches are
 * checked at the end of a phase.
 */
const NEWEST = 100;
const NEWEST_OF_SCAN = 25;

export const committedKept: Invariant = {
  name: "committed-kept",
  source: "Kafka's replication: any in-sync replica can lead without loss",
  says: "Every new leader and every in-sync replica has all committed batches.",
  watch(run, { logs, brokers, metadata, uncommitted, failedSyncs, injected }, violate) {
    const isExcused = (node: number, facts: PartitionBatches) =>
      run.isCorrupt(node) || failedSyncs.mayLack(node) || injected.hasLostCache(node, facts);
    const check = (replica: LogReplica, who: string, newest: number, view: "written" | "durable") => {
      const { facts } = replica;
      if (isExcused(replica.node, facts)) return;
      // An uncleanly elected leader continues from the end of the bucket, which `tierReadable` checks.
      const uploadedEnd = facts.diverged.has(replica.node) ? facts.tierEnd : 0;
      const first = Math.max(
        facts.committedFrom(Math.max(facts.start, replica.start, uploadedEnd)),
        facts.committed.length - newest,
      );
      for (let i = first; i < facts.committed.length; i++) {
        const fact = facts.committed[i];
        if (fact === undefined || fact.base < replica.start || replica.holds(fact, view)) continue;
        if (fact.last < replica.deletedEnd || explainsLack(replica.damage, fact)) continue;
        // A damaged batch needs no repair once it is deleted, but its file remains until that start is checkpointed.
        const wasDestroyed = logs.damaged.wasDestroyed(replica.node, facts, fact.base, fact.last + 1);
        const row = wasDestroyed ? rowOf(run.cluster.node(replica.node), facts) : undefined;
        if (wasDestroyed && fact.last < Math.max(facts.tierEnd, row?.start ?? 0)) continue;
        // The fault does not know the batches that compaction had removed from the damaged files.
        if (facts.compacted && fact.base >= replica.end && precedesLoss(replica.damage, fact)) continue;
        // The probe does not count journaled batches beyond the end of a shortened file as durable.
        if (replica.damage !== null && replica.holds(fact)) continue;
        const has = replica.batchAt(fact.base, view);
        return violate(
          `${who} lacks committed offset ${fact.base} of epoch ${fact.epoch} of ${facts.name}: it has ${has === null ? `a log from ${replica.start} to ${replica.end}` : `a batch of epoch ${has.epoch} there`}`,
        );
      }
    };
    brokers.onMark.on(({ replica, row, before }) => {
      if (row.role !== "leader" || (before?.role === "leader" && before.epoch === row.epoch)) return;
      // A leader that does not know yet that it was replaced may lack batches of its successor.
      if (metadata.image.topic(row.topic)?.partition(row.partition)?.leaderEpoch !== row.epoch) return;
      check(replica, `node ${replica.node}, leader in epoch ${row.epoch},`, NEWEST, "written");
    });
    const checkIsr = (newest: number) => {
      if (uncommitted.mayBeBehind) return; // the ISR may have changed
      for (const [{ topicId, index, isr, leader }] of partitionsOf(metadata.image)) {
        const facts = logs.partitions.get(`${topicId}/${index}`);
        if (facts === undefined) continue;
        const mayLack = facts.committedEnd <= facts.start;
        for (const id of isr) {
          const replica = logs.replicaOf(id, facts);
          // An elected replica fills the holes of a power loss from the others, and is checked when it begins to lead.
          const elected = facts.nonDurable && id === leader ? rowOf(run.cluster.node(id), facts) : undefined;
          if (elected?.role === "offline" && elected.end >= facts.committedEnd) continue;
          if (replica !== null)
            check(replica, `node ${id}, in the ISR,`, newest, facts.nonDurable ? "written" : "durable");
          else if (newest === Infinity && !mayLack && !isExcused(id, facts))
            violate(`node ${id}, in the ISR, has no log of ${facts.name}`);
        }
      }
    };
    return { scan: () => checkIsr(NEWEST_OF_SCAN), atEnd: () => checkIsr(Infinity) };
  },
};

/** The new log start offset is on the disk of every replica that may become leader. */
export const deletedStaysDeleted: Invariant = {
  name: "deleted-stays-deleted",
  source: "KIP-107",
  says: "Records whose deletion was acknowledged do not reappear after a leader change, even if the new leader has lost its log start offset, as long as another eligible replica has it.",
  watch(run, { brokers, clients, eligible, logs, metadata, uncommitted }, violate) {
    /** Partition → highest acknowledged log start offset. */
    const deleted = new Map<PartitionBatches, number>();
    const keptBy = (id: number, facts: PartitionBatches): number => {
      const replica = logs.replicaOf(id, facts);
      return replica === null ? 0 : Math.max(replica.durableStart, replica.checkpointedStart);
    };
    /** Starts that were on no eligible disk at an election. Its winner may still have had them in memory. */
    const erased = new Map<PartitionBatches, { readonly start: number; readonly epoch: number }>();
    eligible.onElection.on(({ before, change, eligible: ids }) => {
      const facts = logs.partitions.get(`${before.topicId}/${before.index}`);
      if (facts === undefined) return;
      erased.delete(facts);
      if (ids.length === 0 || !ids.every((id) => run.isCorrupt(id))) return;
      const [start, kept] = [deleted.get(facts) ?? 0, Math.max(...ids.map((id) => keptBy(id, facts)))];
      if (kept >= start) return;
      erased.set(facts, { start, epoch: change.leaderEpoch });
      deleted.set(facts, kept);
    });
    brokers.onMark.on(({ node, replica: { facts }, row }) => {
      if (row.role !== "leader" || facts.hasLost) return;
      const earlier = erased.get(facts);
      if (earlier?.epoch === row.epoch) {
        erased.delete(facts);
        deleted.set(facts, Math.max(deleted.get(facts) ?? 0, Math.min(earlier.start, row.start)));
      }
      const start = deleted.get(facts) ?? 0;
      if (row.start >= start) return;
      if (metadata.image.topicById(facts.topicId)?.partition(facts.partition)?.leaderEpoch === row.epoch)
        violate(`node ${node} leads ${facts.name} from offset ${row.start}, but records below ${start} were deleted`);
    });
    metadata.onRow.on(({ before, change }) => {
      const facts = logs.partitions.get(`${before.topicId}/${before.index}`);
      const start = facts === undefined ? undefined : deleted.get(facts);
      if (facts === undefined || start === undefined || facts.hasLost) return;
      // The replica of an unclean election may have missed the request.
      if (change.unclean) return void deleted.set(facts, Math.min(start, ...change.isr.map((id) => keptBy(id, facts))));
      const returned = change.isr.find(
        (id) => !before.isr.includes(id) && !run.isCorrupt(id) && keptBy(id, facts) < start,
      );
      if (returned !== undefined)
        violate(
          `node ${returned} joins the ISR of ${facts.name} with log start ${keptBy(returned, facts)} on its disk, but records below ${start} were deleted`,
        );
    });
    clients.onDeleted.on(({ node, topic, partition, start }) => {
      const named = metadata.image.topic(topic);
      const state = named?.partition(partition) ?? null;
      // A replaced leader does not know the current ISR.
      if (named === null || state?.leader !== node || uncommitted.mayBeBehind) return;
      const facts = logs.partition(named.id, topic, partition);
      if (facts.hasLost) return;
      deleted.set(facts, Math.max(start, deleted.get(facts) ?? 0));
      for (const id of [...state.isr, ...state.elr]) {
        if (run.isCorrupt(id)) continue;
        const kept = keptBy(id, facts);
        if (kept < start)
          return violate(
            `node ${node} acknowledges log start ${start} for ${facts.name}, but node ${id}, which may become its leader, has ${kept} on its disk`,
          );
      }
    });
  },
};

/** Compaction keeps a log's last batch, so a destroyed batch or the lost tail follows each one that it has removed. */
function precedesLoss(damage: ReplicaDamage | null, { last }: BatchFact): boolean {
  return damage !== null && (damage.tailFrom < Infinity || damage.batches.some(({ base }) => base > last));
}

function rowOf({ current }: SimNode, { topic, partition }: PartitionBatches) {
  const rows = current?.broker?.inspectReplicas().partitions;
  return rows?.find((row) => row.topic === topic && row.partition === partition);
}

/** A leader's own high watermark is read before this check, so only followers can fail it. */
export const followerBehindHw: Invariant = {
  name: "follower-behind-hw",
  source: "KIP-392",
  says: "The high watermark that a follower reports to consumers never exceeds the high watermark established by a leader.",
  watch(run, { clients, logs, metadata }, violate) {
    return checkAfterEvent(clients.onStable, (shown) => {
      const { node, partition, highWatermark } = shown;
      const topic = metadata.topic(shown);
      const facts = topic === null ? undefined : logs.replica(node, topic.name, partition)?.facts;
      if (facts === undefined || facts.topicId !== topic?.id || facts.diverged.has(node) || run.isCorrupt(node)) return;
      if (highWatermark > Math.max(facts.committedEnd, facts.unreadEnd) && run.cluster.node(node).isUp)
        violate(
          `node ${node} returns high watermark ${highWatermark} for ${facts.name}, but only offsets below ${facts.committedEnd} are committed`,
        );
    });
  },
};

/** Responses are compared with the batches that were below a leader's high watermark. */
export const visibleBelowHw: Invariant = {
  name: "visible-below-hw",
  source: "Kafka's Fetch: consumers read up to the high watermark; KIP-392",
  says: "Consumers read only committed batches, from leaders and from followers.",
  watch(run, { clients, logs, metadata }, violate) {
    return checkAfterEvent(clients.onServed, (served) => {
      const topic = metadata.topic(served);
      const replica = topic === null ? null : logs.replica(served.node, topic.name, served.partition);
      if (replica === null || replica.facts.topicId !== topic?.id || replica.facts.diverged.has(served.node)) return;
      const { facts } = replica;
      const what = `node ${served.node} returns offsets ${served.base} to ${served.last} of ${facts.name}, epoch ${served.epoch}`;
      if (run.isCorrupt(served.node)) return; // the node's log is readable only up to the corruption
      const { current, isUp } = run.cluster.node(served.node);
      // The high watermark of a broker that was killed during this event can no longer be read.
      if (served.last >= facts.committedEnd && current !== null && !isUp) return;
      if (served.last >= Math.max(facts.committedEnd, facts.unreadEnd))
        return violate(`${what}, but only offsets below ${facts.committedEnd} are committed`);
      if (facts.compacted) return; // compaction changes checksums
      const fact = facts.committed[facts.committedFrom(served.base)];
      if (fact !== undefined && fact.base === served.base && (fact.epoch !== served.epoch || fact.crc !== served.crc))
        violate(`${what}, but the committed batch there has epoch ${fact.epoch}`);
    });
  },
};
