/** Invariants of disks that fill up, fail or are replaced. */
import { TRANSACTIONS_TOPIC } from "../../../broker/transactions/transactions-topic.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import { partitionsOf } from "../find-active-controller.js";
import { minIsrOf } from "../cluster-health-checks.js";
import { getOrInsert } from "../map-helpers.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { TopicPlan } from "../plan/plan-schema.js";
import type { FailedSync } from "../probes/failed-syncs.js";
import type { LogReplica } from "../probes/replica-segments-probe.js";
import type { PartitionBatches } from "../probes/partition-batches.js";
import type { BrokerNumberName } from "../../../controller/metadata/broker-settings.js";
import type { Invariant } from "./invariant.js";

export const fsyncFailureIsFinal: Invariant = {
  name: "fsync-failure-is-final",
  source: "Rebello et al., Can Applications Recover from fsync Failures?, USENIX ATC 2020",
  says: "After a failed fsync, a process sends no further messages and exits. A broker with several log directories may continue to run, but must not append to the failed directory.",
  watch(run, probes, violate) {
    const failed: (FailedSync & { readonly atCount: number })[] = [];
    const processOf = (name: string) => name.slice(0, name.lastIndexOf("/"));
    /** The failed log directories of brokers that may keep running because they have several directories. */
    const offline: (FailedSync & {
      readonly atCount: number;
      readonly directory: object | null;
      readonly root: string;
    })[] = [];
    probes.onSyncFailed.on((failure) => {
      const { logDirs, machine } = run.cluster.node(failure.node);
      const isOfLogs = logDirs.length > 1 && failure.life.thread.name.endsWith("/broker");
      const root = isOfLogs ? logDirs.find((path) => `${failure.path}/`.startsWith(`${path}/`)) : undefined;
      const atCount = run.sim.scheduler.count;
      if (root === undefined) failed.push({ ...failure, atCount });
      else offline.push({ ...failure, atCount, root, directory: machine.disk.tree.find(root) });
    });
    probes.logs.onAdded.on(({ replica }) => {
      const failure = offline.find(
        ({ node, life, root, directory, atCount }) =>
          node === replica.node &&
          !life.halted &&
          run.sim.scheduler.count > atCount &&
          replica.directory.startsWith(`${root}/`) &&
          run.cluster.node(node).machine.disk.tree.find(root) === directory, // otherwise the volume has been replaced
      );
      if (failure !== undefined)
        violate(`node ${failure.node} appends to ${replica.directory} after a failed sync of ${failure.path}`);
    });
    probes.onSent.on(({ node, life }) => {
      if (failed.length === 0) return;
      const failure = failed.find(
        (other) =>
          processOf(other.life.thread.name) === processOf(life.thread.name) && run.sim.scheduler.count > other.atCount,
      );
      if (failure !== undefined) violate(`node ${node} sends messages after a failed sync of ${failure.path}`);
    });
    return {
      onEvent() {
        if (failed.length === 0) return;
        for (let i = failed.length - 1; i >= 0; i--) {
          const failure = failed[i];
          if (failure === undefined) continue;
          if (failure.life.halted) failed.splice(i, 1);
          else if (run.sim.scheduler.count > failure.atCount) {
            failed.splice(i, 1);
            violate(`node ${failure.node} continues after a failed sync of ${failure.path}`);
          }
        }
      },
    };
  },
};

const RETURN_MS = 1_000;

/** Time is counted from the arrival of the request: its response may have waited behind another one. */
export const writesReturn: Invariant = {
  name: "writes-return",
  source: "the reserve of a disk, `kontiki.disk.reserve.percent`",
  says: "If a controller is active, writes are no longer rejected for lack of disk space once the partition's replicas have had enough free space for one second.",
  watch(run, { clients, diskSpace, metadata }, violate) {
    if (!diskSpace.isActive) return;
    const askedMs = new WeakMap<object, number>();
    clients.onProduce.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onRejected.on((rejected) => {
      const { node, error, call, partition } = rejected;
      if (error !== "KAFKA_STORAGE_ERROR") return;
      const nodes = [node, ...(metadata.topic(rejected)?.partition(partition)?.replicas ?? [])];
      if (nodes.some((id) => run.isCorrupt(id) || diskSpace.of(id).some(({ hasSpace }) => !hasSpace))) return;
      const afterMs = (askedMs.get(call) ?? 0) - Math.max(diskSpace.changedMs(nodes), diskSpace.steadySinceMs());
      if (afterMs > RETURN_MS)
        violate(
          `node ${node} refuses records of ${metadata.topic(rejected)?.name ?? rejected.topic}-${partition} with ${error}, but the disks of all replicas have had room for ${Math.round(afterMs)} ms`,
        );
    });
  },
};

/** Extra time in addition to the time that a controller with a full disk needs to step down. */
const SLACK_MS = 2_000;

interface Watch {
  /** Since when enough replicas have been able to serve the partition, with no other changes. */
  readonly sinceMs: number;
  /** When writes were first rejected or stalled after `sinceMs`. A broker detects disk problems only when it writes. */
  troubleMs: number | null;
  /** The high watermark at the last scan if the leader had uncommitted records, or else null. */
  waitedAt: number | null;
}

