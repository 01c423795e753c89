/** `kontiki trace slow`: has every broker record its slowest requests for a while, and merges the results. */
import { counted } from "../../platform/base/plurals.js";
import {
  type Trace,
  type TraceOptions,
  traceSlow as traceBroker,
} from "../../client/admin/broker-diagnostics-and-unregister.js";
import { hasFailed } from "../../client/admin/results.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { SEE_CHECK } from "../../client/cluster/connection-error-messages.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { grantAdvice, rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { noteDuring, type ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { type NodeTrace, traceReport } from "./format-trace-results.js";

type Progress = Pick<ProgressLine, "everyMs" | "note">;

/** @throws UserError if a broker rejects the request, or no broker supports tracing */
export async function traceSlow(
  first: KafkaClient,
  options: TraceOptions,
  withProgress: (run: (line: Progress) => Promise<readonly NodeTrace[]>) => Promise<readonly NodeTrace[]>,
): Promise<CommandResult> {
  return withConnections(first, async ({ clients, cluster }) => {
    const ids = cluster.brokers.map(({ brokerId }) => brokerId).sort((a, b) => a - b);
    const able = new Map<number, KafkaClient>();
    const without: { readonly node: number; readonly reason: string }[] = [];
    for (const node of ids) {
      const client = clients.get(node);
      if (client === undefined) without.push({ node, reason: `does not respond (${SEE_CHECK})` });
      else if ((await ask(node, client, { ...options, forMs: 0 })) !== null) able.set(node, client);
      else without.push({ node, reason: "runs an older build or Apache Kafka, and does not support tracing" });
    }
    if (able.size === 0)
      throw new UserError(
        `no broker can trace: ${without.map(({ node, reason }) => `node ${node} ${reason}`).join(", ")}`,
      );
    const { clock } = first.connectOptions;
    const untilMs = clock.nowMs() + options.forMs;
    const left = () => counted(Math.max(0, Math.ceil((untilMs - clock.nowMs()) / 1_000)), "second");
    const nodes = await withProgress((line) =>
      noteDuring(traceAll(able, options), clock, line, () => `tracing ${counted(able.size, "broker")}, ${left()} left`),
    );
    for (const node of able.keys())
      if (!nodes.some((one) => one.node === node)) without.push({ node, reason: "stopped during the trace" });
    return traceReport(nodes, without, options);
  });
}

function traceAll(clients: ReadonlyMap<number, KafkaClient>, options: TraceOptions): Promise<readonly NodeTrace[]> {
  return concurrentFlatMap(clients, async ([node, client]) => {
    const response = await ask(node, client, options);
    return response === null ? [] : [{ node, kinds: response.kinds, requests: response.requests }];
  });
}

/** @returns null if the broker closes the connection */
async function ask(node: number, client: KafkaClient, options: TraceOptions): Promise<Trace | null> {
  const trace = await traceBroker(client, options);
  if (trace === null || !hasFailed(trace)) return trace;
  const right = permissionOn(client, "cluster", "alter");
  const advice = trace.error === "CLUSTER_AUTHORIZATION_FAILED" ? grantAdvice(right) : "";
  throw new UserError(
    `cannot trace node ${node}: ${trace.message ?? trace.error}${advice}`,
    rejectionOf("", trace, right).fault,
  );
}
