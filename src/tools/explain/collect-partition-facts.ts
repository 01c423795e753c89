/**
 * Collects the leaders, replicas and offsets of partitions, and for a selected few also disks, transactions and events.
 */
import type { EventFilter, EventsView } from "../../platform/base/cluster-event-types.js";
import { groupBy } from "../../platform/base/group-by.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { describeEvents } from "../../client/admin/broker-diagnostics-and-unregister.js";
import { configValues } from "../../client/admin/configs.js";
import { describeLogDirs } from "../../client/admin/log-dirs.js";
import { listKnownOffsets } from "../../client/admin/list-offsets.js";
import { listPartitionReassignments } from "../../client/admin/reassignments.js";
import { describeReplication } from "../../client/admin/describe-replication-progress.js";
import { describeTier } from "../../client/admin/describe-tier.js";
import { describeElections } from "../../client/admin/elections.js";
import type { Metadata } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { corruptReplicas, diskStatuses, replicaKey, replicaTroubles } from "../cluster/disk-status.js";
import type { ClusterDisks } from "../cluster/disk-usage.js";
import { readReplication } from "../cluster/replication-status.js";
import { readTiers, unansweredLines } from "../cluster/tier-status.js";
import { missingTexts } from "../events/event-text.js";
import type { BrokerFacts, ClusterFacts, LocatedPartition } from "./diagnosis-input-types.js";
import { holdingTransactions } from "./collect-transaction-facts.js";
import type { ClusterProbe } from "./cluster-probe.js";

/** Returns the partitions that match `isWanted`, with their offsets. */
export async function locate(
  probe: ClusterProbe,
  { topics }: Metadata,
  isWanted: (partition: TopicPartition) => boolean,
): Promise<readonly LocatedPartition[]> {
  const located = topics.flatMap(({ isInternal, rights, partitions }) =>
    partitions.filter(isWanted).map(({ topic, partition, leader, isr, replicas, offline }) => ({
      topic,
      partition,
      leader,
      isr,
      replicas,
      offline,
      rights,
      isInternal,
    })),
  );
  const details = { adding: [], minIsr: null, damagedFrom: null, diskTroubles: new Map(), transaction: null };
  return concurrentFlatMap(
    groupBy(located, (one) => one.leader),
    async ([leader, led]) => {
      const found = await probe.at(leader, (client) =>
        Promise.all([
          listKnownOffsets(client, led, "earliest"),
          // Request the end before the last stable offset, so that a gap between them can only be an open transaction.
          listKnownOffsets(client, led, "latest"),
          listKnownOffsets(client, led, "latest", { committed: true }),
        ]),
      );
      return led.map((one): LocatedPartition => {
        const [start, end, stable] = found?.map((offsets) => offsets.get(partitionKey(one))) ?? [];
        if (start === undefined || end === undefined) return { ...one, ...details, offsets: null };
        return { ...one, ...details, offsets: { start, end, stable: Math.min(stable ?? end, end) } };
      });
    },
  );
}

export interface Inspection {
  readonly metadata: Metadata;
  readonly partitions: readonly LocatedPartition[];
  /** Each filter is sent as a separate events request. */
  readonly events: readonly EventFilter[];
}

