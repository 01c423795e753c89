/** The support bundle's sections on cluster status and groups, with explanations of the problems found. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import type { GroupRow } from "../../protocol/reports/group-view-types.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { UnhealthyPartition } from "../cluster/unhealthy-partition-causes.js";
import { status } from "../cluster/status.js";
import { explainGroup, explainPartition } from "../explain/explain.js";
import { explanationText } from "../explain/format-diagnosis.js";
import { ViewCache } from "../console-views/activity/view-cache.js";
import { groupsView } from "../console-views/groups.js";
import { scrubbed } from "./redact-secrets.js";
import { type Asking, bounded, type Content, eachInTime, leftOut } from "./section-collection-helpers.js";

/** Limits the number of explanations, because each one queries every broker. */
const EXPLAINED = { partitions: 5, groups: 3 };
const PROBLEMS_SHOWN = 3;

export interface Status {
  readonly text: string;
  readonly summary: string;
  readonly data: {
    readonly problems: readonly string[];
    readonly notes: readonly string[];
    readonly unhealthy: readonly UnhealthyPartition[];
  };
}

export async function statusOf(client: KafkaClient): Promise<Status> {
  const result = await status(client, { all: false, hasOptions: false });
  const data = result.data as Status["data"]; // the stable fields of `kontiki status --json`
  const problems = data.problems.slice(0, PROBLEMS_SHOWN).join("; ");
  const summary = problems === "" ? "the cluster is healthy" : `the cluster is not healthy: ${problems}`;
  return { text: result.text, summary, data };
}

export function statusContent({ text, data }: Status, { rowsMax }: Asking): Content {
  const { rows: unhealthy, more } = bounded(data.unhealthy, rowsMax);
  const cells = unhealthy.map((one) => [
    partitionKey(one),
    one.leader < 0 ? "none" : String(one.leader),
    one.replicas.join(","),
    one.isr.join(","),
    one.reason,
  ]);
  const list = cells.length === 0 ? [] : ["", table(["PARTITION", "LEADER", "REPLICAS", "ISR", "WHY"], cells), ...more];
  return {
    text: [text, ...list].join("\n"),
    data: { ...data, unhealthy, unhealthyCount: data.unhealthy.length, notes: data.notes.slice(0, rowsMax) },
  };
}

export interface Groups {
  readonly count: number;
  /** The groups with the highest lag. */
  readonly groups: readonly GroupRow[];
  readonly gaps: readonly string[];
}

export async function groupsOf(client: KafkaClient, { rowsMax }: Asking): Promise<Groups> {
  const memory = new ViewCache();
  const first = await groupsView(client, memory, { limit: rowsMax });
  const groups = [...first.groups.rows];
  const { limit, total } = first.groups;
  for (let offset = limit; offset < Math.min(rowsMax, total); offset += limit)
    groups.push(...(await groupsView(client, memory, { limit, offset })).groups.rows);
  return { count: total, groups: groups.slice(0, rowsMax), gaps: first.gaps };
}

export function groupsContent({ count, groups, gaps }: Groups): Content {
  const rows = groups.map((one) => [
    scrubbed(one.name), // redact before the column widths are computed
    one.type,
    one.state,
    one.coordinator,
    one.members,
    one.lag === null ? "-" : { figure: thousands(one.lag) },
    one.topics.join(", ") + (one.topicCount > one.topics.length ? ", ..." : ""),
  ]);
  const head = ["GROUP", "TYPE", "STATE", "COORDINATOR", "MEMBERS", "LAG", "TOPICS"];
  const list = rows.length === 0 ? [] : ["", table(head, rows), ...leftOut(count - rows.length)];
  return { text: [counted(count, "group"), ...list].join("\n"), data: { count, groups }, missing: gaps };
}

/**
 * Explains one unhealthy partition per distinct reason, leaderless partitions first, and the lagging or unstable
 * groups. Partitions and groups are processed concurrently.
 */
export async function explanationsContent(
  asking: Asking,
  status: Promise<Status | null>,
  groups: Promise<Groups | null>,
): Promise<Content> {
  const ofPartitions = async () => {
    const all = (await status)?.data.unhealthy;
    if (all === undefined) return { found: [], missing: ["partitions: the cluster status is unavailable"] };
    const gravest = all.toSorted((a, b) => Number(b.leader < 0) - Number(a.leader < 0));
    const chosen = [...groupBy(gravest, (one) => one.reason).values()].flatMap((same) => same.slice(0, 1));
    return eachInTime(asking, chosen.slice(0, EXPLAINED.partitions), partitionKey, (one) =>
      asking.connected((client) => explainPartition(client, one)),
    );
  };
  const ofGroups = async () => {
    const all = (await groups)?.groups;
    if (all === undefined) return { found: [], missing: ["groups: the group list is unavailable"] };
    const troubled = all.filter(({ lag, state }) => (lag ?? 0) > 0 || !["Stable", "Empty"].includes(state));
    return eachInTime(
      asking,
      troubled.slice(0, EXPLAINED.groups),
      ({ name }) => `group ${name}`,
      ({ name }) => asking.connected((client) => explainGroup(client, name)),
    );
  };
  const both = await Promise.all([ofPartitions(), ofGroups()]);
  const [found, missing] = [both.flatMap((one) => one.found), both.flatMap((one) => one.missing)];
  const nothing = missing.length === 0 ? "no partition is unhealthy, and no group lags" : "";
  return { text: found.map((one) => explanationText(one)).join("\n\n---\n\n") || nothing, data: found, missing };
}
