/** Detects the coverage points that are visible in disk and network I/O. Clients and the oracle report the others. */
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { Probes } from "../probes/probe-observer.js";
import type { Run } from "../run-types.js";
import { watchMetadata } from "./detect-metadata-scenarios.js";
import { watchQuorum } from "./detect-raft-scenarios.js";
import { watchTiers } from "./detect-tier-scenarios.js";

export function watchCoverage(run: Run, probes: Probes): void {
  watchQuorum(run, probes);
  watchMetadata(run, probes);
  watchPartitions(run, probes);
  watchTiers(run, probes);
}

/** Detects partition coverage points in the logs on disk and in broker responses. */
function watchPartitions(run: Run, { logs, brokers, clients, metadata, onTailCut }: Probes): void {
  logs.onCut.on(({ replica, facts: gone }) => {
    const [first] = gone;
    const { facts, node } = replica;
    const leader = metadata.image.topicById(facts.topicId)?.partition(facts.partition)?.leader ?? null;
    if (first === undefined || leader === null || leader === node) return;
    const led = logs.replicaOf(leader, facts);
    if (led !== null && led.start <= first.base && !led.holds(first)) run.cover("partition log cut where it diverged");
  });
  logs.onOnlyInJournal.on(() => run.cover("records restored from a journal"));
  onTailCut.on((of) => {
    if (of === "partition") run.cover("torn tail of a partition cut");
  });
  brokers.onMark.on(({ row, before, image }) => {
    if (row.role !== "leader" || before?.role !== "leader" || row.start <= before.start) return;
    if (row.topic === SHARE_STATE_TOPIC) run.cover("share state pruned");
    const configs = image.config("topic", row.topic);
    if (configs.has("retention.ms") || configs.has("retention.bytes")) run.cover("retention removed a segment");
  });
  clients.onAcknowledged.on((acknowledged) => {
    const { node, partition, base } = acknowledged;
    const name = metadata.topic(acknowledged)?.name ?? acknowledged.topic;
    const batch = logs.replica(node, name, partition)?.batchAt(base) ?? null;
    // The node that first wrote the batch was the leader at that time.
    if (batch !== null && batch.producerId >= 0 && batch.node !== node)
      run.cover("duplicate answered after a failover");
  });
}
