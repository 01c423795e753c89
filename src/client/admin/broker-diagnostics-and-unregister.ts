/** Unregisters brokers, and reads the events, metrics and slow requests of Kontiki nodes. */
import type { EventFilter, EventsView } from "../../platform/base/cluster-event-types.js";
import { DescribeEventsRequest, DescribeEventsResponse } from "../../protocol/wire/internal/describe-events.js";
import { DescribeMetricsRequest, DescribeMetricsResponse } from "../../protocol/wire/internal/describe-metrics.js";
import { TraceSlowRequest, TraceSlowResponse } from "../../protocol/wire/internal/trace-slow-requests.js";
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from "../../protocol/wire/messages/64-unregister-broker.js";
import { UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { type Result, resultOf } from "./results.js";

/** How long to wait for the response after the tracing period has ended. */
const TRACE_RESPONSE_MS = 30_000;

export const canUnregisterBrokers = (client: KafkaClient): boolean => client.speaks(UnregisterBrokerRequest);

export async function unregisterBroker(client: KafkaClient, id: number): Promise<Result> {
  return resultOf(await client.ask(UnregisterBrokerRequest, UnregisterBrokerResponse, { brokerId: id }));
}

/**
 * Reads recent cluster events with a Kontiki-specific API. Any broker collects them from all nodes, even without a
 * quorum. An unresponsive node delays the response by a second.
 *
 * @throws UserError if the user lacks DESCRIBE on the resources in the filter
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
  return JSON.parse(Buffer.from(response.json).toString()) as EventsView; // A Kontiki broker wrote this JSON.
}

export interface NodeMetrics extends Result {
  /** The Kontiki version. */
  readonly version: string;
  /** The Node.js version. */
  readonly runtime: string;
  readonly system: string;
  readonly cores: number;
  readonly memoryMb: number;
  readonly metrics: readonly Metric[];
}

export interface Metric {
  readonly name: string;
  /** The metric's total number of series. `series` contains only the largest. */
  readonly count: number;
  /** `labels` are in Prometheus's form, such as {topic="orders"}, or empty. */
  readonly series: readonly { readonly labels: string; readonly value: number }[];
}

/** A Kontiki-specific API. @param options `nodeId` is this broker, or a controller-only node */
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
  /** The slow requests, slowest first. */
  readonly requests: readonly SlowRequest[];
}

export interface RequestStatistics {
  readonly api: "produce" | "fetch";
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly slow: number;
  /** The time per stage, summed over all slow requests. If fsyncs overlap, only the one that finishes later counts. */
  readonly heldUp: Stages;
}

/**
 * The time that a request spent in each stage. Leader and follower fsyncs overlap, and both are measured from the
 * write.
 */
export type Stages = { readonly [stage in `${"queue" | "log" | "sync" | "followers" | "answer" | "send"}Ms`]: number };

export interface SlowRequest {
  readonly api: "produce" | "fetch";
  /** When the broker received the request. */
  readonly atMs: number;
  readonly clientId: string | null;
  readonly host: string;
  /** The topic of the request's slowest or largest partition, or "" if the request had no partitions. */
  readonly topic: string;
  readonly partitions: number;
  readonly bytes: number;
  readonly totalMs: number;
  /** Whether the request is still in progress. */
  readonly isOpen: boolean;
  readonly stages: Stages;
  /** The time spent during the request on garbage collection (`pausedMs`) and on other event loop work (`busyMs`). */
  readonly pausedMs: number;
  readonly busyMs: number;
  readonly partition: number | null;
  /** The slowest follower, or null if the request did not wait for followers. */
  readonly follower: number | null;
}

export interface TraceOptions {
  /** The minimum duration of a slow request. */
  readonly overMs: number;
  /** How long to trace. With 0, the broker responds immediately, which tests whether it supports tracing. */
  readonly forMs: number;
}

/** A Kontiki-specific API that makes the broker record where its slowest requests spend their time. */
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
