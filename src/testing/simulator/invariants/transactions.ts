/** Invariants of transactions. */
import { getOrInsert } from "../map-helpers.js";
import type { LogReplica } from "../probes/replica-segments-probe.js";
import type { BatchFact, PartitionBatches } from "../probes/partition-batches.js";
import type { TransactionDecision } from "../probes/transaction-probe.js";
import { type Invariant, checkAfterEvent } from "./invariant.js";

interface Marker {
  readonly replica: LogReplica;
  readonly fact: BatchFact;
  /** The producer has written to this partition since the previous marker. */
  readonly endsData: boolean;
  /**
   * Whether a stalled disk wrote the marker after a newer leader took over. The producer may have continued with that
   * leader.
   */
  readonly isSuperseded: boolean;
}

/**
 * Whether a leader of a later epoch has written to the partition, so that this batch can no longer become committed.
 */
const hasLaterLeader = (facts: PartitionBatches, { epoch }: BatchFact): boolean => {
  for (const other of facts.byEpoch.keys()) if (other > epoch) return true;
  return false;
};

/**
 * Whether the decision was unreplicated when its coordinator was replaced. The next coordinator then uses the previous
 * decision.
 */
const isLost = ({ facts, fact }: TransactionDecision): boolean =>
  hasLaterLeader(facts, fact) && facts.committed[facts.committedFrom(fact.base)] !== fact;

/** A marker that was never committed may have been truncated. The coordinator then has to write it again. */
const isInLog = (replica: LogReplica, marker: BatchFact): boolean =>
  replica.holds(marker) || replica.facts.committed[replica.facts.committedFrom(marker.base)] === marker;

/**
 * This is checked when the leader writes the marker. If the coordinator has failed by then, its high watermark is
 * unknown.
 */
export const markersDecided: Invariant = {
  name: "markers-decided",
  source: "KIP-98; KIP-890",
  says: "A transaction marker is written only after its coordinator's decision is committed, matches that decision, and does not end a later transaction.",
  watch(run, { logs, transactions, brokers }, violate) {
    const due: Marker[] = [];
    /**
     * Partition → producer → whether the producer has written since its last marker, the decision behind that marker,
     * and all markers written for that decision.
     */
    const producers = new WeakMap<
      PartitionBatches,
      Map<number, { wrote: boolean; decision: TransactionDecision | null; markers: BatchFact[] }>
    >();
    const stateOf = (facts: PartitionBatches, producerId: number) => {
      const known = getOrInsert(producers, facts, () => new Map());
      return getOrInsert(known, producerId, () => ({ wrote: false, decision: null, markers: [] }));
    };
    logs.onFirstWritten.on(({ replica, fact }) => {
      if (!fact.transactional) return;
      const state = stateOf(replica.facts, fact.producerId);
      const isSuperseded = hasLaterLeader(replica.facts, fact);
      if (fact.end !== null) due.push({ replica, fact, endsData: state.wrote, isSuperseded });
      if (!isSuperseded) state.wrote = fact.end === null;
    });

    function wrong({ replica, fact, endsData, isSuperseded }: Marker): string | null {
      const decision = transactions.decision(fact.producerId, fact.producerEpoch);
      if (decision === null) return "its coordinator has not decided";
      const { node, facts, fact: written } = decision;
      if (facts.hasLost || run.isCorrupt(node)) return null;
      if (fact.end !== null && (isSuperseded || isLost(decision)))
        if (transactions.everDecided(fact.producerId, fact.producerEpoch, fact.end)) return null;
      if (decision.end !== fact.end) return `its coordinator decided to ${decision.end} it`;
      const state = stateOf(replica.facts, fact.producerId);
      if (state.decision !== decision) state.markers = [];
      const isLate = endsData && state.markers.some((marker: BatchFact) => isInLog(replica, marker));
      state.decision = decision;
      state.markers.push(fact);
      if (isLate) return "that decision was for an earlier transaction, whose marker is already here";
      if (facts.committedEnd <= written.last) for (const node of run.cluster.nodes) brokers.observe(node);
      const led = brokers.ledRow(run.cluster.node(node), facts.topic, facts.partition);
      return facts.committedEnd > written.last || led === null || led.highWatermark > written.last
        ? null
        : `the decision at offset ${written.base} of ${facts.name} is not committed`;
    }

    return {
      onEvent() {
        if (due.length === 0) return;
        for (const marker of due.splice(0)) {
          const { replica, fact } = marker;
          const why = replica.facts.hasLost || run.isCorrupt(replica.node) ? null : wrong(marker);
          if (why !== null)
            return violate(
              `node ${replica.node} writes a marker to ${fact.end ?? "end"} the transaction of producer ${fact.producerId} in epoch ${fact.producerEpoch}, at offset ${fact.base} of ${replica.name}: ${why}`,
            );
        }
      },
    };
  },
};

/**
 * A transaction starts above all earlier last stable offsets, so each response can be compared with the transactions
 * that are open now.
 */
export const stableDecided: Invariant = {
  name: "stable-decided",
  source: "KIP-98; KAFKA-9807",
  says: "Every transaction below the last stable offset that a broker returns has a committed marker.",
  watch(run, { clients, logs, metadata }, violate) {
    /** Partition → producer → first offset of its open transaction. */
    const open = new Map<PartitionBatches, Map<number, number>>();
    logs.onCommitted.on(({ partition, fact }) => {
      if (!fact.transactional) return;
      const producers = getOrInsert(open, partition, () => new Map());
      if (fact.end !== null) producers.delete(fact.producerId);
      else if (!producers.has(fact.producerId)) producers.set(fact.producerId, fact.base);
    });
    return checkAfterEvent(clients.onStable, (stable) => {
      const { node, partition, lastStable } = stable;
      const found = metadata.topic(stable);
      const facts = found === null ? undefined : logs.partitions.get(`${found.id}/${partition}`);
      const producers = facts === undefined || facts.hasLost ? undefined : open.get(facts);
      if (facts === undefined || producers === undefined || run.isCorrupt(node)) return;
      if (!run.cluster.node(node).isUp) return; // the node's high watermark can no longer be read
      if (lastStable > facts.committedEnd && lastStable <= facts.unreadEnd) return;
      for (const [producerId, since] of producers)
        if (since < lastStable && since >= facts.start)
          violate(
            `node ${node} returns last stable offset ${lastStable} for ${facts.name}, but producer ${producerId} has a transaction open since ${since}`,
          );
    });
  },
};
