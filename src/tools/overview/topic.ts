/** One topic: its partitions, its traffic, its settings, and the groups that read it. */
import { SPANS } from "../../platform/base/history.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { PartitionRow, PartitionSort, SettingRow, TopicQuery, TopicView } from "../../protocol/reports/topics.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UnknownTopic } from "../../client/cluster/errors.js";
import { deletedEarlyNotesFor } from "../cluster/deleted-early.js";
import { healthOf } from "../cluster/health.js";
import { describeConfigs, TOPIC } from "../cluster/settings.js";
import { groupLags } from "./activity/lags.js";
import { logsIn } from "./activity/logs.js";
import type { ViewMemory } from "./activity/memory.js";
import { HEALTHS, survey } from "./activity/survey.js";
import { trafficOf } from "./activity/traffic.js";
import { COSTS, type Visit, visiting } from "./activity/visit.js";
import { largest, pageOf, ROW_COST_MS, type SortKey } from "./paging.js";
import { topicRow } from "./topics.js";

export const PARTITION_SORTS: { readonly [sort in PartitionSort]: SortKey<PartitionRow> } = {
  health: ({ health }) => -HEALTHS.indexOf(health),
  partition: ({ partition }) => partition,
  leader: ({ leader }) => leader,
  records: ({ start, end }) => (start === null || end === null ? null : start - end),
  bytes: ({ bytes }) => largest(bytes),
};

/** By the protocol's numbers. */
const SOURCES: { readonly [source: number]: SettingRow["source"] } = {
  1: "topic",
  2: "broker",
  3: "cluster",
  4: "file",
};

/** @throws UnknownTopic; UserError without the right to describe it */
export async function topicView(
  client: KafkaClient,
  memory: ViewMemory,
  name: string,
  query: TopicQuery = {},
): Promise<TopicView> {
  const rights = await rightsOn(client, name);
  const { span = "1h" } = query;
  return visiting(client, memory, async (visit) => {
    const settings = isAuthorized(rights, "describe-configs") ? await settingsOf(client, name) : null;
    const seen = await survey(visit, name, { wantsLogs: true, wantsTraffic: true, span });
    const [layout] = seen.assessment.layout;
    if (layout === undefined) throw unknown(name);
    const logs = (await logsIn(visit, seen.answers, [name])).value.get(name);
    const reasons = new Map(seen.assessment.unhealthy.map(({ partition, reason }) => [partition, reason]));
    const rows = layout.partitions.map(({ leaderId, replicaNodes, isrNodes }, partition): PartitionRow => {
      const reason = reasons.get(partition) ?? null;
      return {
        partition,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes,
        isr: isrNodes,
        health: reason === null ? "healthy" : healthOf(reason),
        reason,
        ...(logs?.bounds(partition) ?? { start: null, end: null }),
        bytes: logs?.bytes[partition] ?? null,
      };
    });
    visit.spend(3 * COSTS.request + rows.length * COSTS.row);
    const deletedEarly = seen.assessment.disks.deletedEarly.filter(({ topic }) => topic === name);
    const listed = query.unhealthy === true ? rows.filter(({ reason }) => reason !== null) : rows;
    return {
      topic: topicRow(layout, seen, logs?.totals()),
      notes: deletedEarlyNotesFor(client, deletedEarly),
      partitions: pageOf(listed, PARTITION_SORTS[query.sort ?? "health"], query),
      traffic: trafficOf(visit, seen.answers, SPANS[span]),
      settings,
      groups: await readersOf(visit, name),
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
  const [topic] = (await client.metadata([name], "with-rights")).topics;
  const error = errorName(topic?.errorCode ?? 0);
  if (topic === undefined || error === "UNKNOWN_TOPIC_OR_PARTITION" || error === "INVALID_TOPIC_EXCEPTION")
    throw unknown(name);
  if (error !== "NONE") throw refusalOf(`topic ${name}`, topic, "Metadata", name);
  return topic.topicAuthorizedOperations;
}

async function settingsOf(client: KafkaClient, topic: string): Promise<readonly SettingRow[]> {
  const rows = (await describeConfigs(client, TOPIC, topic, null)).map(({ name, value, configSource, synonyms }) => {
    const from = synonyms[0]?.name ?? name;
    return { name, value, source: SOURCES[configSource] ?? "default", from: from === name ? null : from };
  });
  const rank = ({ source }: SettingRow) => (source === "topic" ? 0 : source === "default" ? 2 : 1);
  return rows.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
}

async function readersOf(visit: Visit, topic: string) {
  const groups = await groupLags(visit);
  visit.spend(groups.length * ROW_COST_MS);
  const readers = groups.flatMap(({ row, topics }) =>
    topics.filter(({ name }) => name === topic).map(({ lag }) => ({ ...row, lag })),
  );
  return pageOf(readers, ({ lag }) => largest(lag), {}).rows;
}
