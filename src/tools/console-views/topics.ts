/** The console's topic list, and the detail view with partitions, traffic, settings and consumer groups. */
import { SPANS } from "../../platform/base/counter-history.js";
import { groupBy } from "../../platform/base/group-by.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { blocksRecords, type TierSizes, totalSizes } from "../../platform/base/tier-report.js";
import type {
  PartitionRow,
  PartitionSort,
  SettingRow,
  TopicQuery,
  TopicRow,
  TopicSort,
  TopicsQuery,
  TopicsView,
  TopicView,
} from "../../protocol/reports/topic-view-types.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeTopic } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { nullOnError, UnknownTopic } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { deletedEarlyNotesFor } from "../cluster/disk-pressure-deletions.js";
import { healthOf } from "../cluster/unhealthy-partition-causes.js";
import type { TopicLayout } from "../cluster/partition-layout.js";
import { loadLogs, logsIn, NO_TOTALS } from "./activity/topic-logs.js";
import type { Census, TopicTotals, ViewCache } from "./activity/view-cache.js";
import { HEALTHS, scanHealth } from "./activity/partition-health.js";
import { trafficOf } from "./activity/traffic.js";
import { COSTS, type ViewPoll, withViewPoll } from "./activity/view-poll.js";
import { groupLags } from "./group-lag.js";
import { largest, matcher, pageOf, ROW_COST_MS, type SortKey } from "./paging.js";
import { describeEvents } from "../../client/admin/broker-diagnostics-and-unregister.js";
import { eventText } from "../events/event-text.js";
import { codeOf, TIER_EFFECTS, tierNotes, type TierProblem } from "../cluster/tier-status.js";
import { adviserFor } from "../common/suggested-commands.js";
import { loadTiers } from "./activity/tiered-topics.js";

export const TOPIC_SORTS: { readonly [sort in TopicSort]: SortKey<TopicRow> } = {
  name: ({ name }) => name,
  health: ({ health }) => -HEALTHS.indexOf(health),
  partitions: ({ partitions }) => -partitions,
  records: ({ records }) => largest(records),
  bytes: ({ bytes }) => largest(bytes),
  bytesIn: ({ rates }) => largest(rates?.bytesIn),
  bytesOut: ({ rates }) => largest(rates?.bytesOut),
};

export function topicsView(client: KafkaClient, memory: ViewCache, query: TopicsQuery = {}): Promise<TopicsView> {
  return withViewPoll(client, memory, async (visit) => {
    const census = await scanHealth(visit, null);
    const totals = await visit.cached(memory.totals, "sizes and traffic are", await visit.key(), async () => {
      const logs = await loadLogs(visit, null);
      return { ...logs, value: new Map(Array.from(logs.value, ([name, one]) => [name, one.totals()])) };
    });
    const tiers = await loadTiers(visit, null);
    const tiered = new Map(tiers?.topics.map((one) => [one.name, one]));
    const problems = groupBy(tiers?.problems ?? [], ({ topic }) => topic);
    const matches = matcher(query);
    const isListed = ({ name, isInternal }: TopicLayout) =>
      query.unhealthy === true ? census.topics.has(name) || problems.has(name) : query.internal === true || !isInternal;
    const rows = census.assessment.layout
      .filter((topic) => isListed(topic) && matches(topic.name))
      .map((topic) => topicRow(topic, census, totals.get(topic.name)))
      .map((row) => withTier(row, tiered.get(row.name), problems.get(row.name)));
    visit.spend(rows.length * ROW_COST_MS);
    return { topics: pageOf(rows, TOPIC_SORTS[query.sort ?? "name"], query) };
  });
}

/** Adds the sizes of a tiered topic or partition, and its problems if they are graver than those of its replicas. */
function withTier<Row extends TopicRow | PartitionRow>(
  row: Row,
  sizes?: TierSizes,
  problems: readonly TierProblem[] = [],
): Row {
  if (sizes === undefined) return row;
  const sized = { ...row, tier: totalSizes([sizes]) };
  const lost = problems.find(({ code }) => blocksRecords(code));
  const [worst, health] = lost === undefined ? ([problems[0], "degraded"] as const) : ([lost, "impaired"] as const);
  if (worst === undefined || HEALTHS.indexOf(health) <= HEALTHS.indexOf(row.health)) return sized;
  if (!("unhealthy" in row)) return { ...sized, health, reason: TIER_EFFECTS[codeOf(worst)] };
  return { ...sized, health, unhealthy: Math.max(row.unhealthy, new Set(problems.map((one) => one.partition)).size) };
}

function topicRow(
  { name, isInternal, partitions }: TopicLayout,
  census: Census,
  { records, bytes, rates }: TopicTotals = NO_TOTALS,
): TopicRow {
  const [first] = partitions;
  const trouble = census.topics.get(name);
  return {
    name,
    isInternal,
    partitions: partitions.length,
    replicationFactor: first === undefined ? 0 : first.replicaNodes.length - first.adding.length,
    health: trouble?.health ?? "healthy",
    unhealthy: trouble?.unhealthy ?? 0,
    records,
    bytes,
    rates,
  };
}

export const PARTITION_SORTS: { readonly [sort in PartitionSort]: SortKey<PartitionRow> } = {
  health: ({ health }) => -HEALTHS.indexOf(health),
  partition: ({ partition }) => partition,
  leader: ({ leader }) => leader,
  records: ({ start, end }) => (start === null || end === null ? null : start - end),
  bytes: ({ bytes }) => largest(bytes),
};

