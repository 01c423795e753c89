/** The results of a trace: tables for people, data for programs. */
import { counted, thousands } from "../../platform/base/counted.js";
import { table, type Cell } from "../../platform/base/table.js";
import type { TraceSlowResponse } from "../../protocol/wire/internal/trace-slow.js";
import { timeText } from "../../platform/format/times.js";
import type { CommandResult } from "../common/result.js";
import { sizeText } from "../../platform/format/sizes.js";

export interface NodeTrace extends Pick<TraceSlowResponse, "kinds" | "requests"> {
  readonly node: number;
}

type Slow = TraceSlowResponse["requests"][number];
type Stages = Slow["stages"];

const ROWS = 20;
const CLIENT_COLUMNS = 24;

/** In the order in which a request meets them. */
const STAGES: readonly (readonly [stage: keyof Stages, title: string, inWords: string])[] = [
  ["queueMs", "QUEUE", "queue of the connection"],
  ["logMs", "LOG", "log"],
  ["syncMs", "FSYNC", "fsync"],
  ["followersMs", "FOLLOWER", "followers"],
  ["answerMs", "ANSWER", "answer"],
  ["sendMs", "SEND", "sending"],
];

export function traceReport(
  nodes: readonly NodeTrace[],
  without: readonly { readonly node: number; readonly reason: string }[],
  { overMs, forMs }: { readonly overMs: number; readonly forMs: number },
): CommandResult {
  const requests = nodes
    .flatMap(({ node, requests }) => requests.map((one) => ({ node, one })))
    .sort((a, b) => b.one.totalMs - a.one.totalMs);
  const slow = nodes.reduce((sum, { kinds }) => sum + kinds.reduce((all, kind) => all + Number(kind.slow), 0), 0);
  const text = [
    ...(slow === 0 ? [`no request took ${overMs} ms or longer`] : [slowTable(requests.slice(0, ROWS))]),
    ...(slow > ROWS ? [`and ${thousands(slow - Math.min(ROWS, requests.length))} more`] : []),
    "",
    summary(nodes),
    ...[0, 1].flatMap((apiKey) => timeByStage(nodes, apiKey)),
    ...without.map(({ node, reason }) => `node ${node} is missing here: it ${reason}`),
  ];
  const data = {
    overMs,
    forMs,
    nodes: nodes.map(({ node, kinds }) => ({
      node,
      requests: kinds.map(({ apiKey, held, ...kind }) => ({ api: nameOf(apiKey), ...kind, heldUp: held })),
    })),
    without,
    slowest: requests.map(({ node, one: { apiKey, atMs, partition, follower, ...one } }) => ({
      node,
      api: nameOf(apiKey),
      at: new Date(Number(atMs)).toISOString(),
      ...one,
      partition: partition < 0 ? null : partition,
      follower: follower < 0 ? null : follower,
    })),
  };
  return { text: text.join("\n"), data };
}

/** With a decimal below 100 ms. */
const inMs = (ms: number): string => ms.toFixed(ms < 99.95 ? 1 : 0);
const nameOf = (apiKey: number): string => (apiKey === 0 ? "produce" : "fetch");

function slowTable(requests: readonly { readonly node: number; readonly one: Slow }[]): string {
  const head = ["TIME", "NODE", "CLIENT", "REQUEST", "PARTITION", "SIZE", "TOTAL", ...STAGES.map(([, title]) => title)];
  return table(
    [...head, "GC", "WORK"],
    requests.map(({ node, one }) => [
      timeText(Number(one.atMs)).slice(11, 23),
      node,
      clientOf(one),
      nameOf(one.apiKey),
      one.partitions === 0
        ? "-"
        : `${one.topic}-${one.partition}${one.partitions > 1 ? ` +${thousands(one.partitions - 1)}` : ""}`,
      { figure: sizeText(Number(one.bytes)) },
      { figure: `${one.isOpen ? ">" : ""}${inMs(one.totalMs)}` },
      ...STAGES.map(([stage]): Cell => {
        const by = stage === "followersMs" && one.follower >= 0 ? ` by ${one.follower}` : "";
        return { figure: one.stages[stage] === 0 ? "-" : inMs(one.stages[stage]) + by };
      }),
      { figure: inMs(one.pausedMs) },
      { figure: inMs(one.busyMs) },
    ]),
  );
}

function clientOf({ clientId, host }: Slow): string {
  const name = clientId === null || clientId === "" ? host : clientId;
  return name.length <= CLIENT_COLUMNS ? name : `${name.slice(0, CLIENT_COLUMNS - 1)}…`;
}

function summary(nodes: readonly NodeTrace[]): string {
  const rows = nodes.flatMap(({ node, kinds }) =>
    kinds
      .filter(({ count }) => count > 0n)
      .map((kind) => [
        node,
        nameOf(kind.apiKey),
        { figure: thousands(Number(kind.count)) },
        ...[kind.p50Ms, kind.p99Ms, kind.maxMs].map((ms) => ({ figure: inMs(ms) })),
        { figure: thousands(Number(kind.slow)) },
      ]),
  );
  if (rows.length === 0) return "no client produced or consumed meanwhile";
  return table(["NODE", "REQUEST", "COUNT", "P50", "P99", "MAX", "SLOW"], rows);
}

/** A summary of the slow requests of one kind, if there were any. */
function timeByStage(nodes: readonly NodeTrace[], apiKey: number): readonly string[] {
  const kinds = nodes.flatMap((one) => one.kinds).filter((one) => one.apiKey === apiKey);
  const slow = kinds.reduce((sum, kind) => sum + Number(kind.slow), 0);
  if (slow === 0) return [];
  const each = STAGES.map(([stage, , inWords]) => ({
    inWords,
    ms: kinds.reduce((sum, { held }) => sum + held[stage], 0),
  })).sort((a, b) => b.ms - a.ms);
  const total = each.reduce((sum, { ms }) => sum + ms, 0);
  const shares = each.map(({ inWords, ms }) => [inWords, Math.round((100 * ms) / total)] as const);
  const said = shares.flatMap(([inWords, percent]) => (percent > 0 ? [`${inWords} ${percent} %`] : []));
  return [`where the time of ${counted(slow, `slow ${nameOf(apiKey)} request`)} went: ${said.join(", ")}`];
}
