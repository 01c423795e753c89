/** Converts the cluster, topic and group views into pages of text lines, graphs and tables. */
import { counted, thousands } from "../../platform/base/plurals.js";
import type { Cell } from "../../platform/base/terminal-table.js";
import type { GroupRow, GroupsView, GroupView, MemberRow } from "../../protocol/reports/group-view-types.js";
import type { Live, Paged, Traffic } from "../../protocol/reports/common-view-types.js";
import type { Overview } from "../../protocol/reports/cluster-overview-types.js";
import type { Rebalances } from "../../protocol/reports/rebalance-history-types.js";
import type { PartitionHealth, TopicRow, TopicsView, TopicView } from "../../protocol/reports/topic-view-types.js";
import { AWAITED_TEXTS } from "../../tools/explain/read-rebalance-history.js";
import { durationText } from "../../platform/format/durations.js";
import { sizeText } from "../../platform/format/sizes.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { Graph, Page, Row, Table, Tone } from "./page-content-model.js";

const TONES: { readonly [health in PartitionHealth]: Tone } = {
  healthy: "plain",
  degraded: "warning",
  impaired: "bad",
  offline: "bad",
};

const whole = (value: number) => thousands(Math.round(value));
const perSecond = (value: number) => `${value > 0 && value < 10 ? value.toFixed(1) : whole(value)}/s`;
const bytesPerSecond = (value: number) => `${sizeText(value)}/s`;
const figure = (value: number | null | undefined, format = whole): Cell => ({
  figure: value == null ? "-" : format(value),
});
const line = (text: string, tone: Tone = "plain") => ({ text, tone });
const gapLines = ({ gaps }: Live) => gaps.map((gap) => line(`note: ${gap}`, "faint"));
const paged = <T>({ rows, offset, total }: Paged<T>, row: (one: T) => Row) => ({ rows: rows.map(row), offset, total });

function trafficGraphs(traffic: Traffic | null): readonly Graph[] {
  if (traffic === null) return [];
  const flows = [
    ["bytes in", "bytesIn", bytesPerSecond],
    ["bytes out", "bytesOut", bytesPerSecond],
    ["records in", "recordsIn", perSecond],
    ["records out", "recordsOut", perSecond],
  ] as const;
  return flows.map(([label, flow, format]) => {
    return { label, now: format(traffic.now[flow]), series: traffic.history[flow], format };
  });
}

export function clusterPage(view: Overview): Page {
  const { verdict, coordination, groups, lag } = view;
  const nodes: Table = {
    name: "nodes",
    columns: ["NODE", "STATE", "ROLE", "LEADS", "REPLICAS", "IN", "OUT", "DISK FREE", "ADDRESS"],
    spare: ["ADDRESS", "REPLICAS", "DISK FREE", "OUT", "IN", "LEADS"],
    rows: view.nodes.map((one) => ({
      cells: [
        ...[one.id, one.state ?? one.activity ?? "-", one.role ?? "-", figure(one.leaders), figure(one.replicas)],
        ...[figure(one.bytesIn, bytesPerSecond), figure(one.bytesOut, bytesPerSecond)],
        ...[figure(one.disk?.freeBytes, sizeText), one.address ?? "-"],
      ],
      tone: (one.state ?? "up") === "up" ? "plain" : "bad",
    })),
  };
  const troubles: Table = {
    name: "reasons",
    columns: ["PARTITIONS", "SUCH AS", "REASON"],
    spare: ["SUCH AS"],
    rows: view.troubles.flatMap(({ count, reason, health, partitions: [first] }): readonly Row[] => {
      if (first === undefined) return [];
      const targets = {
        opens: { kind: "topic", name: first.topic },
        explains: { kind: "partition", ...first },
      } as const;
      return [{ cells: [figure(count), partitionKey(first), reason], tone: TONES[health], ...targets }];
    }),
  };
  const lagging: Table = {
    name: "groups",
    columns: ["GROUP", "LAG", "MEMBERS", "WHY"],
    spare: ["MEMBERS"],
    rows: view.lagging.map((one) => groupRow(one, [figure(one.lag), one.members, one.reason ?? "-"])),
  };
  return {
    lines: [
      line(verdict.sentence, verdict.healthy ? "good" : "bad"),
      ...verdict.notes.map((note) => line(`note: ${note}`, "warning")),
      line(`${coordination.text}; ${counted(groups, "group")}${groups === 0 ? "" : ` with a lag of ${whole(lag)}`}`),
      ...gapLines(view),
    ],
    graphs: trafficGraphs(view.traffic),
    tables: [troubles, lagging, nodes],
  };
}

