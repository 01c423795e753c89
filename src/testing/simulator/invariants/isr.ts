/** Invariants of the set of in-sync replicas. */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { minIsrOf } from "../cluster-health-checks.js";
import { explainsLack } from "../probes/damaged-replicas.js";
import { giveUpStepOf } from "../probes/given-up.js";
import type { LogReplica } from "../probes/replica-segments-probe.js";
import type { BrokerNumberName } from "../../../controller/metadata/broker-settings.js";
import type { Invariant } from "./invariant.js";

/** A joining replica must still have the broker epoch that the leader sent in its request. */
export const isrByCompareAndSet: Invariant = {
  name: "isr-by-compare-and-set",
  source: "KIP-497; KIP-841; KIP-903; KAFKA-7128",
  says: "The ISR expands only at the request of a leader that has the latest partition state. A joining replica is neither fenced nor shutting down, and has all committed records on disk.",
  watch(run, { metadata, controllers, logs, injected }, violate) {
    /** Registered incarnation → its process. */
    const processes = new Map<Uuid, object | null>();
    controllers.onRegister.on(({ from, ask }) => processes.set(ask.incarnation, run.cluster.node(from).current));
    metadata.onRow.on(({ topic, before, change, members, position, image }) => {
      const joined = change.isr.filter((id) => !before.isr.includes(id));
      if (joined.length === 0) return;
      const report = (text: string) => violate(`${topic}-${before.index} at ${position}: ${text}`);
      const leave = members.removing.length < before.removing.length; // the join completes a reassignment
      if (change.leader !== before.leader && !leave) {
        // The leader was elected from the ELR, or uncleanly: no other replica may join.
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
        const seen = asked.isr.find((member) => member.id === id)?.brokerEpoch;
        if (broker === null || broker.fenced || broker.stopping)
          report(
            `broker ${id} joins the ISR but is ${broker === null ? "not registered" : broker.fenced ? "fenced" : "stopping"}`,
          );
        else if (broker.epoch !== seen)
          report(`broker ${id} joins the ISR in epoch ${broker.epoch}; the leader saw epoch ${seen ?? "none"}`);
        // The broker's process has exited but is not fenced yet. The next process reports any losses when it registers.
        const process = broker === null ? undefined : processes.get(broker.incarnation);
        if (process !== undefined && process !== run.cluster.node(id).current) continue;
        const facts = logs.partition(before.topicId, topic, before.index);
        if (run.isCorrupt(id) || injected.hasLostCache(id, facts)) continue;
        const replica = logs.replicaOf(id, facts);
        const end = (facts.nonDurable ? replica?.end : replica?.durableEnd) ?? 0;
        const damage = replica?.damageAt(end) ?? logs.damaged.of(id, facts.topicId, facts.partition);
        if (end < facts.committedEnd && !explainsLack(damage, { base: end, last: facts.committedEnd - 1 }))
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

/** Tolerance for a leader's slow clock. */
const DRIFT = 1.06;
/** Additional time between heartbeats of a healthy broker. */
const BEAT_SLACK_MS = 1_000;

/** An ISR follower that has not reached `end`, which was the leader's log end offset at `sinceMs`. */
interface Behind {
  readonly end: number;
  readonly sinceMs: number;
}

/**
 * A lagging ISR member would make acks=all writes time out, so the leader has to request its removal. The time limit
 * restarts if the leader has a pending ISR change, has stale partition state, or cannot reach the controller. It
 * restarts for all partitions while the quorum commits nothing, because a leader limits its in-flight requests.
 */
export const laggardsLeave: Invariant = {
  name: "laggards-leave",
  source: "KIP-16",
  says: "A replica that lags for longer than `replica.lag.time.max.ms` is removed from the ISR.",
  watch(run, { brokers, controllers, logs, metadata, uncommitted, failedSyncs }, violate) {
    const setting = (name: BrokerNumberName) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const lagMaxMs = setting("replica.lag.time.max.ms") * DRIFT;
    const beatMaxMs = setting("broker.heartbeat.interval.ms") + BEAT_SLACK_MS;
    /** Times of each broker's last two heartbeats while it was registered with a controller. */
    const beats = new Map<number, { readonly before: number; readonly last: number }>();
    controllers.onHeartbeat.on(({ from }) => {
      if (!controllers.registering.has(from))
        beats.set(from, { before: beats.get(from)?.last ?? -Infinity, last: run.sim.nowMs });
    });
    let behind = new Map<string, Behind>();
    /** The committed metadata position at the last scan if there were uncommitted entries, or else null. */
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
              if (id === node.id || run.isCorrupt(id) || failedSyncs.mayLack(id)) continue;
              // The follower may have left the ISR and rejoined since the last scan.
              const key = `${led.facts.topicId}/${partition}/${partitionEpoch}/${id}`;
              const follower = logs.replicaOf(id, led.facts);
              const end = follower?.durableEnd ?? 0;
              const damage = follower?.damageAt(end) ?? logs.damaged.of(id, led.facts.topicId, partition);
              if (explainsLack(damage, { base: end, last: led.end })) continue;
              const known = behind.get(key);
              const lag = known === undefined || end >= known.end ? { end: led.end, sinceMs: nowMs } : known;
              now.set(key, lag);
              // Two heartbeats after the lag limit prove that the leader was running and connected to the controller.
              if (beat.before > lag.sinceMs + lagMaxMs)
                return violate(
                  `node ${id} is still in the ISR of ${led.name} with a durable log up to ${end}; leader ${node.id} had ${lag.end} already ${Math.round(nowMs - lag.sinceMs)} ms ago`,
                );
            }
          }
        }
        behind = now;
      },
    };
  },
};

