import type { LogReplica } from "../probes/log-replica.js";
import type { BatchFact, PartitionFacts } from "../probes/partition-facts.js";
import { type Invariant } from "./invariant.js";

/**
 * With kontiki.acks.durable=false it only has to be written by every in-sync replica. Checked when the high watermark
 * advances and when a response is sent.
 */
export const ackedDurable: Invariant = {
  name: "acked-durable",
  source: "Kafka's `acks`, with `kontiki.acks.durable`",
  says: "Records below the high watermark, and records acknowledged with acks=all, are on the disk of every in-sync replica. Records acknowledged with acks=1 are written by the leader.",
  watch(run, { logs, brokers, clients, metadata, uncommitted, invalidations, failedSyncs }, violate) {
    const lacks = (facts: PartitionFacts, id: number, end: number, batch: BatchFact | null): string | null => {
      if (run.isDamaged(id) || failedSyncs.mayLack(id) || (facts.nonDurable && (invalidations.get(id) ?? 0) > 0))
        return null;
      const replica = logs.replicaOf(id, facts);
      const view = facts.nonDurable ? "written" : "durable";
      const has = replica === null ? 0 : facts.nonDurable ? replica.keptEnd : replica.durableEnd;
      if (has < end) return `the log of node ${id} is ${view} up to ${has}`;
      // Below the log start offset a replica may have batches that its leader never had, since the leader has deleted the point where the logs diverge.
      const isKept = batch !== null && replica !== null && batch.base >= Math.max(facts.start, replica.start);
      return isKept && !replica.holds(batch, view) ? `node ${id} has a different batch at ${batch.base}` : null;
    };
    const judge = (
      what: string,
      facts: PartitionFacts,
      members: readonly number[],
      end: number,
      batch: BatchFact | null,
    ) => {
      if (facts.unclean) return;
      for (const id of members) {
        const problem = lacks(facts, id, end, batch);
        if (problem !== null) return violate(`${what}, but ${problem}; the ISR is ${members.join(", ")}`);
      }
    };
    /** A replica that left the ISR may truncate its log before the leader learns that it has left, and replicas of a deleted topic may be removed before all brokers know. */
    const stillIn = (isr: readonly number[], { topicId, partition }: PartitionFacts) => {
      const now: readonly number[] = metadata.image.topicById(topicId)?.partition(partition)?.isr ?? [];
      return isr.filter((id) => now.includes(id));
    };
    const marked = (replica: LogReplica, isr: readonly number[], mark: number) => {
      const { facts } = replica;
      const last = facts.committed.at(-1) ?? null;
      judge(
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
      if (!replica.facts.unclean && !replica.facts.nonDurable && !run.isDamaged(replica.node))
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
      // A replaced leader may have truncated it since.
      if (
        base >= replica.keptEnd &&
        !run.isDamaged(node) &&
        brokers.leads(run.cluster.node(node), named.name, partition)
      )
        violate(`node ${node} acknowledges offset ${base} of ${replica.name}, but its log ends at ${replica.keptEnd}`);
      if (acks === 1 || uncommitted.mayBeBehind) return;
      if (batch !== null)
        judge(
          `node ${node} acknowledges offset ${base} of ${replica.name}`,
          replica.facts,
          state.isr,
          batch.last + 1,
          batch,
        );
    });
  },
};
