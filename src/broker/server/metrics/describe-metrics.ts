/**
 * DescribeMetrics, version 0 (Kontiki-specific): a node's build information, and the largest series of each metric.
 *
 * Needs DESCRIBE_CONFIGS on the cluster. Omits the series of topics and groups that the client may not describe, and
 * client telemetry, whose labels are arbitrary.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { nodeId, type NodeId } from "../../../platform/base/branded-id-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type {
  DescribeMetricsRequest,
  DescribeMetricsResponse,
} from "../../../protocol/wire/internal/describe-metrics.js";
import type { Infer, Input } from "../../../protocol/wire/message.js";
import type { Slice, TimeSlices } from "../../../platform/world/time-slices.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { HandlerResult } from "../reply.js";
import type { Metric, Reporting } from "./build-and-metrics-types.js";

const SERIES_MAX = 1_000;
/** Longer labels are truncated, because a group name alone can reach the protocol's string limit of 32,767 bytes. */
const LABELS_MAX_LENGTH = 1_000;
const SERIES_STEPS = 2;
/** Names whose visibility is cached during one request. */
const KNOWN_NAMES_MAX = 10_000;
const PUSHED = "kafka_client_";

interface Services {
  readonly nodeId: NodeId;
  readonly reporting: Reporting;
  readonly world: { readonly slices: TimeSlices };
}

export const describeMetrics = handler("DescribeMetrics", metricsFor);

export async function metricsFor(
  { nodeId: own, reporting: { reports }, world }: Services,
  request: Infer<typeof DescribeMetricsRequest>,
  context: Pick<RequestContext, "may" | "could">,
): Promise<HandlerResult<Input<typeof DescribeMetricsResponse>>> {
  if (!context.may("describe-configs", "cluster")) return { body: CLUSTER_DENIED };
  if (reports === null) return unavailable("this node has no metrics yet");
  const isOwn = request.nodeId < 0 || request.nodeId === own;
  const report = await (isOwn ? reports.own() : reports.ofController(nodeId(request.nodeId)));
  if (typeof report === "string") return unavailable(report);
  const maxSeries = Math.max(1, Math.min(request.seriesMax, SERIES_MAX));
  const isVisible = visibility(context);
  const metrics = [];
  for (const [name, parts] of groupBy(report.metrics, (one) => one.name)) {
    if (name.startsWith(PUSHED)) continue;
    const found = await largest(parts, maxSeries, isVisible, world.slices.task("DescribeMetrics"));
    if (found.count > 0) metrics.push({ name, ...found });
  }
  return { body: { ...report, metrics } };
}

const unavailable = (message: string) => ({ body: errorFields({ error: "BROKER_NOT_AVAILABLE", message }) });

const LABEL = /(\w+)="((?:[^"\\]|\\[^])*)"/g;
const NAMES: ReadonlyMap<string, "topic" | "group"> = new Map([
  ["topic", "topic"],
  ["group", "group"],
  ["consumergroup", "group"],
]);

/** Returns a check that the client may describe every topic and group in a series' labels. */
function visibility(context: Pick<RequestContext, "could">): (labels: string) => boolean {
  const known = new Map<string, boolean>();
  return (labels) => {
    for (const [label, key = "", escaped = ""] of labels.matchAll(LABEL)) {
      const type = NAMES.get(key);
      if (type === undefined) continue;
      if (known.size > KNOWN_NAMES_MAX) known.clear();
      if (!known.has(label)) known.set(label, context.could("describe", type, unescaped(escaped)));
      if (known.get(label) !== true) return false;
    }
    return true;
  };
}

const unescaped = (value: string): string => value.replace(/\\([^])/g, (_, one: string) => (one === "n" ? "\n" : one));

/** Selects the series with the largest values. The original order is kept if all of them fit. */
async function largest(
  parts: readonly Metric[],
  maxSeries: number,
  isVisible: (labels: string) => boolean,
  slice: Slice,
) {
  let series: { readonly labels: string; readonly value: number }[] = [];
  let count = 0;
  const cut = () => series.sort((a, b) => b.value - a.value).slice(0, maxSeries);
  for (const { labels: all, values } of parts)
    for (const [i, value] of values.entries()) {
      if (slice.isOver(SERIES_STEPS)) await slice.next();
      const labels = all.at(i) ?? "";
      if (!isVisible(labels)) continue;
      count++;
      series.push({ labels: labels.slice(0, LABELS_MAX_LENGTH), value });
      if (series.length >= maxSeries + SERIES_MAX) series = cut();
    }
  return { count, series: count > maxSeries ? cut() : series };
}