/**
 * A replica leaves the ISR and the ELR if it reports a new disk or a loss that an injected fault explains, with the
 * registration that reveals an old copy, or when the operator gives up its lost disk. A broker that shut down before it
 * learned of its registration cannot be distinguished from an old copy, and Kafka does not trust its logs either.
 */
export const minIsr: Invariant = {
  name: "min-isr",
  source: "KIP-966",
  says: "While the ISR is smaller than `min.insync.replicas`, replicas that leave it remain eligible to lead, and the high watermark does not advance.",
  watch(run, { metadata, controllers, brokers, injected }, violate) {
    metadata.onRow.on((row) => {
      const { topic, before, change, members, position, image } = row;
      if (change.unclean && run.uncleanlyLed.has(`${topic}-${before.index}`)) return;
      const had = [...before.isr, ...before.elr];
      const has = [...change.isr, ...change.elr];
      const required = Math.min(minIsrOf(run.cluster, image, topic, members), had.length);
      if (has.length >= required) return;
      const hasReported = (id: NodeId) =>
        controllers.renewed.has(id) ||
        controllers.hasLost(id, before) ||
        (run.hasOldCopy?.(id) === true && controllers.isRegisteringOlderCopy(image.broker(id)));
      const isExcused = (id: NodeId) =>
        (hasReported(id) && injected.explainsLoss(id, topic, before)) ||
        (controllers.hasMissedRegistration(image.broker(id)) && controllers.isRegisteringOlderCopy(image.broker(id))) ||
        (run.isCorrupt(id) && giveUpStepOf(run, row) === "assignment");
      if (!had.every((id) => has.includes(id) || isExcused(id)))
        violate(
          `${topic}-${before.index} at ${position}: ISR and ELR go from ${had.join(", ")} to ${has.join(", ") || "none"}, at least ${required} are required`,
        );
    });
    brokers.onMark.on(({ node, row, before, image }) => {
      if (
        row.role !== "leader" ||
        before?.role !== "leader" ||
        before.epoch !== row.epoch ||
        row.highWatermark <= before.highWatermark
      )
        return;
      // Broker state is sampled only after responses, so the ISR may have been large enough between the two samples.
      if (before.partitionEpoch !== row.partitionEpoch) return;
      const partition = image.topic(row.topic)?.partition(row.partition) ?? null;
      const required = partition === null ? 1 : minIsrOf(run.cluster, image, row.topic, partition);
      if (row.isr.length < required)
        violate(
          `node ${node} advances the high watermark of ${row.topic}-${row.partition} from ${before.highWatermark} to ${row.highWatermark} with ISR ${row.isr.join(", ")}, at least ${required} are required`,
        );
    });
  },
};
