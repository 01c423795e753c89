/** The results of a trace: tables for people, data for programs. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { type Cell, table } from "../../platform/base/terminal-table.js";
import { sizeText } from "../../platform/format/sizes.js";
import { timeText } from "../../platform/format/times.js";
import type { SlowRequest, Stages, Trace } from "../../client/admin/broker-diagnostics-and-unregister.js";
import type { CommandResult } from "../common/command-result.js";

export interface NodeTrace extends Pick<Trace, "kinds" | "requests"> {
  readonly node: number;
}

const ROWS = 20;
const CLIENT_COLUMNS = 24;

/** In the order in which a request passes through them. */
const STAGES: readonly (readonly [stage: keyof Stages, title: string, inWords: string])[] = [
  ["queueMs", "QUEUE", "request queue"],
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
    .flatMap(({ node, requests }) => requests.map((request) => ({ node, request })))
    .sort((a, b) => b.request.totalMs - a.request.totalMs);
  const slow = nodes.reduce((sum, { kinds }) => sum + kinds.reduce((all, kind) => all + kind.slow, 0), 0);
  const text = [
    ...(slow === 0 ? [`no request took ${overMs} ms or longer`] : [slowTable(requests.slice(0, ROWS))]),
    ...(slow > ROWS ? [`and ${thousands(slow - Math.min(ROWS, requests.length))} more`] : []),
    "",
    summary(nodes),
    ...["produce", "fetch"].flatMap((api) => timeByStage(nodes, api)),
    ...without.map(({ node, reason }) => `node ${node} is not included: it ${reason}`),
  ];
  const data = {
    overMs,
    forMs,
    nodes: nodes.map(({ node, kinds }) => ({ node, requests: kinds })),
    without,
    slowest: requests.map(({ node, request: { api, atMs, ...rest } }) => ({
      node,
      api,
      at: new Date(atMs).toISOString(),
      ...rest,
    })),
  };
  return { text: text.join("\n"), data };
}

/** Shows one decimal place below 100 ms. */
const inMs = (ms: number): string => ms.toFixed(ms < 99.95 ? 1 : 0);

function slowTable(requests: readonly { readonly node: number; readonly request: SlowRequest }[]): string {
  const head = ["TIME", "NODE", "CLIENT", "REQUEST", "PARTITION", "SIZE", "TOTAL", ...STAGES.map(([, title]) => title)];
  return table(
    [...head, "GC", "WORK"],
    requests.map(({ node, request }) => [
      timeText(request.atMs).slice(11, 23),
      node,
      clientOf(request),
      request.api,
      request.partitions === 0
        ? "-"
        : `${request.topic}-${request.partition}${request.partitions > 1 ? ` +${thousands(request.partitions - 1)}` : ""}`,
      { figure: sizeText(request.bytes) },
      { figure: `${request.isOpen ? ">" : ""}${inMs(request.totalMs)}` },
      ...STAGES.map(([stage]): Cell => {
        const by = stage === "followersMs" && request.follower !== null ? ` by ${request.follower}` : "";
        return { figure: request.stages[stage] === 0 ? "-" : inMs(request.stages[stage]) + by };
      }),
      { figure: inMs(request.pausedMs) },
      { figure: inMs(request.busyMs) },
    ]),
  );
}

function clientOf({ clientId, host }: SlowRequest): string {
  const name = clientId === null || clientId === "" ? host : clientId;
  return name.length <= CLIENT_COLUMNS ? name : `${name.slice(0, CLIENT_COLUMNS - 1)}…`;
}

function summary(nodes: readonly NodeTrace[]): string {
  const rows = nodes.flatMap(({ node, kinds }) =>
    kinds
      .filter(({ count }) => count > 0)
      .map((kind) => [
        node,
        kind.api,
        { figure: thousands(kind.count) },
        ...[kind.p50Ms, kind.p99Ms, kind.maxMs].map((ms) => ({ figure: inMs(ms) })),
        { figure: thousands(kind.slow) },
      ]),
  );
  if (rows.length === 0) return "no client produced or consumed during the trace";
  return table(["NODE", "REQUEST", "COUNT", "P50", "P99", "MAX", "SLOW"], rows);
}

/** A summary of the slow requests of one kind, if there were any. */
function timeByStage(nodes: readonly NodeTrace[], api: string): readonly string[] {
  const kinds = nodes.flatMap((node) => node.kinds).filter((kind) => kind.api === api);
  const slow = kinds.reduce((sum, kind) => sum + kind.slow, 0);
  if (slow === 0) return [];
  const each = STAGES.map(([stage, , inWords]) => ({
    inWords,
    ms: kinds.reduce((sum, { heldUp }) => sum + heldUp[stage], 0),
  })).sort((a, b) => b.ms - a.ms);
  const total = each.reduce((sum, { ms }) => sum + ms, 0);
  const shares = each.map(({ inWords, ms }) => [inWords, Math.round((100 * ms) / total)] as const);
  const said = shares.flatMap(([inWords, percent]) => (percent > 0 ? [`${inWords} ${percent} %`] : []));
  return [`time breakdown of ${counted(slow, `slow ${api} request`)}: ${said.join(", ")}`];
}
