/** Brokers: their removal, and what Kontiki's nodes report of themselves (events, metrics and slow requests). */
import type { EventFilter, EventsView } from "../../platform/base/events.js";
import { DescribeEventsRequest, DescribeEventsResponse } from "../../protocol/wire/internal/describe-events.js";
import { DescribeMetricsRequest, DescribeMetricsResponse } from "../../protocol/wire/internal/describe-metrics.js";
import { TraceSlowRequest, TraceSlowResponse } from "../../protocol/wire/internal/trace-slow.js";
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from "../../protocol/wire/messages/64-unregister-broker.js";
import { UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { type Result, resultOf } from "./results.js";

/** How long the response of a trace may take once its time is over. */
const TRACE_RESPONSE_MS = 30_000;

export const canUnregisterBrokers = (client: KafkaClient): boolean => client.speaks(UnregisterBrokerRequest);

export async function unregisterBroker(client: KafkaClient, id: number): Promise<Result> {
  return resultOf(await client.ask(UnregisterBrokerRequest, UnregisterBrokerResponse, { brokerId: id }));
}

/**
 * A request of Kontiki's own: what has happened in the cluster, and why. Any broker answers for all nodes, also without
 * a quorum. It takes a second if a node does not answer.
 *
 * @throws UserError without DESCRIBE on what the filter asks for
 */
export async function describeEvents(client: KafkaClient, filter: EventFilter = {}): Promise<EventsView | null> {
  const response = await client.askOwn(DescribeEventsRequest, DescribeEventsResponse, {
    topic: filter.topic ?? null,
    partition: filter.partition ?? -1,
    node: filter.node ?? -1,
    ofNodes: filter.only !== "partitions",
    ofPartitions: filter.only !== "nodes",
    sinceMs: BigInt(Math.floor(filter.sinceMs ?? 0)),
    ...(filter.limit === undefined ? {} : { limit: filter.limit }),
  });
  if (response === null) return null;
  const { error, message } = resultOf(response);
  if (error !== "NONE") throw new UserError(`cannot read events: ${message ?? error}`);
  return JSON.parse(Buffer.from(response.json).toString()) as EventsView; // a broker of ours has written it
}

export interface NodeMetrics extends Result {
  /** Of Kontiki. */
  readonly version: string;
  /** The version of Node. */
  readonly runtime: string;
  readonly system: string;
  readonly cores: number;
  readonly memoryMb: number;
  readonly metrics: readonly Metric[];
}

export interface Metric {
  readonly name: string;
  /** How many series it has. Only the largest are in `series`. */
  readonly count: number;
  /** `labels` are in Prometheus's form, such as {topic="orders"}, or empty. */
  readonly series: readonly { readonly labels: string; readonly value: number }[];
}

/** A request of Kontiki's own. @param options `nodeId` is this broker, or a controller that has no broker */
export async function describeMetrics(
  broker: KafkaClient,
  options: { readonly nodeId: number; readonly seriesMax: number },
): Promise<NodeMetrics | null> {
  const response = await broker.askOwn(DescribeMetricsRequest, DescribeMetricsResponse, options);
  if (response === null) return null;
  const { version, runtime, system, cores, memoryMb, metrics } = response;
  return { ...resultOf(response), version, runtime, system, cores, memoryMb, metrics };
}

export interface Trace extends Result {
  readonly kinds: readonly RequestStatistics[];
  /** The slowest first. */
  readonly requests: readonly SlowRequest[];
}

export interface RequestStatistics {
  readonly api: "produce" | "fetch";
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly slow: number;
  /** The sum over all slow requests. Of syncs that ran at the same time only the later one counts. */
  readonly heldUp: Stages;
}

/** Syncs of the leader and of its followers run at the same time: both are counted from the write. */
export type Stages = { readonly [stage in `${"queue" | "log" | "sync" | "followers" | "answer" | "send"}Ms`]: number };

export interface SlowRequest {
  readonly api: "produce" | "fetch";
  /** When it was received. */
  readonly atMs: number;
  readonly clientId: string | null;
  readonly host: string;
  /** With `partition`: the slowest of its partitions, or the one with the most bytes. "" if it had none. */
  readonly topic: string;
  readonly partitions: number;
  readonly bytes: number;
  readonly totalMs: number;
  /** It is still in progress. */
  readonly isOpen: boolean;
  readonly stages: Stages;
  /** Garbage collection meanwhile, and other work of the event loop. */
  readonly pausedMs: number;
  readonly busyMs: number;
  readonly partition: number | null;
  /** The slowest follower, if it waited for any. */
  readonly follower: number | null;
}

export interface TraceOptions {
  /** The least duration of a slow request. */
  readonly overMs: number;
  /** With 0 the broker responds at once, which shows whether it can trace. */
  readonly forMs: number;
}

/** A request of Kontiki's own: for a while the broker records where its slowest requests spend their time. */
export async function traceSlow(broker: KafkaClient, { overMs, forMs }: TraceOptions): Promise<Trace | null> {
  const response = await broker.askOwn(
    TraceSlowRequest,
    TraceSlowResponse,
    { overMs, forMs },
    forMs + TRACE_RESPONSE_MS,
  );
  if (response === null) return null;
  const apiOf = (key: number) => (key === 0 ? "produce" : "fetch");
  return {
    ...resultOf(response),
    kinds: response.kinds.map(({ apiKey, held, ...kind }) => ({
      api: apiOf(apiKey),
      ...kind,
      count: Number(kind.count),
      slow: Number(kind.slow),
      heldUp: held,
    })),
    requests: response.requests.map(({ apiKey, partition, follower, ...request }) => ({
      api: apiOf(apiKey),
      ...request,
      atMs: Number(request.atMs),
      bytes: Number(request.bytes),
      partition: partition < 0 ? null : partition,
      follower: follower < 0 ? null : follower,
    })),
  };
}