const healthText = ({ health, unhealthy }: TopicRow) => (unhealthy === 0 ? health : `${health} (${unhealthy})`);

export function topicsPage(view: TopicsView): Page {
  const topics: Table = {
    name: "topics",
    columns: ["TOPIC", "HEALTH", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", "IN", "OUT"],
    spare: ["REPLICAS", "OFFSETS", "PARTITIONS", "OUT", "SIZE", "IN"],
    ...paged(view.topics, (one) => ({
      cells: [
        ...[one.name, healthText(one), figure(one.partitions), one.replicationFactor, figure(one.records)],
        figure(one.bytes, sizeText),
        ...[figure(one.rates?.bytesIn, bytesPerSecond), figure(one.rates?.bytesOut, bytesPerSecond)],
      ],
      tone: TONES[one.health],
      opens: { kind: "topic", name: one.name },
    })),
  };
  return { lines: [...noneLine(topics), ...gapLines(view)], graphs: [], tables: [topics] };
}

const noneLine = ({ name, rows }: Table) => (rows.length === 0 ? [line(`no ${name}`)] : []);

export function topicPage(view: TopicView): Page {
  const { topic } = view;
  const partitions: Table = {
    name: "partitions",
    columns: ["PARTITION", "LEADER", "ISR", "REPLICAS", "START", "END", "SIZE", "HEALTH"],
    spare: ["START", "REPLICAS", "SIZE", "END", "ISR"],
    ...paged(view.partitions, (one) => ({
      cells: [
        ...[one.partition, { figure: `${one.leader ?? "none"}` }, one.isr.join(), one.replicas.join()],
        ...[figure(one.start), figure(one.end), figure(one.bytes, sizeText), one.reason ?? one.health],
      ],
      tone: TONES[one.health],
      explains: { kind: "partition", topic: topic.name, partition: one.partition },
    })),
  };
  const settings: Table = {
    name: "settings",
    columns: ["SETTING", "VALUE", "SET BY"],
    spare: [],
    rows: (view.settings ?? [])
      .filter(({ source }) => source !== "default")
      .map(({ name, value, source, from }) => ({ cells: [name, value ?? "-", from ? `${source}: ${from}` : source] })),
  };
  const facts = [
    counted(topic.partitions, "partition"),
    counted(topic.replicationFactor, "replica"),
    ...(topic.bytes === null ? [] : [sizeText(topic.bytes)]),
    healthText(topic),
  ];
  return {
    lines: [line(`topic ${topic.name}: ${facts.join(", ")}`, "strong"), ...gapLines(view)],
    graphs: trafficGraphs(view.traffic),
    tables: [partitions, { ...GROUP_COLUMNS, rows: view.groups.map(listedGroup) }, settings],
  };
}

const GROUP_COLUMNS = {
  name: "groups",
  columns: ["GROUP", "LAG", "STATE", "MEMBERS", "TYPE", "TOPICS"],
  spare: ["TYPE", "TOPICS", "MEMBERS", "STATE"],
};

function groupRow({ name, givenUp }: GroupRow, cells: readonly Cell[]): Row {
  const tone = givenUp === undefined ? "plain" : "warning";
  return { cells: [name, ...cells], tone, opens: { kind: "group", name }, explains: { kind: "group", group: name } };
}

function listedGroup(one: GroupRow): Row {
  const more = one.topicCount > one.topics.length ? ` and ${one.topicCount - one.topics.length} more` : "";
  const state = one.givenUp === undefined ? one.state : `${one.state}, ${whole(one.givenUp)} discarded`;
  return groupRow(one, [figure(one.lag), state, one.members, one.type, one.topics.join(", ") + more || "-"]);
}

export function groupsPage(view: GroupsView): Page {
  const groups = { ...GROUP_COLUMNS, ...paged(view.groups, listedGroup) };
  return { lines: [...noneLine(groups), ...gapLines(view)], graphs: [], tables: [groups] };
}

export function groupPage(view: GroupView, history: Rebalances | null): Page {
  const { group, share } = view;
  const partitions: Table = {
    name: "partitions",
    columns: ["PARTITION", "LAG", share === null ? "COMMITTED" : "START OFFSET", "END", "MEMBER"],
    spare: ["END", "COMMITTED", "START OFFSET"],
    ...paged(view.partitions, ({ topic, partition, ...one }) => ({
      cells: [
        ...[partitionKey({ topic, partition }), figure(one.lag), figure(one.committed), figure(one.end)],
        one.members.join(", ") || "-",
      ],
      tone: one.outOfRange ? "bad" : "plain",
      opens: { kind: "topic", name: topic },
    })),
  };
  const members: Table = {
    name: "members",
    columns: ["MEMBER", "LAG", "HOLDS"],
    spare: [],
    rows: view.members.map((one) => ({ cells: [one.name, figure(one.lag), holdsText(one)] })),
  };
  const ranges: Table = {
    name: "ranges",
    columns: ["PARTITION", "OFFSETS", "STATE", "FAILED", "HELD FOR", "MEMBER"],
    spare: ["HELD FOR", "MEMBER"],
    rows: (share?.ranges ?? []).map((one) => ({
      cells: [
        ...[partitionKey(one), { figure: one.first === one.last ? `${one.first}` : `${one.first}-${one.last}` }],
        ...[one.state, { figure: `${one.failures} of ${one.deliveryLimit}` }, figure(one.heldMs, durationText)],
        one.member ?? "-",
      ],
    })),
  };
  const rebalances: Table = {
    name: "rebalances",
    columns: ["REBALANCE", "TOOK", "MEMBERS", "CAUSE"],
    spare: ["MEMBERS", "TOOK"],
    rows: (history?.rebalances ?? []).map((one) => ({
      cells: [
        { figure: `${durationText((history?.nowMs ?? 0) - one.startedMs)} ago` },
        ...[figure(one.tookMs, durationText), one.members, one.causes[0]?.text ?? "-"],
      ],
    })),
  };
  const facts = [group.state, `${group.type} protocol`, counted(group.members, "member")];
  if (share !== null) facts.push(`${whole(share.held)} held`, `${whole(share.failed)} failed`);
  if (group.givenUp !== undefined) facts.push(`${whole(group.givenUp)} discarded`);
  const awaited = (history?.members ?? []).flatMap(({ member, awaited: what }) =>
    what === null ? [] : [line(`the rebalance is waiting for ${member} to ${AWAITED_TEXTS[what]}`, "warning")],
  );
  return {
    lines: [line(`group ${group.name}: ${facts.join(", ")}`, "strong"), ...awaited.slice(0, 3), ...gapLines(view)],
    graphs: [
      { label: "lag", now: group.lag === null ? "-" : whole(group.lag), series: view.lagHistory, format: whole },
    ],
    tables: [partitions, members, ranges, rebalances],
    explains: { kind: "group", group: group.name },
  };
}

function holdsText({ holds, tasks }: MemberRow): string {
  if (tasks !== null) return `tasks ${tasks.active.join(" ") || "-"}, standby ${tasks.standby.join(" ") || "-"}`;
  return holds.map(({ topic, partitions }) => `${topic} ${partitions.join()}`).join("; ") || "-";
}
