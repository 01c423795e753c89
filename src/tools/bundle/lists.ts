/** The topics, groups and events of a support bundle. What is in trouble comes first, so that a limit cuts off what is well. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import type { EventsView } from "../../platform/base/events.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { TOPIC } from "../cluster/settings.js";
import { topicSizes } from "../cluster/topic-sizes.js";
import { eventText, missingTexts, partitionsText } from "../events/event-text.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { shownValue } from "./secrets.js";
import { type Asking, bounded, type Content, reasonOf } from "./section.js";

/** The source of a setting that a topic has of its own. */
const OWN = 1;

export async function topicsContent(client: KafkaClient, asking: Asking): Promise<Content> {
  const missing: string[] = [];
  const [{ topics }, sized] = await Promise.all([
    client.metadata(null, "with-rights"),
    asking.inTime(topicSizes(client)).catch((error: unknown) => void missing.push(reasonOf(error))),
  ]);
  if (sized !== undefined && sized.missing.length > 0)
    missing.push(`sizes are without the replicas on ${named("broker", sized.missing)}: no answer`);
  const all = topics
    .map(({ name, partitions, topicAuthorizedOperations }) => ({
      name: name ?? "",
      partitions: partitions.length,
      replicas: partitions[0]?.replicaNodes.length ?? 0,
      unhealthy: partitions.filter((one) => one.leaderId < 0 || one.isrNodes.length < one.replicaNodes.length).length,
      bytes: sized === undefined ? null : (sized.sizes.get(name ?? "")?.bytes ?? 0),
      showsSettings: isAuthorized(topicAuthorizedOperations, "describe-configs"),
    }))
    .sort((a, b) => b.unhealthy - a.unhealthy || (b.bytes ?? 0) - (a.bytes ?? 0) || (a.name < b.name ? -1 : 1));
  const { rows, more } = bounded(all, asking.rowsMax);
  const readable = rows.filter((one) => one.showsSettings).map((one) => one.name);
  if (readable.length < rows.length)
    missing.push(`this user may not describe the settings of ${counted(rows.length - readable.length, "topic")}`);
  const settings = await ownSettings(client, readable);
  const listed = rows.map(({ name, partitions, replicas, unhealthy, bytes }) => {
    return { name, partitions, replicas, unhealthy, bytes, settings: settings.get(name) ?? [] };
  });
  const cells = listed.map((one) => [
    one.name,
    one.partitions,
    one.replicas,
    one.unhealthy,
    one.bytes === null ? "-" : { figure: sizeText(one.bytes) },
    one.settings.map(({ name, value }) => `${name}=${value}`).join(" "),
  ]);
  const partitions = all.reduce((sum, one) => sum + one.partitions, 0);
  const text = [
    `${counted(all.length, "topic")} with ${counted(partitions, "partition")}`,
    ...(all.length === 0
      ? []
      : ["", table(["TOPIC", "PARTITIONS", "REPLICAS", "UNHEALTHY", "SIZE", "SETTINGS"], cells)]),
    ...more,
  ].join("\n");
  return { text, data: { count: all.length, partitions, topics: listed }, missing };
}

async function ownSettings(client: KafkaClient, topics: readonly string[]) {
  const resources = topics.map((resourceName) => ({ resourceType: TOPIC, resourceName, configurationKeys: null }));
  const { results } =
    topics.length === 0
      ? { results: [] }
      : await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, { resources });
  return new Map(
    results.map(({ resourceName, configs }) => [
      resourceName,
      configs.filter((one) => one.configSource === OWN).map((one) => ({ name: one.name, value: shownValue(one) })),
    ]),
  );
}

/** @param view null from a broker that keeps no events */
export function eventsContent(view: EventsView | null): Content {
  if (view === null) throw new UserError("the broker runs an older build or Apache Kafka, which keep no events");
  const events = view.events.map((event) => ({
    at: new Date(event.atMs).toISOString(),
    by: event.by,
    kind: event.kind,
    partitions: partitionsText(event),
    text: eventText(event),
  }));
  const rows = events.map(({ at, by, partitions, text }) => [
    at,
    by,
    partitions === "" ? text : `${partitions}: ${text}`,
  ]);
  const waiting = view.sources.flatMap(({ node, role, state }) =>
    state?.awaits == null ? [] : [`now: ${role} ${node}: ${state.awaits}`],
  );
  const text = [
    ...(view.hasMore ? ["older events are left out"] : []),
    rows.length === 0 ? "no events" : table(["TIME", "NODE", "EVENT"], rows),
    ...waiting,
  ].join("\n");
  const missing = [
    ...missingTexts(view.sources),
    ...(view.seesNodes ? [] : ["events of nodes: this user may not describe the cluster"]),
  ];
  return { text, data: { events, hasMore: view.hasMore, sources: view.sources }, missing };
}
