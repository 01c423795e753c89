/** Where partitions are and how far they reach; for a few of them also their disks, transactions and events. */
import { describeLogDirs } from "../../client/admin/log-dirs.js";
import type { ClusterDisks } from "../cluster/disk-usage.js";
import { groupBy } from "../../platform/base/group-by.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "../../protocol/wire/messages/75-describe-topic-partitions.js";
import type { EventFilter, EventsView } from "../../platform/base/events.js";
import { addressText } from "../../platform/world/address.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { describeEvents } from "../../client/admin/brokers.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { damagedReplicas, diskStatuses, replicaKey, replicaTroubles } from "../cluster/disk-status.js";
import { describeSettings, TOPIC } from "../cluster/settings.js";
import { missingTexts } from "../events/event-text.js";
import { gather } from "../../client/cluster/gather.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { BrokerFacts, ClusterFacts, PartitionFacts } from "./facts.js";
import { holdingTransactions } from "./gather-transactions.js";
import type { Survey } from "./survey.js";

const EARLIEST = -2;
export const LATEST = -1;

/** `rights`: what this user may do with its topic. */
export type Located = PartitionFacts & { readonly rights: number; readonly isInternal: boolean };

/** Those of the metadata that are wanted, with their offsets. */
export async function locate(
  survey: Survey,
  { topics }: MetadataResponse,
  isWanted: (place: TopicPartition) => boolean,
): Promise<readonly Located[]> {
  const placed = topics.flatMap(({ name, isInternal, topicAuthorizedOperations: rights, partitions }) =>
    partitions
      .map(({ partitionIndex: partition, leaderId: leader, isrNodes: isr, replicaNodes: replicas }) => {
        return { topic: name ?? "", partition, leader, isr, replicas, rights, isInternal };
      })
      .filter(isWanted),
  );
  const details = { elr: [], adding: [], minIsr: null, damagedFrom: null, diskTroubles: new Map(), transaction: null };
  return gather(
    groupBy(placed, (one) => one.leader),
    async ([leader, led]) => {
      const found = await survey.at(leader, (client) =>
        Promise.all([
          offsetsAt(client, led, EARLIEST),
          offsetsAt(client, led, LATEST), // before the stable offset, so that a gap between them is a transaction's
          offsetsAt(client, led, LATEST, "read_committed"),
        ]),
      );
      return led.map((one): Located => {
        const [start, end, stable] = found?.map((offsets) => offsets.get(partitionKey(one))) ?? [];
        if (start === undefined || end === undefined) return { ...one, ...details, offsets: null };
        return { ...one, ...details, offsets: { start, end, stable: Math.min(stable ?? end, end) } };
      });
    },
  );
}

/** Of many topics at once, by partition. Those with an error are left out. */
export async function offsetsAt(
  leader: KafkaClient,
  places: readonly TopicPartition[],
  timeMs: number,
  isolation?: "read_committed",
): Promise<ReadonlyMap<string, number>> {
  const timestamp = BigInt(Math.floor(timeMs));
  const { topics } = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
    replicaId: -1,
    isolationLevel: isolation === undefined ? 0 : 1,
    topics: [...groupBy(places, (one) => one.topic)].map(([name, some]) => ({
      name,
      partitions: some.map(({ partition }) => ({ partitionIndex: partition, timestamp })),
    })),
    timeoutMs: leader.timeoutMs,
  });
  return new Map(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ errorCode }) => errorCode === 0)
        .map((one) => [partitionKey({ topic, partition: one.partitionIndex }), Number(one.offset)] as const),
    ),
  );
}

export interface Inspection {
  readonly metadata: MetadataResponse;
  readonly partitions: readonly Located[];
  /** One request for each. */
  readonly events: readonly EventFilter[];
  readonly revive: string | null;
}

