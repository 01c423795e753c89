import type { LogReplica } from "../probes/log-replica.js";
import { type Invariant } from "./invariant.js";

/** Tolerance for a leader's slow clock. */
const DRIFT = 1.06;
/** Additional time between heartbeats of a healthy broker. */
const BEAT_SLACK_MS = 1_000;

/** A follower in the ISR that has not reached `end`, where its leader's log ended at `sinceMs`. */
interface Behind {
  readonly end: number;
  readonly sinceMs: number;
}

/**
 * Otherwise acks=all would time out. The leader has to request it, unless it has already requested a change,
 * does not know the partition's newest state, or cannot reach the controller: then the time starts again. It does for
 * all partitions while the quorum commits nothing, since a leader with several unanswered calls sends no more.
 */
export const laggardsLeave: Invariant = {
  name: "laggards-leave",
  source: "KIP-16",
  says: "A replica that lags for longer than `replica.lag.time.max.ms` is removed from the ISR.",
  watch(run, { brokers, controllers, logs, metadata, uncommitted, failedSyncs }, violate) {
    const setting = (name: string) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const lagMaxMs = setting("replica.lag.time.max.ms") * DRIFT;
    const beatMaxMs = setting("broker.heartbeat.interval.ms") + BEAT_SLACK_MS;
    /** Times of each broker's last two heartbeats; the second one is only sent after a response to the first. */
    const beats = new Map<number, { readonly before: number; readonly last: number }>();
    controllers.onHeartbeat.on(
      ({ from }) => void beats.set(from, { before: beats.get(from)?.last ?? -Infinity, last: run.sim.nowMs }),
    );
    let behind = new Map<string, Behind>();
    /** Committed position at the last scan, if more was written but not committed. */
    let waitedAt: number | null = null;

    const canAsk = ({ node, facts }: LogReplica, epoch: number, partitionEpoch: number): boolean => {
      const state = metadata.image.topicById(facts.topicId)?.partition(facts.partition);
      if (
        facts.nonDurable ||
        state?.leader !== node ||
        state.leaderEpoch !== epoch ||
        state.partitionEpoch !== partitionEpoch
      )
        return false;
      const [newest] = controllers.isrRequestsFor(facts.topicId, facts.partition);
      return (
        newest === undefined ||
        newest.from !== node ||
        newest.leaderEpoch !== epoch ||
        newest.partitionEpoch !== partitionEpoch
      );
    };

    return {
      scan() {
        const { nowMs } = run.sim;
        const now = new Map<string, Behind>();
        const { waitsAt } = uncommitted;
        const stands = waitsAt !== null && waitedAt === waitsAt;
        waitedAt = waitsAt;
        if (stands) return void (behind = now);
        for (const node of run.cluster.nodes) {
          const beat = beats.get(node.id);
          if (beat === undefined || nowMs - beat.last > beatMaxMs) continue;
          for (const { topic, partition, role, epoch, partitionEpoch, isr } of brokers.rowsOf(node)) {
            const led = role === "leader" ? logs.replica(node.id, topic, partition) : null;
            if (led === null || !canAsk(led, epoch, partitionEpoch)) continue;
            for (const id of isr) {
              if (id === node.id || run.isDamaged(id) || failedSyncs.mayLack(id)) continue;
              const key = `${led.facts.topicId}/${partition}/${partitionEpoch}/${id}`; // it may have left the ISR and rejoined since the last scan
              const end = logs.replicaOf(id, led.facts)?.durableEnd ?? 0;
              const known = behind.get(key);
              const one = known === undefined || end >= known.end ? { end: led.end, sinceMs: nowMs } : known;
              now.set(key, one);
              // Two heartbeats since the limit: the leader was running and had a connection to the controller.
              if (beat.before > one.sinceMs + lagMaxMs)
                return violate(
                  `node ${id} is still in the ISR of ${led.name} with a durable log up to ${end}; leader ${node.id} had ${one.end} already ${Math.round(nowMs - one.sinceMs)} ms ago`,
                );
            }
          }
        }
        behind = now;
      },
    };
  },
};
