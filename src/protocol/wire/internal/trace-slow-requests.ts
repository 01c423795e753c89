/**
 * TraceSlow, a Kontiki API: the broker traces requests for a given period, and returns a time breakdown of the slowest.
 * Its key is far above Kafka's, and is not listed in ApiVersions because some clients index arrays by API key. A broker
 * that does not support it closes the connection, as for any unknown key.
 */
import { array, bool, defaults, float64, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../message.js";

const TRACE_SLOW = { key: 31_000, versions: [0, 0], flexibleSince: null } as const;

export const TraceSlowRequest = request(TRACE_SLOW, {
  forMs: int32(), // how long to trace; 0 responds immediately
  overMs: float64(), // the minimum duration of a slow request
});

/** The duration of each stage. The leader and its followers sync concurrently, so both times start at the write. */
const stages = {
  // Waiting for earlier requests of its connection, before processing or before sending the response.
  queueMs: float64(),
  logMs: float64(), // validating and writing for Produce, or reading for Fetch
  syncMs: float64(),
  followersMs: float64(), // until the last in-sync replica had synced the records
  answerMs: float64(), // from the last sync until the response was ready
  sendMs: float64(), // until the kernel had accepted the whole response
};

export const TraceSlowResponse = response(TRACE_SLOW, {
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  kinds: array(struct({
    apiKey: int16(), // 0 produce, 1 fetch of a consumer
    count: int64(),
    p50Ms: float64(),
    p99Ms: float64(),
    maxMs: float64(),
    slow: int64(),
    held: struct(stages), // totals over all slow requests; only the slower of the concurrent syncs counts
  })),
  requests: array(struct({ // the slowest requests, slowest first
    apiKey: int16(),
    atMs: int64(), // when the request was received, in ms since 1970
    clientId: nullable(string()),
    host: string(),
    topic: string(), // the topic of the slowest partition or the one with the most bytes; "" if there was none
    partition: int32(),
    partitions: int32(), // number of partitions in the request
    bytes: int64(),
    totalMs: float64(),
    isOpen: bool(), // still in progress
    stages: struct(stages),
    follower: defaults(-1, int32()), // the slowest follower; -1 if the request waited for none
    pausedMs: float64(), // the time spent in garbage collection during the request
    busyMs: float64(), // the time that the event loop spent on other work during the request
  })),
});
export type TraceSlowResponse = Infer<typeof TraceSlowResponse>;
