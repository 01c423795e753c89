/**
 * Computes the health of all partitions, or of one topic's, from the brokers' summaries. It uses the same rules as
 * `kontiki status`.
 */
import type { PartitionHealth } from "../../../protocol/reports/topic-view-types.js";
import type { LogDir } from "../../../client/admin/log-dirs.js";
import type { ActivityQuery, TopicSummary } from "../../../client/admin/describe-broker-activity.js";
import { describeReplication } from "../../../client/admin/describe-replication-progress.js";
import { describeElections, type Elections } from "../../../client/admin/elections.js";
import { Retriable } from "../../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../../client/cluster/concurrent-flat-map.js";
import { askQuorum, type QuorumStatus } from "../../voters/await-quorum-leader.js";
import { assess, type Assessment, type DiskFindings, diskFindings } from "../../cluster/diagnosis.js";
import { disksOf } from "../../cluster/disk-usage.js";
import { byReason, healthOf } from "../../cluster/unhealthy-partition-causes.js";
import { leaderlessIn, readLayout, type TopicLayout } from "../../cluster/partition-layout.js";
import { readReplication, type Replication } from "../../cluster/replication-status.js";
import type { Loaded } from "./cost-cache.js";
import type { Census, KnownLayout } from "./view-cache.js";
import { responseWithin, type BrokerActivities, COSTS, type ViewPoll } from "./view-poll.js";

/** Brokers respond to DescribeQuorum within 900 ms. */
const QUORUM_MS = 2_000;
/**
 * Estimated CPU time in ms. `summary`: per partition in a layout summary. `listed`: per partition in Metadata, or per
 * replica in DescribeLogDirs.
 */
const PARTITION_COSTS = { summary: 0.003, listed: 0.015 } as const;
const NAMED_PARTITIONS = 5;

/** Ordered from best to worst. */
export const HEALTHS: readonly PartitionHealth[] = ["healthy", "degraded", "impaired", "offline"];

export interface HealthScan extends Census {
  readonly quorum: QuorumStatus;
  readonly replication: Replication;
  /** The brokers' DescribeActivity responses, with disk states and any additionally requested data. */
  readonly answers: BrokerActivities;
}

/** @param topic null for all topics @param also additional data to request from each broker in the same request */
export async function scanHealth(visit: ViewPoll, topic: string | null, also: ActivityQuery = {}): Promise<HealthScan> {
  const { client, memory, cluster } = visit;
  visit.spend(2 * COSTS.request);
  const [told, responses] = await Promise.all([
    responseWithin(visit.clock, QUORUM_MS, askQuorum(client)),
    visit.ask({ ...also, wantsDisks: true, topics: topic === null ? null : [topic] }),
  ]);
  visit.spend(responses.costMs);
  if (told === null) visit.note("the metadata quorum does not respond");
  const quorum = told ?? { kind: "undescribed", why: "it does not respond" };
  const { topics: layout, leaderless } = await layoutOf(visit, topic);
  const elections = await electionsOf(visit, topic, leaderless, told !== null && told.kind !== "leaderless");
  const disks = await disksOfCluster(visit, responses);
  const connections = await visit.connections;
  const alive = cluster.brokers.filter(({ isFenced }) => !isFenced).map(({ brokerId }) => brokerId);
  const hasQuorum = quorum.kind !== "leaderless";
  const replication = await replicationOf(visit);
  const stalled = Array.from(replication.stalled, ([partition, one]) => [partition, one.leader, one.waitsFor]);
  const stuck = replication.catchUps.flatMap((one) => (one.state === "no-progress" ? [one.leader, one.follower] : []));
  const key = JSON.stringify([cluster.brokers, await visit.key(), hasQuorum, stalled, stuck, replication.slowDisks]);
  const known = memory.census?.key === key && memory.census.elections === elections ? memory.census.value : null;
  const isSame = known?.assessment.layout === layout && known.assessment.disks === disks;
  const conditions = { connections, alive, hasQuorum, disks, replication, elections };
  const census = isSame ? known : censusOf(assess(layout, conditions));
  if (topic === null) memory.census = { key, elections, value: census };
  return { ...census, quorum, answers: responses, replication };
}

async function replicationOf(visit: ViewPoll): Promise<Replication> {
  const { clients } = await visit.connections;
  const states = Array.from(clients, ([id, { broker }]) => [id, broker.greeting.state] as const);
  const replication = await readReplication(states, async (id) => {
    const client = clients.get(id);
    return client === undefined ? null : visit.at(id, describeReplication(client));
  });
  visit.spend(replication.stalled.size * PARTITION_COSTS.summary);
  return replication;
}

async function layoutOf(visit: ViewPoll, topic: string | null): Promise<KnownLayout> {
  if (topic === null) {
    const key = JSON.stringify(visit.cluster.brokers);
    const what = "the states of partitions are";
    return visit.cached(visit.memory.layout, what, key, (before) => loadLayout(visit, null, before));
  }
  const { value, costMs } = await loadLayout(visit, [topic], null);
  visit.spend(costMs);
  return value;
}

