import type { Uuid } from "../../../platform/base/ids.js";
import { type Invariant } from "./invariant.js";

/** Members must have the broker epoch that the leader knows. */
export const isrByCompareAndSet: Invariant = {
  name: "isr-by-compare-and-set",
  source: "KIP-497; KIP-841; KIP-903; KAFKA-7128",
  says: "The ISR grows only at the request of a leader that knows the partition's newest state. A joining replica is neither fenced nor shutting down, and has all committed records on its disk.",
  watch(run, { metadata, controllers, logs }, violate) {
    /** Registered incarnation → its process. */
    const processes = new Map<Uuid, object | null>();
    controllers.onRegister.on(({ from, ask }) => processes.set(ask.incarnation, run.cluster.node(from).current));
    metadata.onRow.on(({ topic, before, change, members, position, image }) => {
      const joined = change.isr.filter((id) => !before.isr.includes(id));
      if (joined.length === 0) return;
      const report = (text: string) => violate(`${topic}-${before.index} at ${position}: ${text}`);
      const leave = members.removing.length < before.removing.length; // the join completes a reassignment
      if (change.leader !== before.leader && !leave) {
        // Elected from the ELR, or uncleanly: no other replica may join.
        const others = joined.filter((id) => id !== change.leader);
        if (others.length > 0)
          report(`${others.join(", ")} join the ISR with the election of ${change.leader ?? "no leader"}`);
        return;
      }
      const asked = [...controllers.isrRequestsFor(before.topicId, before.index)].find(
        (ask) =>
          ask.from === before.leader &&
          ask.leaderEpoch === before.leaderEpoch &&
          ask.partitionEpoch === before.partitionEpoch &&
          isSame(
            ask.isr.map(({ id }) => id).filter((id) => members.replicas.includes(id)),
            change.isr,
          ),
      );
      if (asked === undefined)
        return report(
          `the ISR goes from ${before.isr.join(", ")} to ${change.isr.join(", ")}; leader ${before.leader ?? "none"} did not request that in epoch ${before.leaderEpoch} at partition epoch ${before.partitionEpoch}`,
        );
      for (const id of joined) {
        const broker = image.broker(id);
        const seen = asked.isr.find((one) => one.id === id)?.brokerEpoch;
        if (broker === null || broker.fenced || broker.stopping)
          report(
            `broker ${id} joins the ISR but is ${broker === null ? "not registered" : broker.fenced ? "fenced" : "stopping"}`,
          );
        else if (broker.epoch !== seen)
          report(`broker ${id} joins the ISR in epoch ${broker.epoch}; the leader saw epoch ${seen ?? "none"}`);
        // Its process has ended, and is not fenced yet. The next one reports what it has lost when it registers.
        const process = broker === null ? undefined : processes.get(broker.incarnation);
        if (process !== undefined && process !== run.cluster.node(id).current) continue;
        const facts = logs.partition(before.topicId, topic, before.index);
        if (facts.unclean || facts.nonDurable || run.isDamaged(id)) continue;
        const end = logs.replicaOf(id, facts)?.durableEnd ?? 0;
        if (end < facts.committedEnd)
          report(
            `broker ${id} joins the ISR with a durable log up to ${end}, but records up to ${facts.committedEnd} are committed`,
          );
      }
    });
  },
};

function isSame(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
