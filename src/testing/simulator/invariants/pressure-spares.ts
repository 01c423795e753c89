import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { TopicPlan } from "../plan/plan.js";
import type { LogReplica } from "../probes/log-replica.js";
import { type Invariant } from "./invariant.js";

const RETENTION: readonly string[] = ["retention.ms", "retention.bytes"];
const BROKER_RETENTION = ["log.retention.ms", "log.retention.bytes", "log.retention.minutes"] as const;
/** A deletion may end so long after it was decided. */
const DECIDED_MS = 5_000;

/** Checked on each replica, also on followers, whose deletions no client sees. Topics that clients or share coordinators delete records of, or that have a retention of their own, are left out. */
export const pressureSpares: Invariant = {
  name: "pressure-spares",
  source: "`kontiki.retention.under.pressure`",
  says: "Records are deleted before their time only on a disk that is near its reserve, only if they are committed, and never of internal or compacted topics, or of those that say `keep`.",
  watch(run, { room, brokers }, violate) {
    const { topics, settings } = run.plan;
    if (!room.isActive || BROKER_RETENTION.some((name) => name in settings)) return;
    const planned = new Map(topics.map(({ name, configs }) => [name, configs]));
    const deletes = (configs: TopicPlan["configs"]) =>
      (configs[UNDER_PRESSURE] ?? settings[UNDER_PRESSURE]) === "delete";
    const wrong = ({ node, facts, folder }: LogReplica, start: number, isNew: boolean): string | null => {
      if (facts.topic === SHARE_STATE_TOPIC) return null;
      const configs = facts.topic.startsWith("__") ? {} : planned.get(facts.topic);
      if (configs === undefined || RETENTION.some((name) => name in configs) || run.isDamaged(node)) return null;
      if (facts.compacted) return "it is compacted";
      if (!deletes(configs)) return "its topic says keep";
      if (start > facts.committedEnd && !facts.nonDurable && !facts.unclean)
        return `only offsets below ${facts.committedEnd} are committed`;
      const calmMs = Math.max(room.calmSinceMs(node), room.at(node, folder)?.nearMs ?? 0);
      return isNew && run.sim.nowMs - calmMs > DECIDED_MS ? "its disk has ample room" : null;
    };
    /** Partition → the highest start of any replica: others follow it whatever their room. */
    const highest = new Map<object, number>();
    brokers.onMark.on(({ replica, row, before }) => {
      if (row.start <= (before?.start ?? 0)) return;
      const known = highest.get(replica.facts) ?? 0;
      highest.set(replica.facts, Math.max(known, row.start));
      const why = wrong(replica, row.start, before !== null && row.start > known);
      if (why !== null) violate(`node ${replica.node} has deleted ${replica.name} up to ${row.start}, but ${why}`);
    });
  },
};
