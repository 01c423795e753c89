import { getOrInsert } from "../maps.js";
import { VERDICTS } from "../oracle/share-history.js";
import type { PartitionFacts } from "../probes/partition-facts.js";
import { shareKey, type StoredState } from "../probes/share-probe.js";
import { checkAfterEvent, type Invariant } from "./invariant.js";

interface Progress {
  /** The highest start offset that was stored. */
  start: number;
  /** Offsets that a member has accepted or rejected, whatever the response. */
  readonly acknowledged: Set<number>;
  /** Offset → the highest count that was stored. */
  readonly counts: Map<number, number>;
}

const ACKNOWLEDGED = 2; // and the states above it: archiving, archived

/** Checked on each record of `__share_group_state` as it is written. Compacted topics are left out, since their records may be gone. */
export const shareSettled: Invariant = {
  name: "share-settled",
  source: "KIP-932",
  says: "The stored state of a share group is done with a record only if a member has accepted or rejected it, its deliveries are used up, it is deleted, or the group must not get it.",
  watch(run, { shares, logs, brokers }, violate) {
    const plans = new Map(run.plan.clients.flatMap((one) => (one.kind === "share-group" ? [[one.group, one]] : [])));
    const all = new Map<string, Progress>();
    const progressOf = (key: string) =>
      getOrInsert(all, key, () => ({ start: 0, acknowledged: new Set<number>(), counts: new Map() }));
    shares.onRequest.on(({ group, acknowledged }) => {
      for (const at of acknowledged)
        for (const { offset, type } of at.records)
          if (type === VERDICTS.accept || type === VERDICTS.reject)
            progressOf(shareKey(group, at)).acknowledged.add(offset);
    });
    return checkAfterEvent(shares.onStored, (stored) => {
      const plan = plans.get(stored.group);
      const facts = logs.partitions.get(`${stored.topicId}/${stored.partition}`);
      if (plan === undefined || facts === undefined || facts.compacted || facts.unclean || facts.nonDurable) return;
      const progress = progressOf(shareKey(stored.group, stored));
      const countOf = (offset: number) => progress.counts.get(offset) ?? 0;
      const isDue = (offset: number) =>
        offset >= facts.start && !isHidden(facts, offset, plan.isolation === "read-committed");
      for (const offset of settle(progress, stored)) {
        if (progress.acknowledged.has(offset) || countOf(offset) >= plan.deliveryLimit || !isDue(offset)) continue;
        for (const node of run.cluster.nodes) brokers.look(node); // the log may have moved since the last look
        if (isDue(offset) && (offset < facts.committedEnd || offset >= facts.unreadEnd))
          return violate(
            `${stored.group} is stored as done with offset ${offset} of ${facts.name} after ${countOf(offset)} of ${plan.deliveryLimit} deliveries, but no member has accepted or rejected it`,
          );
      }
    });
  },
};

/** Notes the counts and the start offset. @returns the offsets that this state is done with */
function settle(progress: Progress, { start, ranges }: StoredState): readonly number[] {
  const done: number[] = [];
  for (; progress.start < start; progress.start++) done.push(progress.start);
  for (const { first, last, count, state } of ranges) {
    for (let offset = first; offset <= last; offset++) {
      if (count > (progress.counts.get(offset) ?? 0)) progress.counts.set(offset, count);
      if (state >= ACKNOWLEDGED) done.push(offset);
    }
  }
  return done;
}

/** A marker, or with read_committed a record of an aborted transaction. */
function isHidden(facts: PartitionFacts, offset: number, readCommitted: boolean): boolean {
  const index = facts.committedFrom(offset);
  const batch = facts.committed[index];
  if (batch === undefined || !batch.transactional) return false;
  if (batch.control) return true;
  const marker = facts.committed.find((one, i) => i > index && one.control && one.producerId === batch.producerId);
  return readCommitted && marker?.end === "abort";
}
