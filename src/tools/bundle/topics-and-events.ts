/** The support bundle's topic and event sections. Unhealthy topics come first, so the row limit drops healthy ones. */
import { counted } from "../../platform/base/plurals.js";
import type { EventsView } from "../../platform/base/cluster-event-types.js";
import { table } from "../../platform/base/terminal-table.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { describeTopics } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { topicSizes } from "../cluster/disk-usage.js";
import { topicSummary } from "../cluster/topics.js";
import { eventText, missingTexts, partitionsText } from "../events/event-text.js";
import { shownValue } from "./redact-secrets.js";
import { type Asking, bounded, type Content, reasonOf } from "./section-collection-helpers.js";

export async function topicsContent(client: KafkaClient, asking: Asking): Promise<Content> {
  const missing: string[] = [];
  const [topics, sized] = await Promise.all([
    describeTopics(client, null, "with-rights"),
    asking.inTime(topicSizes(client)).catch((error: unknown) => void missing.push(reasonOf(error))),
  ]);
  if (sized !== undefined && sized.missing.length > 0)
    missing.push(`sizes exclude the replicas on ${named("broker", sized.missing)}: no response`);
  const all = topics
    .map((topic) => ({
      ...topicSummary(topic),
      bytes: sized === undefined ? null : (sized.sizes.get(topic.name)?.bytes ?? 0),
      showsSettings: isAuthorized(topic.rights, "describe-configs"),
    }))
    .sort((a, b) => b.unhealthy - a.unhealthy || (b.bytes ?? 0) - (a.bytes ?? 0) || (a.name < b.name ? -1 : 1));
  const { rows, more } = bounded(all, asking.rowsMax);
  const readable = rows.filter((topic) => topic.showsSettings).map((topic) => topic.name);
  if (readable.length < rows.length)
    missing.push(
      `this user is not authorized to describe the settings of ${counted(rows.length - readable.length, "topic")}`,
    );
  const settings = await ownSettings(client, readable);
  const listed = rows.map(({ name, partitions, replicas, unhealthy, bytes }) => {
    return { name, partitions, replicas, unhealthy, bytes, settings: settings.get(name) ?? [] };
  });
  const cells = listed.map((topic) => [
    topic.name,
    topic.partitions,
    topic.replicas,
    topic.unhealthy,
    topic.bytes === null ? "-" : { figure: sizeText(topic.bytes) },
    topic.settings.map(({ name, value }) => `${name}=${value}`).join(" "),
  ]);
  const partitions = all.reduce((sum, topic) => sum + topic.partitions, 0);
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
  return new Map(
    (await describeConfigs(client, "topic", topics)).map(({ name, configs }) => [
      name,
      configs.flatMap((config) => (config.source === "topic" ? { name: config.name, value: shownValue(config) } : [])),
    ]),
  );
}

/** @param view null if the broker does not record events */
export function eventsContent(view: EventsView | null): Content {
  if (view === null) throw new UserError("the broker runs an older build or Apache Kafka, and does not record events");
  // A bundle is shared with outsiders, so it omits who changed a topic.
  const events = view.events
    .filter(({ kind }) => kind !== "topic-changed")
    .map((event) => ({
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
    ...(view.hasMore ? ["older events are omitted"] : []),
    rows.length === 0 ? "no events" : table(["TIME", "NODE", "EVENT"], rows),
    ...waiting,
  ].join("\n");
  const missing = [
    ...missingTexts(view.sources),
    ...(view.seesNodes ? [] : ["node events: this user is not authorized to describe the cluster"]),
  ];
  return { text, data: { events, hasMore: view.hasMore, sources: view.sources }, missing };
}
