/** `kontiki trace slow`: has every broker record its slowest requests for a while, and merges the results. */
import { counted } from "../../platform/base/counted.js";
import { errorName } from "../../protocol/wire/errors.js";
import { TraceSlowRequest, TraceSlowResponse } from "../../protocol/wire/internal/trace-slow.js";
import { allowedBy } from "../../client/cluster/missing-right.js";
import { SEE_CHECK } from "../../client/cluster/fault-text.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { gather } from "../../client/cluster/gather.js";
import type { CommandResult } from "../common/result.js";
import { noteDuring, type ProgressLine } from "../common/operator.js";
import { traceReport, type NodeTrace } from "./report.js";

export interface TraceOptions {
  readonly overMs: number;
  readonly forMs: number;
}

type Progress = Pick<ProgressLine, "everyMs" | "note">;

/** How long the responses may take once the time is over. */
const ANSWER_MS = 30_000;

/** @throws UserError when a broker refuses, or none supports it */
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
      if (client === undefined) without.push({ node, reason: `does not answer (${SEE_CHECK})` });
      else if ((await ask(node, client, { ...options, forMs: 0 })) !== null) able.set(node, client);
      else without.push({ node, reason: "runs an older build or Apache Kafka, and neither can trace" });
    }
    if (able.size === 0)
      throw new UserError(
        `no broker can trace: ${without.map(({ node, reason }) => `node ${node} ${reason}`).join(", ")}`,
      );
    const { clock } = first.reach;
    const untilMs = clock.nowMs() + options.forMs;
    const left = () => counted(Math.max(0, Math.ceil((untilMs - clock.nowMs()) / 1_000)), "second");
    const nodes = await withProgress((line) =>
      noteDuring(traceAll(able, options), clock, line, () => `tracing ${counted(able.size, "broker")}, ${left()} left`),
    );
    for (const node of able.keys())
      if (!nodes.some((one) => one.node === node)) without.push({ node, reason: "has stopped since" });
    return traceReport(nodes, without, options);
  });
}

function traceAll(clients: ReadonlyMap<number, KafkaClient>, options: TraceOptions): Promise<readonly NodeTrace[]> {
  return gather(clients, async ([node, client]) => {
    const answer = await ask(node, client, options);
    return answer === null ? [] : [{ node, kinds: answer.kinds, requests: answer.requests }];
  });
}

/** Null where the broker closes the connection. */
async function ask(node: number, client: KafkaClient, options: TraceOptions): Promise<TraceSlowResponse | null> {
  const answer = await client.askOwn(TraceSlowRequest, TraceSlowResponse, options, options.forMs + ANSWER_MS);
  if (answer === null || answer.errorCode === 0) return answer;
  const error = errorName(answer.errorCode);
  const advice = error === "CLUSTER_AUTHORIZATION_FAILED" ? allowedBy("--cluster --operation alter") : "";
  throw new UserError(`node ${node} does not trace: ${answer.errorMessage ?? error}${advice}`);
}
