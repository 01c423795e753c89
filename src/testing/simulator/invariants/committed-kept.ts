import type { LogReplica } from "../probes/log-replica.js";
import { partitionsOf } from "../controllers.js";
import { type Invariant } from "./invariant.js";

/** How many of the newest batches are checked for a new leader, and at each scan, once a second. At the end of a phase all are. */
const NEWEST = 100;
const NEWEST_OF_SCAN = 25;

export const committedKept: Invariant = {
  name: "committed-kept",
  source: "Kafka's replication: any in-sync replica can lead without loss",
  says: "Every new leader and every in-sync replica has all committed batches.",
  watch(run, { logs, brokers, metadata, uncommitted, failedSyncs }, violate) {
    const isExcused = (node: number) => run.isDamaged(node) || failedSyncs.mayLack(node);
    const check = (replica: LogReplica, who: string, newest: number, view: "written" | "durable") => {
      const { facts } = replica;
      if (facts.unclean || facts.nonDurable || isExcused(replica.node)) return;
      const first = Math.max(
        facts.committedFrom(Math.max(facts.start, replica.start)),
        facts.committed.length - newest,
      );
      for (let i = first; i < facts.committed.length; i++) {
        const fact = facts.committed[i];
        if (fact === undefined || fact.base < replica.start || replica.holds(fact, view)) continue;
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
      for (const [{ topicId, index, isr }] of partitionsOf(metadata.image)) {
        const facts = logs.partitions.get(`${topicId}/${index}`);
        if (facts === undefined) continue;
        const mayLack = facts.unclean || facts.nonDurable || facts.committedEnd <= facts.start;
        for (const id of isr) {
          const replica = logs.replicaOf(id, facts);
          if (replica !== null) check(replica, `node ${id}, in the ISR,`, newest, "durable");
          else if (newest === Infinity && !mayLack && !isExcused(id))
            violate(`node ${id}, in the ISR, has no log of ${facts.name}`);
        }
      }
    };
    return { scan: () => checkIsr(NEWEST_OF_SCAN), atEnd: () => checkIsr(Infinity) };
  },
};
