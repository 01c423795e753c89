import type { PartitionImage } from "../../../controller/metadata/image.js";
import { partitionsOf } from "../controllers.js";
import { minIsrOf } from "../health.js";
import type { PartitionFacts } from "../probes/partition-facts.js";
import { type Invariant } from "./invariant.js";

/** Besides the time that a controller without room takes to step down. */
const SLACK_MS = 2_000;

interface Watch {
  /** Since when enough replicas could serve the partition, and nothing has changed. */
  readonly sinceMs: number;
  /** The first sign since then that it is not served. A broker learns of its disk only when it writes. */
  troubleMs: number | null;
  /** At the last scan, if the leader had more. */
  waitedAt: number | null;
}

/** Signs are refused records, and a high watermark that stands while the leader has more. */
export const servedElsewhere: Invariant = {
  name: "served-elsewhere",
  source: "KIP-112; KIP-858",
  says: "A replica on a full or failed disk does not keep its partition from taking records, if `min.insync.replicas` others have room and all committed records.",
  watch(run, { clients, room, metadata, logs }, violate) {
    if (!room.isActive) return;
    const setting = (name: string) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const boundMs = 2 * setting("controller.quorum.election.timeout.ms") + SLACK_MS;
    let watched = new Map<PartitionFacts, Watch>();
    const askedMs = new WeakMap<object, number>();

    const ableOf = (facts: PartitionFacts, { replicas }: PartitionImage) =>
      replicas.filter((id) => {
        const replica = logs.replicaOf(id, facts);
        if (replica === null || run.isDamaged(id) || room.at(id, replica.folder)?.hasRoom !== true) return false;
        return (facts.nonDurable ? replica.end : replica.durableEnd) >= facts.committedEnd;
      });
    const trouble = (facts: PartitionFacts, atMs: number, what: string) => {
      const watch = watched.get(facts);
      const state = metadata.image.topicById(facts.topicId)?.partition(facts.partition) ?? null;
      if (watch === undefined || state === null || atMs < watch.sinceMs) return;
      if (Math.max(room.steadySinceMs(), room.changedMs(state.replicas)) > watch.sinceMs) return;
      watch.troubleMs ??= atMs;
      if (atMs - watch.troubleMs > boundMs)
        violate(
          `${what}, ${Math.round(atMs - watch.troubleMs)} ms after the first such sign, but ${ableOf(facts, state).join(", ")} have room and all committed records; the leader is ${state.leader ?? "none"}, the ISR ${state.isr.join(", ")}`,
        );
    };
    clients.onProduce.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onRefused.on((refused) => {
      const { node, error, partition, call } = refused;
      const facts = logs.partitions.get(`${metadata.topic(refused)?.id ?? ""}/${partition}`);
      if (facts !== undefined && (error === "KAFKA_STORAGE_ERROR" || error === "NOT_ENOUGH_REPLICAS"))
        trouble(facts, askedMs.get(call) ?? 0, `node ${node} refuses records of ${facts.name} with ${error}`);
    });
    return {
      scan() {
        const { nowMs } = run.sim;
        const steadyMs = room.steadySinceMs();
        const before = watched;
        watched = new Map();
        if (steadyMs >= nowMs) return;
        for (const [state, topic] of partitionsOf(metadata.image)) {
          const facts = logs.partitions.get(`${state.topicId}/${state.index}`);
          if (facts === undefined || topic.startsWith("__") || state.adding.length + state.removing.length > 0)
            continue;
          if (ableOf(facts, state).length < minIsrOf(run.cluster, metadata.image, topic, state)) continue;
          const known = before.get(facts);
          const isSame = known !== undefined && known.sinceMs >= Math.max(steadyMs, room.changedMs(state.replicas));
          const watch = isSame ? known : { sinceMs: nowMs, troubleMs: null, waitedAt: null };
          watched.set(facts, watch);
          const end = state.leader === null ? Infinity : (logs.replicaOf(state.leader, facts)?.end ?? 0);
          if (watch.waitedAt === facts.committedEnd)
            trouble(facts, nowMs, `the high watermark of ${facts.name} stands at ${facts.committedEnd}`);
          watch.waitedAt = end > facts.committedEnd ? facts.committedEnd : null;
        }
      },
    };
  },
};