/** @returns the partitions with all their facts */
export async function inspect(
  probe: ClusterProbe,
  { metadata, partitions, events: filters }: Inspection,
): Promise<{ readonly cluster: ClusterFacts; readonly partitions: readonly LocatedPartition[] }> {
  const states = Array.from(probe.probes, ([id, { state }]) => [id, state] as const);
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const leaderless = partitions.filter(({ leader }) => leader < 0);
  const [noQuorum, views, directories, settings, adding, waits, transactions, replication, tiers] = await Promise.all([
    probe.noQuorum(),
    eventsOf(probe, filters),
    directoriesOf(probe, partitions),
    minIsrOf(probe, partitions),
    addedReplicas(probe, partitions),
    leaderless.length === 0 ? null : probe.at("metadata", (broker) => describeElections(broker, leaderless)),
    holdingTransactions(probe, partitions),
    readReplication(states, (id) => probe.at(id, describeReplication)),
    readTiers(states, (id) => probe.at(id, (broker) => describeTier(broker, topics))),
  ]);
  for (const line of unansweredLines(tiers)) probe.unknown.add(line);
  for (const id of replication.unanswered)
    probe.unknown.add(`broker ${id} did not report whether its partitions are stalled`);
  const [corrupt, troubleOf, disks] = [
    corruptReplicas(directories),
    replicaTroubles(directories),
    diskStatuses(directories),
  ];
  const alive = new Set(metadata.brokers);
  const brokers = [...probe.probes.values()].map((one): BrokerFacts => ({
    ...one,
    address: addressText(one.address),
    isFenced: !alive.has(one.id),
    byPeer: views[0]?.sources.find(({ node, role }) => node === one.id && role === "broker") ?? null,
    disks: disks.filter(({ broker }) => broker === one.id),
  }));
  const events = views.flatMap((view, i) => view.events.filter((one) => i === 0 || "topics" in one));
  return {
    cluster: {
      nowMs: views[0]?.nowMs ?? probe.first.connectOptions.clock.wallMs(),
      brokers: new Map(brokers.map((one) => [one.id, one])),
      noQuorum,
      replication,
      tiers,
      isOnZooKeeper: probe.isOnZooKeeper,
      events: events.sort((a, b) => a.atMs - b.atMs),
      ...probe.options,
    },
    partitions: partitions.map((one) => ({
      ...one,
      election: waits?.get(partitionKey(one)),
      adding: adding.get(partitionKey(one)) ?? [],
      minIsr: Number(settings?.get(one.topic)?.get(MIN_ISR)) || null,
      damagedFrom: corrupt.get(replicaKey(one.leader, one.topic, one.partition)) ?? null,
      diskTroubles: new Map(
        one.replicas.flatMap((id) => {
          const trouble = troubleOf(id, { name: one.topic, isInternal: one.isInternal }, one.partition);
          return trouble === null ? [] : [[id, trouble] as const];
        }),
      ),
      transaction: transactions.get(partitionKey(one)) ?? null,
    })),
  };
}

async function eventsOf(probe: ClusterProbe, filters: readonly EventFilter[]): Promise<readonly EventsView[]> {
  const { unknown, metadataBroker } = probe;
  if (metadataBroker.state === null) {
    unknown.add("only client-visible state is shown: events and rebalance causes are recorded only by Kontiki brokers");
    return [];
  }
  const views = await concurrentFlatMap(filters, async (filter) => {
    const view = await probe.at("metadata", (client) => describeEvents(client, filter));
    if (view === null) unknown.add(`broker ${metadataBroker.id} does not report events: it may run an older build`);
    return view === null ? [] : [view];
  });
  for (const text of missingTexts(views[0]?.sources ?? [])) unknown.add(`events may be missing, because ${text}`);
  return views;
}

async function directoriesOf(probe: ClusterProbe, partitions: readonly LocatedPartition[]): Promise<ClusterDisks> {
  if (partitions.length === 0) return new Map();
  if (!probe.maySeeCluster) {
    probe.unknown.add("disks, corrupt records and node events are not shown without DESCRIBE on the cluster");
    return new Map();
  }
  const found = await concurrentFlatMap(new Set(partitions.flatMap((one) => one.replicas)), async (id) => {
    const response = await probe.at(id, async (broker) => {
      const some = (await describeLogDirs(broker, partitions)).dirs;
      const isFull = diskStatuses(new Map([[id, some]])).some(({ state }) => state === "reserve" || state === "none");
      // If a disk is full, list all replicas to show what is using the space.
      return isFull ? (await describeLogDirs(broker)).dirs : some;
    });
    if (response === null && probe.probes.get(id)?.reach === "answered")
      probe.unknown.add(`broker ${id} did not describe its disks`);
    return response === null ? [] : [[id, response] as const];
  });
  return new Map(found);
}

const MIN_ISR = "min.insync.replicas";
const lacksReplicas = ({ isr, replicas }: LocatedPartition): boolean => isr.length < replicas.length;

async function minIsrOf(probe: ClusterProbe, partitions: readonly LocatedPartition[]) {
  const lacking = partitions.filter(lacksReplicas);
  const allowed = lacking.filter(({ rights }) => isAuthorized(rights, "describe-configs"));
  if (allowed.length < lacking.length)
    probe.unknown.add("min.insync.replicas cannot be checked without DESCRIBE_CONFIGS on the topic");
  const names = [...new Set(allowed.map((one) => one.topic))];
  return names.length === 0 ? null : probe.at("metadata", (broker) => configValues(broker, "topic", names, [MIN_ISR]));
}

async function addedReplicas(
  probe: ClusterProbe,
  partitions: readonly LocatedPartition[],
): Promise<ReadonlyMap<string, readonly number[]>> {
  const lacking = partitions.filter(lacksReplicas);
  if (lacking.length === 0 || !probe.maySeeCluster) return new Map();
  const listed = await probe.at("metadata", (broker) => listPartitionReassignments(broker, lacking));
  return new Map(listed?.reassignments.map((move) => [partitionKey(move), move.adding]));
}
