/** The two ways in which an election after a crash can fail: it waits in vain, or its leader lacks records. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { NO_DISK_FAULTS } from "../../sim-host/disk-faults.js";
import { controllerAmong, partitionsOf } from "../find-active-controller.js";
import type { BatchFact, PartitionBatches } from "../probes/partition-batches.js";
import { lastPurged } from "./compaction.js";
import type { Invariant } from "./invariant.js";

/** The time for the reports, a change of the winner's log start offset, and a commit. */
const ELECTION_MS = 5_000;
const ELECTION_SYNCS = 10;
/** Additional time between heartbeats of a healthy broker. */
const BEAT_SLACK_MS = 1_000;

/**
 * The time limit restarts when a broker of the partition starts or is fenced, when the controller changes or commits
 * nothing, and while an unfenced broker of the partition misses heartbeats or has a faulty disk.
 */
export const leaderElected: Invariant = {
  name: "leader-elected",
  source: "KIP-966; Kontiki's elections after a crash",
  says: "A partition has a leader within 5 s if its running replicas suffice: an eligible one that has not crashed, all eligible ones, or two that confirm each other. A replica stays eligible until a working leader can commit without it.",
  watch(run, { metadata, controllers, eligible, uncommitted, diskSpace }, violate) {
    const { cluster, sim } = run;
    const settings = cluster.nodes[0]?.config.settings;
    const beatMaxMs = (settings?.number("broker.heartbeat.interval.ms") ?? 0) + BEAT_SLACK_MS;
    const confirmedMs = new Map<number, number>();
    controllers.onStands.on(({ to }) => void confirmedMs.set(to, sim.nowMs));
    const isUnfenced = (id: NodeId) => metadata.image.broker(id)?.fenced === false;
    const hasWorkingDisk = (id: number) => {
      const { machine, volumes } = cluster.node(id);
      return (
        JSON.stringify(machine.disk.faults) === JSON.stringify(NO_DISK_FAULTS) &&
        volumes.every((path) => !machine.disk.volume(path).stalled) &&
        diskSpace.of(id).every(({ mayReject }) => !mayReject)
      );
    };
    const isHealthy = (id: NodeId) =>
      cluster.node(id).isReady &&
      metadata.image.broker(id)?.stopping === false &&
      sim.nowMs - (confirmedMs.get(id) ?? -Infinity) <= beatMaxMs &&
      hasWorkingDisk(id);
    /** By partition, controller and broker epochs: since when the running replicas have sufficed. */
    let sinceMs = new Map<string, number>();
    let waitedAt: number | null = null;
    return {
      scan() {
        const before = sinceMs;
        sinceMs = new Map();
        const isStuck = uncommitted.waitsAt !== null && uncommitted.waitsAt === waitedAt;
        waitedAt = uncommitted.waitsAt;
        const leaderless = [...partitionsOf(metadata.image)].filter(([{ leader }]) => leader === null);
        const controller = leaderless.length === 0 || isStuck ? null : controllerAmong(cluster);
        if (controller === null) return;
        const syncMs = Math.max(...cluster.nodes.map(({ machine }) => machine.disk.syncDelayMs));
        for (const [p, topic] of leaderless) {
          const running = p.replicas.filter(isUnfenced);
          const reason = running.every(isHealthy) ? eligible.reasonToElect(p, isUnfenced) : null;
          if (reason === null) continue;
          const epochs = running.map((id) => metadata.image.broker(id)?.epoch);
          const key = [p.topicId, p.index, p.leaderEpoch, controller.id, ...epochs].join();
          sinceMs.set(key, before.get(key) ?? sim.nowMs);
          const waitedMs = Math.round(sim.nowMs - (before.get(key) ?? sim.nowMs));
          if (waitedMs > ELECTION_MS + ELECTION_SYNCS * syncMs)
            return violate(
              `${topic}-${p.index} has had no leader for ${waitedMs} ms, although ${reason}; the ISR is ${p.isr.join(", ") || "empty"}, the ELR ${p.elr.join(", ") || "empty"}`,
            );
        }
      },
    };
  },
};

/**
 * Unlike `noTruncationBelowHw`, this rule needs no knowledge of what any leader has committed, and also holds for a
 * node with an old copy of its disk. A truncation removes the end of a log, so it suffices to remember one batch.
 */
export const ownHighWatermarkKept: Invariant = {
  name: "own-high-watermark-kept",
  source: "KIP-101; KIP-966",
  says: "A replica, even one that returns from an outage, truncates below its own high watermark only to repair its own damage, to replace an old copy that has missed a tombstone or marker, or after an unclean election, an operator's decision or faults that destroyed every eligible copy.",
  watch(run, { brokers, logs, metadata }, violate) {
    /** By node and partition: the last batch that the replica had below its high watermark. */
    const marked = new Map<string, BatchFact>();
    const keyOf = (node: number, { key }: PartitionBatches) => `${node}/${key}`;
    brokers.onMark.on(({ node, replica, row }) => {
      // A restarted replica learns its high watermark only from its next leader.
      const last = row.role === "offline" ? null : replica.batchBefore(row.highWatermark);
      const known = marked.get(keyOf(node, replica.facts));
      if (last !== null && (known === undefined || last.last > known.last || !replica.holds(known)))
        marked.set(keyOf(node, replica.facts), last);
    });
    /** By partition: the last expired tombstone or marker that any replica has removed. */
    const purged = new Map<string, number>();
    logs.onCompacted.on(({ replica, old, fresh }) => {
      const { key } = replica.facts;
      purged.set(key, Math.max(purged.get(key) ?? -1, lastPurged(old, fresh)));
    });
    logs.onCut.on(({ replica, facts: gone }) => {
      const { node, facts } = replica;
      const last = marked.get(keyOf(node, facts));
      if (last === undefined || !gone.includes(last) || last.base < Math.max(facts.start, facts.tierEnd)) return;
      // `noTruncationBelowHw` bounds what recovery and repairs discard.
      if (run.cluster.node(node).current?.broker === null || metadata.image.topicById(facts.topicId) === null) return;
      if (replica.damage !== null || (run.isCorrupt(node) && run.hasOldCopy?.(node) !== true)) return;
      if (run.hasOldCopy?.(node) === true && last.last < (purged.get(facts.key) ?? -1)) return;
      const isLost = run.losses.get(facts.key)?.some(({ from, epoch }) => from <= last.last && last.epoch < epoch);
      if (isLost !== true)
        violate(`node ${node} truncates ${facts.name} to ${replica.end}, but its high watermark was ${last.last + 1}`);
    });
  },
};