/** Has its own cache, because the controller's reason can change while the metadata does not. */
async function electionsOf(
  visit: ViewPoll,
  topic: string | null,
  leaderless: KnownLayout["leaderless"],
  hasController: boolean,
): Promise<Elections> {
  if (leaderless.length === 0) return new Map();
  const costMs = leaderless.length * PARTITION_COSTS.listed;
  if (topic !== null) {
    visit.spend(costMs);
    return describeElections(visit.client, leaderless, hasController);
  }
  const key = JSON.stringify([visit.cluster.brokers, leaderless.length, hasController]);
  return visit.cached(visit.memory.elections, "the reasons for offline partitions are", key, async () => {
    const value = await describeElections(visit.client, leaderless, hasController);
    // Reports arrive within milliseconds, so that wait must not be cached.
    return { value, costMs, isPartial: value.values().some(({ wait }) => wait?.why === "reports") };
  });
}

/** Loads the layout from the connected broker if possible, which also supplied the broker list. */
async function loadLayout(
  visit: ViewPoll,
  topics: readonly string[] | null,
  before: KnownLayout | null,
): Promise<Loaded<KnownLayout>> {
  const { clients } = await visit.connections;
  const own = visit.client.broker.greeting.state?.nodeId ?? -1;
  const to = clients.has(own) ? [own] : [...clients.keys()].slice(0, 1);
  const asked = await visit.ask({ wantsLayout: true, topics, knownPosition: before?.position ?? -1n }, to);
  if (asked.isPartial) throw new Retriable(`broker ${to.join()} does not respond`);
  const [response] = asked.answers.values();
  const sent = response?.layout ?? null;
  if (response !== undefined && sent === null && before !== null) return { value: before, costMs: 0 };
  const layout = sent === null ? (await readLayout(visit.client, topics)).layout : sent.topics.map(withMoves);
  const partitions = layout.reduce((sum, one) => sum + one.partitions.length, 0);
  return {
    value: { position: sent?.position ?? -1n, topics: layout, leaderless: leaderlessIn(layout) },
    costMs: layout.length * COSTS.row + partitions * PARTITION_COSTS[sent === null ? "listed" : "summary"],
  };
}

function withMoves(topic: TopicSummary): TopicLayout {
  return { ...topic, moving: topic.partitions.reduce((sum, { isMoving }) => sum + (isMoving ? 1 : 0), 0) };
}

const WELL = diskFindings(new Map());

/** Sends DescribeLogDirs only to brokers that report a disk problem or do not support DescribeActivity. */
async function disksOfCluster(
  visit: ViewPoll,
  { answers: responses, others }: BrokerActivities,
): Promise<DiskFindings> {
  const { memory } = visit;
  const shown = [...responses].filter(([, { disks }]) => disks.length > 0).map(([id]) => id);
  const noted = await visit.cached(memory.diskNotes, null, shown.join(), async () => {
    const checked = await visit.ask({ wantsDisks: true, checksDisks: true }, shown);
    const value = [...checked.answers].filter(([, one]) => one.hasDiskNotes).map(([id]) => id);
    return { value, costMs: checked.costMs * 2 }; // the broker also lists its log directories
  });
  const statesOf = (id: number) => responses.get(id)?.disks.map(({ state }) => state) ?? [];
  const ids = [
    ...shown.filter((id) => noted.includes(id) || statesOf(id).some((state) => state !== "ample")),
    ...others.keys(),
  ].sort((a, b) => a - b);
  if (ids.length === 0) return WELL;
  const { clients } = await visit.connections;
  return visit.cached(memory.disks, null, JSON.stringify(ids.map((id) => [id, statesOf(id)])), async () => {
    const asked = [...clients].filter(([id]) => ids.includes(id)).sort(([a], [b]) => a - b);
    const found = await concurrentFlatMap(asked, async (one) => [
      ...((await visit.at(one[0], disksOf(new Map([one])))) ?? []),
    ]);
    const replicas = found.reduce((sum, [, response]) => sum + replicasIn(response), 0);
    return { value: diskFindings(new Map(found)), costMs: replicas * PARTITION_COSTS.listed };
  });
}

const replicasIn = (dirs: readonly LogDir[]): number => dirs.reduce((sum, { replicas }) => sum + replicas.length, 0);

function censusOf(assessment: Assessment): Census {
  const { internal } = assessment;
  const rank = (health: PartitionHealth) => HEALTHS.indexOf(health);
  const reasons = byReason(assessment.unhealthy)
    .map(({ members, ...reason }) => ({ ...reason, health: healthOf(reason), ones: members }))
    .sort((a, b) => rank(b.health) - rank(a.health) || b.ones.length - a.ones.length);
  const topics = new Map<string, { health: PartitionHealth; unhealthy: number }>();
  for (const { health, ones } of reasons)
    for (const { topic } of ones) {
      const known = topics.get(topic);
      if (known === undefined) topics.set(topic, { health, unhealthy: 1 });
      else known.unhealthy++;
    }
  const leaders = new Map<number, number>();
  for (const { partitions } of assessment.layout)
    for (const { leaderId } of partitions) leaders.set(leaderId, (leaders.get(leaderId) ?? 0) + 1);
  const troubles = reasons.map(({ reason, codes, health, ones }) => {
    const first = (isInternal: boolean) =>
      ones.filter(({ topic }) => internal.includes(topic) === isInternal).slice(0, NAMED_PARTITIONS);
    const partitions = [...first(false), ...first(true)]
      .slice(0, NAMED_PARTITIONS)
      .map(({ topic, partition }) => ({ topic, partition }));
    return { reason, codes, health, count: ones.length, partitions };
  });
  return { assessment, troubles, topics, leaders };
}