/** @throws UnknownTopic; UserError if the user may not describe the topic */
export async function topicView(
  client: KafkaClient,
  memory: ViewCache,
  name: string,
  query: TopicQuery = {},
): Promise<TopicView> {
  const rights = await rightsOn(client, name);
  const { span = "1h" } = query;
  return withViewPoll(client, memory, async (visit) => {
    const settings = isAuthorized(rights, "describe-configs") ? await settingsOf(client, name) : null;
    const seen = await scanHealth(visit, name, { wantsLogs: true, wantsTraffic: true, span });
    const [layout] = seen.assessment.layout;
    if (layout === undefined) throw unknown(name);
    const logs = (await logsIn(visit, seen.answers, [name])).value.get(name);
    const tiers = await loadTiers(visit, [name]);
    const tiered = new Map(tiers?.topics[0]?.partitions.map((one) => [one.partition, one]));
    const problems = tiers?.problems.filter(({ topic }) => topic === name) ?? [];
    const byPartition = groupBy(problems, ({ partition }) => partition);
    const reasons = new Map(seen.assessment.unhealthy.map((one) => [one.partition, one]));
    const rows = layout.partitions.map(({ leaderId, replicaNodes, isrNodes }, partition): PartitionRow => {
      const reason = reasons.get(partition) ?? null;
      const row: PartitionRow = {
        partition,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes,
        isr: isrNodes,
        health: reason === null ? "healthy" : healthOf(reason),
        reason: reason?.reason ?? null,
        ...(logs?.bounds(partition) ?? { start: null, end: null }),
        bytes: logs?.bytes[partition] ?? null,
      };
      return withTier(row, tiered.get(partition), byPartition.get(partition));
    });
    visit.spend(3 * COSTS.request + rows.length * COSTS.row);
    const deletedEarly = seen.assessment.disks.deletedEarly.filter(({ topic }) => topic === name);
    const listed = query.unhealthy === true ? rows.filter(({ reason }) => reason !== null) : rows;
    return {
      topic: withTier(topicRow(layout, seen, logs?.totals()), tiers?.topics[0], problems),
      notes: [
        ...deletedEarlyNotesFor(client, deletedEarly),
        ...tierNotes(tiers, adviserFor(addressText(client.address), "console")),
      ],
      partitions: pageOf(listed, PARTITION_SORTS[query.sort ?? "health"], query),
      traffic: trafficOf(visit, seen.answers, SPANS[span]),
      settings,
      groups: await readersOf(visit, name),
      lastChange: await lastChangeOf(visit, name),
      may: {
        read: isAuthorized(rights, "read"),
        write: isAuthorized(rights, "write"),
        alter: isAuthorized(rights, "alter"),
        alterConfigs: isAuthorized(rights, "alter-configs"),
        delete: isAuthorized(rights, "delete"),
      },
    };
  });
}

const unknown = (name: string) => new UnknownTopic(`topic ${name} does not exist`);

async function rightsOn(client: KafkaClient, name: string): Promise<number> {
  const topic = await describeTopic(client, name, "with-rights");
  if (topic.error === "UNKNOWN_TOPIC_OR_PARTITION" || topic.error === "INVALID_TOPIC_EXCEPTION") throw unknown(name);
  if (hasFailed(topic)) throw rejectionOf(`topic ${name}`, topic, permissionFor(client, "Metadata", name));
  return topic.rights;
}

async function settingsOf(client: KafkaClient, topic: string): Promise<readonly SettingRow[]> {
  const [{ configs }] = await describeConfigs(client, "topic", [topic], { withSynonyms: true });
  const rows = configs.map(({ name, value, source, synonyms }): SettingRow => {
    const from = synonyms[0]?.name ?? name;
    const shown = source === "other" || source === "group" ? "default" : source;
    return { name, value, source: shown, from: from === name ? null : from };
  });
  const rank = ({ source }: SettingRow) => (source === "topic" ? 0 : source === "default" ? 2 : 1);
  return rows.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
}

/** No partition has this number, so a query for it returns only the events of the whole topic. */
const NO_PARTITION = 2 ** 31 - 1;

/** Call this last, because a broker without an event history closes the connection. */
async function lastChangeOf(visit: ViewPoll, topic: string): Promise<TopicView["lastChange"]> {
  const { client, memory, cluster } = visit;
  if (client.broker.greeting.state === null) return null;
  // The query would wait for that broker again, and might miss the latest change.
  if (visit.hasUnresponsiveBroker) return null;
  return await visit.cached(memory.lastChange, null, topic, async () => {
    const view = await nullOnError(describeEvents(client, { topic, partition: NO_PARTITION, only: "partitions" }));
    const last = view?.events.findLast(({ kind }) => kind === "topic-changed" || kind === "topic-deleted");
    // A deletion belongs to an earlier topic with this name.
    const isCurrent = last?.kind === "topic-changed" && last.operation !== "DeleteTopics";
    const value = isCurrent ? { atMs: last.atMs, text: eventText(last) } : null;
    return { value, costMs: cluster.brokers.length * COSTS.request };
  });
}

async function readersOf(visit: ViewPoll, topic: string) {
  const groups = await groupLags(visit);
  visit.spend(groups.length * ROW_COST_MS);
  const readers = groups.flatMap(({ row, topics }) =>
    topics.filter(({ name }) => name === topic).map(({ lag }) => ({ ...row, lag })),
  );
  return pageOf(readers, ({ lag }) => largest(lag), {}).rows;
}
