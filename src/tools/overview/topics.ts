/** The list of topics. */
import type { TopicRow, TopicSort, TopicsQuery, TopicsView } from "../../protocol/reports/topics.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { TopicLayout } from "../cluster/layout.js";
import { loadLogs, NO_TOTALS, type TopicTotals } from "./activity/logs.js";
import type { ViewMemory } from "./activity/memory.js";
import { type Census, HEALTHS, survey } from "./activity/survey.js";
import { visiting } from "./activity/visit.js";
import { largest, matcher, pageOf, ROW_COST_MS, type SortKey } from "./paging.js";

export const TOPIC_SORTS: { readonly [sort in TopicSort]: SortKey<TopicRow> } = {
  name: ({ name }) => name,
  health: ({ health }) => -HEALTHS.indexOf(health),
  partitions: ({ partitions }) => -partitions,
  records: ({ records }) => largest(records),
  bytes: ({ bytes }) => largest(bytes),
  bytesIn: ({ rates }) => largest(rates?.bytesIn),
  bytesOut: ({ rates }) => largest(rates?.bytesOut),
};

export function topicsView(client: KafkaClient, memory: ViewMemory, query: TopicsQuery = {}): Promise<TopicsView> {
  return visiting(client, memory, async (visit) => {
    const census = await survey(visit, null);
    const totals = await visit.kept(memory.totals, "sizes and traffic are", await visit.key(), async () => {
      const logs = await loadLogs(visit, null);
      return { ...logs, value: new Map(Array.from(logs.value, ([name, one]) => [name, one.totals()])) };
    });
    const matches = matcher(query);
    const isListed = ({ name, isInternal }: TopicLayout) =>
      query.unhealthy === true ? census.topics.has(name) : query.internal === true || !isInternal;
    const rows = census.assessment.layout
      .filter((topic) => isListed(topic) && matches(topic.name))
      .map((topic) => topicRow(topic, census, totals.get(topic.name)));
    visit.spend(rows.length * ROW_COST_MS);
    return { topics: pageOf(rows, TOPIC_SORTS[query.sort ?? "name"], query) };
  });
}

export function topicRow(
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