/** A partition counts as blocked if it rejects writes, or if its high watermark stalls below the leader's log end. */
export const servedElsewhere: Invariant = {
  name: "served-elsewhere",
  source: "KIP-112; KIP-858",
  says: "A replica on a full or failed disk does not block writes to its partition if `min.insync.replicas` other replicas have free disk space and all committed records.",
  watch(run, { clients, diskSpace, metadata, logs }, violate) {
    if (!diskSpace.isActive) return;
    const setting = (name: BrokerNumberName) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const boundMs = 2 * setting("controller.quorum.election.timeout.ms") + SLACK_MS;
    let watched = new Map<PartitionBatches, Watch>();
    const askedMs = new WeakMap<object, number>();

    const ableOf = (facts: PartitionBatches, { replicas }: PartitionImage) =>
      replicas.filter((id) => {
        const replica = logs.replicaOf(id, facts);
        if (replica === null || run.isCorrupt(id) || diskSpace.at(id, replica.directory)?.hasSpace !== true)
          return false;
        return (facts.nonDurable ? replica.end : replica.durableEnd) >= facts.committedEnd;
      });
    const isCoordinatorLimited = () =>
      run.cluster.nodes.some(({ current }) => {
        const share = current?.broker?.services.world.memoryBudget.shares.transactions;
        return share?.hasOverriddenLimit === true && share.rejections > 0;
      });
    /** As in Kafka, a transactional batch gets NOT_ENOUGH_REPLICAS while its coordinator cannot write. */
    const lacksOnlyCoordinator = ({ topicId, topic, partition }: PartitionBatches) => {
      const { image } = metadata;
      const own = image.topicById(topicId)?.partition(partition) ?? null;
      if (own === null || own.isr.length < minIsrOf(run.cluster, image, topic, own)) return false;
      if (isCoordinatorLimited()) return true;
      return [...partitionsOf(image)].some(([state, name]) => {
        const log = name === TRANSACTIONS_TOPIC ? logs.partitions.get(`${state.topicId}/${state.index}`) : undefined;
        return log !== undefined && ableOf(log, state).length < minIsrOf(run.cluster, image, name, state);
      });
    };
    const trouble = (facts: PartitionBatches, atMs: number, what: string) => {
      const watch = watched.get(facts);
      const state = metadata.image.topicById(facts.topicId)?.partition(facts.partition) ?? null;
      if (watch === undefined || state === null || atMs < watch.sinceMs) return;
      if (Math.max(diskSpace.steadySinceMs(), diskSpace.changedMs(state.replicas)) > watch.sinceMs) return;
      watch.troubleMs ??= atMs;
      if (atMs - watch.troubleMs > boundMs)
        violate(
          `${what}, ${Math.round(atMs - watch.troubleMs)} ms after the first such sign, but ${ableOf(facts, state).join(", ")} have room and all committed records; the leader is ${state.leader ?? "none"}, the ISR ${state.isr.join(", ")}`,
        );
    };
    clients.onProduce.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onRejected.on((rejected) => {
      const { node, error, partition, call } = rejected;
      const facts = logs.partitions.get(`${metadata.topic(rejected)?.id ?? ""}/${partition}`);
      if (facts !== undefined && error === "NOT_ENOUGH_REPLICAS" && lacksOnlyCoordinator(facts))
        return run.excuse?.("transaction-log-down", facts.name);
      if (facts !== undefined && (error === "KAFKA_STORAGE_ERROR" || error === "NOT_ENOUGH_REPLICAS"))
        trouble(facts, askedMs.get(call) ?? 0, `node ${node} refuses records of ${facts.name} with ${error}`);
    });
    return {
      scan() {
        const { nowMs } = run.sim;
        const steadyMs = diskSpace.steadySinceMs();
        const before = watched;
        watched = new Map();
        if (steadyMs >= nowMs) return;
        for (const [state, topic] of partitionsOf(metadata.image)) {
          const facts = logs.partitions.get(`${state.topicId}/${state.index}`);
          if (facts === undefined || topic.startsWith("__") || state.adding.length + state.removing.length > 0)
            continue;
          if (ableOf(facts, state).length < minIsrOf(run.cluster, metadata.image, topic, state)) continue;
          const known = before.get(facts);
          const isSame =
            known !== undefined && known.sinceMs >= Math.max(steadyMs, diskSpace.changedMs(state.replicas));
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

/**
 * Each replica may discover that its disk is full only after it becomes leader, and the preferred replica may then lead
 * again. A reassignment resets the count.
 */
export const leadersSettle: Invariant = {
  name: "leaders-settle",
  source: "Kafka's preferred leaders, which are elected only when they can serve",
  says: "While free disk space is unchanged, a partition with N replicas changes its leader at most N + 1 times.",
  watch(run, { diskSpace, metadata }, violate) {
    if (!diskSpace.isActive) return;
    const changes = new Map<string, readonly { readonly atMs: number; readonly leader: number }[]>();
    metadata.onRow.on(({ topic, before, change, members }) => {
      const key = `${before.topicId}/${before.index}`;
      if (members.replicas.join() !== before.replicas.join()) return void changes.delete(key);
      if (change.leader === null || change.leader === before.leader) return;
      const sinceMs = Math.max(diskSpace.steadySinceMs(), diskSpace.changedMs(before.replicas));
      const since = [...(changes.get(key) ?? []), { atMs: run.sim.nowMs, leader: change.leader }].filter(
        ({ atMs }) => atMs > sinceMs,
      );
      changes.set(key, since);
      if (since.length > before.replicas.length + 1)
        violate(
          `${topic}-${before.index} is led by ${since.map(({ leader }) => leader).join(", then ")}, though nothing has changed for ${Math.round(run.sim.nowMs - sinceMs)} ms`,
        );
    });
  },
};

const RETENTION: readonly string[] = ["retention.ms", "retention.bytes"];
const BROKER_RETENTION = ["log.retention.ms", "log.retention.bytes", "log.retention.minutes"] as const;
/** The maximum time from the decision to delete segments until the deletion completes. */
const DECIDED_MS = 5_000;

/**
 * This is checked on every replica, including followers, whose deletions no client sees. It skips topics with retention
 * settings, and topics whose records are deleted by clients or share coordinators. It applies to every plan, because
 * other invariants accept the loss of records below a leader's log start offset.
 */
export const pressureSpares: Invariant = {
  name: "pressure-spares",
  source: "`kontiki.retention.under.pressure`",
  says: "Records are deleted before their retention expires only if they are committed and free disk space is near the reserve. Early deletion never applies to internal topics, compacted topics, or topics configured with `keep`.",
  watch(run, { diskSpace, brokers, clients, metadata, logs }, violate) {
    const { topics, settings } = run.plan;
    if (BROKER_RETENTION.some((name) => name in settings)) return;
    const planned = new Map(topics.map(({ name, configs }) => [name, configs]));
    const deletes = (configs: TopicPlan["configs"]) =>
      (configs[UNDER_PRESSURE] ?? settings[UNDER_PRESSURE]) === "delete";
    const wrong = ({ node, facts, directory }: LogReplica, start: number, isNew: boolean): string | null => {
      if (facts.topic === SHARE_STATE_TOPIC) return null;
      const configs = facts.topic.startsWith("__") ? {} : planned.get(facts.topic);
      if (configs === undefined || RETENTION.some((name) => name in configs) || run.isCorrupt(node)) return null;
      if (facts.compacted) return "it is compacted";
      if (!deletes(configs)) return "its topic says keep";
      if (start > facts.committedEnd && !facts.diverged.has(node))
        return `only offsets below ${facts.committedEnd} are committed`;
      const calmMs = Math.max(diskSpace.calmSinceMs(node), diskSpace.at(node, directory)?.nearMs ?? 0);
      return isNew && run.sim.nowMs - calmMs > DECIDED_MS ? "its disk has ample room" : null;
    };
    /**
     * Partition → the highest log start offset of any replica. Other replicas adopt it regardless of their free space.
     */
    const highest = new Map<object, number>();
    /** Partition → the highest offset of a DeleteRecords request, which covers no records that are written later. */
    const asked = new Map<PartitionBatches, number>();
    clients.onDeleteAsked.on(({ topic, partition, start }) => {
      const id = metadata.image.topic(topic)?.id;
      const facts = id === undefined ? null : logs.partition(id, topic, partition);
      if (facts !== null) asked.set(facts, Math.max(Math.min(start, facts.writtenEnd), asked.get(facts) ?? 0));
    });
    brokers.onMark.on(({ replica, row, before }) => {
      if (row.start <= Math.max(before?.start ?? 0, asked.get(replica.facts) ?? 0)) return;
      const known = highest.get(replica.facts) ?? 0;
      highest.set(replica.facts, Math.max(known, row.start));
      const why = wrong(replica, row.start, before !== null && row.start > known);
      if (why !== null) violate(`node ${replica.node} has deleted ${replica.name} up to ${row.start}, but ${why}`);
    });
  },
};

/** Other invariants exempt a node that has lost data until it is repaired. This invariant does not. */
export const emptyDiskFollows: Invariant = {
  name: "empty-disk-follows",
  source: "KIP-858; KIP-966",
  says: "After a disk is replaced with an empty disk, a replica on that disk cannot become leader until it has replicated all committed records.",
  watch(_, { logs, brokers }, violate) {
    /** Node → partition → the committed end offset when the node's replica was lost. */
    const lost = new Map<number, Map<PartitionBatches, number>>();
    logs.onLost.on(({ node, facts }) => getOrInsert(lost, node, () => new Map()).set(facts, facts.committedEnd));
    brokers.onMark.on(({ node, replica: { facts }, row }) => {
      const end = lost.get(node)?.get(facts);
      if (end === undefined) return;
      if (row.end >= Math.min(end, facts.committedEnd) || facts.diverged.has(node)) lost.get(node)?.delete(facts);
      else if (row.role === "leader")
        violate(
          `node ${node} leads ${facts.name} in epoch ${row.epoch} with a log up to ${row.end}, but records up to ${end} were committed when its disk was replaced`,
        );
    });
  },
};