/** @returns the partitions with all their facts */
export async function inspect(
  survey: Survey,
  { metadata, partitions, revive, events: filters }: Inspection,
): Promise<{ readonly cluster: ClusterFacts; readonly partitions: readonly Located[] }> {
  const [noQuorum, views, directories, settings, adding, elr, transactions] = await Promise.all([
    survey.noQuorum(),
    eventsOf(survey, filters),
    directoriesOf(survey, partitions),
    minIsrOf(survey, partitions),
    addedReplicas(survey, partitions),
    eligibleReplicas(survey, partitions),
    holdingTransactions(survey, partitions),
  ]);
  const [damaged, troubleOf, disks] = [
    damagedReplicas(directories),
    replicaTroubles(directories),
    diskStatuses(directories),
  ];
  const alive = new Set(metadata.brokers.map((one) => one.nodeId));
  const brokers = [...survey.probes.values()].map((one): BrokerFacts => ({
    ...one,
    address: addressText(one.address),
    isFenced: !alive.has(one.id),
    byPeer: views[0]?.sources.find(({ node, role }) => node === one.id && role === "broker") ?? null,
    disks: disks.filter(({ broker }) => broker === one.id),
  }));
  const events = views.flatMap((view, i) => view.events.filter((one) => i === 0 || "topics" in one));
  return {
    cluster: {
      nowMs: views[0]?.nowMs ?? survey.first.reach.clock.wallMs(),
      brokers: new Map(brokers.map((one) => [one.id, one])),
      noQuorum,
      isOnZooKeeper: survey.isOnZooKeeper,
      events: events.sort((a, b) => a.atMs - b.atMs),
      revive,
    },
    partitions: partitions.map((one) => ({
      ...one,
      elr: elr.get(partitionKey(one)) ?? [],
      adding: adding.get(partitionKey(one)) ?? [],
      minIsr: Number(settings?.get(one.topic)?.get(MIN_ISR)) || null,
      damagedFrom: damaged.get(replicaKey(one.leader, one.topic, one.partition)) ?? null,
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

async function eventsOf(survey: Survey, filters: readonly EventFilter[]): Promise<readonly EventsView[]> {
  const { unknown, guide } = survey;
  if (guide.state === null) {
    unknown.add("this is what clients can see: only Kontiki's brokers keep events, and the causes of rebalances");
    return [];
  }
  const views = await gather(filters, async (filter) => {
    const view = await survey.at("guide", (client) => describeEvents(client, filter));
    if (view === null) unknown.add(`broker ${guide.id} tells no events: it may run an older build`);
    return view === null ? [] : [view];
  });
  for (const text of missingTexts(views[0]?.sources ?? [])) unknown.add(`events may be missing, since ${text}`);
  return views;
}

async function directoriesOf(survey: Survey, partitions: readonly Located[]): Promise<ClusterDisks> {
  if (partitions.length === 0) return new Map();
  if (!survey.maySeeCluster) {
    survey.unknown.add("disks, damaged records and the events of nodes are not shown without DESCRIBE on the cluster");
    return new Map();
  }
  const found = await gather(new Set(partitions.flatMap((one) => one.replicas)), async (id) => {
    const answer = await survey.at(id, async (broker) => {
      const some = (await describeLogDirs(broker, partitions)).dirs;
      const isFull = diskStatuses(new Map([[id, some]])).some(({ state }) => state === "reserve" || state === "none");
      return isFull ? (await describeLogDirs(broker)).dirs : some; // what takes the room
    });
    if (answer === null && survey.probes.get(id)?.reach === "answered")
      survey.unknown.add(`broker ${id} did not describe its disks`);
    return answer === null ? [] : [[id, answer] as const];
  });
  return new Map(found);
}

const MIN_ISR = "min.insync.replicas";
const lacksReplicas = ({ isr, replicas }: Located): boolean => isr.length < replicas.length;

async function minIsrOf(survey: Survey, partitions: readonly Located[]) {
  const lacking = partitions.filter(lacksReplicas);
  const allowed = lacking.filter(({ rights }) => isAuthorized(rights, "describe-configs"));
  if (allowed.length < lacking.length)
    survey.unknown.add(`whether enough replicas are in sync is unknown without DESCRIBE_CONFIGS on the topic`);
  const names = [...new Set(allowed.map((one) => one.topic))];
  return names.length === 0 ? null : survey.at("guide", (guide) => describeSettings(guide, TOPIC, names, [MIN_ISR]));
}

async function eligibleReplicas(
  survey: Survey,
  partitions: readonly Located[],
): Promise<ReadonlyMap<string, readonly number[]>> {
  const leaderless = partitions.filter((one) => one.leader < 0 && lacksReplicas(one));
  if (leaderless.length === 0 || !survey.first.speaks(DescribeTopicPartitionsRequest)) return new Map();
  const found = await survey.at("guide", (guide) =>
    gather(leaderless, async (one) => {
      const { topics } = await guide.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, {
        topics: [{ name: one.topic }],
        responsePartitionLimit: 1,
        cursor: { topicName: one.topic, partitionIndex: one.partition },
      });
      return [[partitionKey(one), topics[0]?.partitions[0]?.eligibleLeaderReplicas ?? []] as const];
    }),
  );
  return new Map(found);
}

async function addedReplicas(
  survey: Survey,
  partitions: readonly Located[],
): Promise<ReadonlyMap<string, readonly number[]>> {
  const topics = partitions
    .filter(lacksReplicas)
    .map((one) => ({ name: one.topic, partitionIndexes: [one.partition] }));
  if (topics.length === 0 || !survey.maySeeCluster) return new Map();
  const answer = await survey.at("guide", (guide) =>
    guide.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, { topics }),
  );
  return new Map(
    answer?.topics.flatMap(({ name: topic, partitions: moving }) =>
      moving.map((one) => [partitionKey({ topic, partition: one.partitionIndex }), one.addingReplicas] as const),
    ),
  );
}
