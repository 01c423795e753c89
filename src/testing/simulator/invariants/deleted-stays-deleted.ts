import { decodeCheckpoint, LOG_STARTS } from "../../../broker/log/directory/checkpoint-file.js";
import type { SimNode } from "../cluster/node.js";
import type { LogReplica } from "../probes/log-replica.js";
import type { PartitionFacts } from "../probes/partition-facts.js";
import { type Invariant } from "./invariant.js";

/** The new log start offset is on the disk of every replica that may become leader. */
export const deletedStaysDeleted: Invariant = {
  name: "deleted-stays-deleted",
  source: "KIP-107",
  says: "Records whose deletion was acknowledged do not reappear with the next leader.",
  watch(run, { clients, logs, metadata, uncommitted }, violate) {
    /** Partition → highest acknowledged log start offset. */
    const deleted = new Map<PartitionFacts, number>();
    const keptBy = (id: number, facts: PartitionFacts): number => {
      const replica = logs.replicaOf(id, facts);
      return replica === null ? 0 : Math.max(replica.durableStart, checkpointedStart(run.cluster.node(id), replica));
    };
    metadata.onRow.on(({ before, change }) => {
      const facts = logs.partitions.get(`${before.topicId}/${before.index}`);
      const start = facts === undefined ? undefined : deleted.get(facts);
      if (facts === undefined || start === undefined || facts.unclean) return;
      const returned = change.isr.find(
        (id) => !before.isr.includes(id) && !run.isDamaged(id) && keptBy(id, facts) < start,
      );
      if (returned !== undefined)
        violate(
          `node ${returned} joins the ISR of ${facts.name} with log start ${keptBy(returned, facts)} on its disk, but records below ${start} were deleted`,
        );
    });
    clients.onDeleted.on(({ node, topic, partition, start }) => {
      const named = metadata.image.topic(topic);
      const state = named?.partition(partition) ?? null;
      if (named === null || state?.leader !== node || uncommitted.mayBeBehind) return; // a replaced leader does not know the current ISR
      const facts = logs.partition(named.id, topic, partition);
      if (facts.unclean) return;
      deleted.set(facts, Math.max(start, deleted.get(facts) ?? 0));
      for (const id of [...state.isr, ...state.elr]) {
        if (run.isDamaged(id)) continue;
        const kept = keptBy(id, facts);
        if (kept < start)
          return violate(
            `node ${node} acknowledges log start ${start} for ${facts.name}, but node ${id}, which may become its leader, has ${kept} on its disk`,
          );
      }
    });
  },
};

/** The log start offset in the durable checkpoint file. */
function checkpointedStart({ machine }: SimNode, { folder }: LogReplica): number {
  const slash = folder.lastIndexOf("/");
  const root = machine.disk.tree.find(folder.slice(0, slash));
  const file = root?.kind === "directory" ? root.durable.get(LOG_STARTS) : undefined;
  return file?.kind !== "file" ? 0 : (decodeCheckpoint(file.peekDurable())?.get(folder.slice(slash + 1)) ?? 0);
}
