/**
 * TraceSlow, an API of Kontiki: for a while, a broker records where its slowest requests spend their time, and returns them. Its key lies far above Kafka's. It is not
 * listed in ApiVersions, since some clients index arrays by key. A broker that does not know it closes the connection, as for every unknown key.
 */
import { array, bool, defaults, float64, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../schema.js";

const TRACE_SLOW = { key: 31_000, versions: [0, 0], flexibleSince: null } as const;

export const TraceSlowRequest = request(TRACE_SLOW, {
  forMs: int32(), // 0: record nothing, and respond at once
  overMs: float64(), // the least duration of a slow request
});

/** In ms. Syncs of the leader and of its followers run at the same time: both are counted from the write. */
const stages = {
  queueMs: float64(), // waiting for earlier requests of its connection, before processing or before sending the response
  logMs: float64(), // produce: checked and written; fetch: read
  syncMs: float64(),
  followersMs: float64(), // until the last in-sync replica had synced it
  answerMs: float64(), // from there to the response
  sendMs: float64(), // until the kernel had accepted all of it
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
    held: struct(stages), // sum of all slow requests; of concurrent syncs, only the later one
  })),
  requests: array(struct({ // the slowest, slowest first
    apiKey: int16(),
    atMs: int64(), // ms since 1970, when it was received
    clientId: nullable(string()),
    host: string(),
    topic: string(), // of the slowest partition, or the one with the most bytes; "" if there was none
    partition: int32(),
    partitions: int32(), // number of partitions in the request
    bytes: int64(),
    totalMs: float64(),
    isOpen: bool(), // still in progress
    stages: struct(stages),
    follower: defaults(-1, int32()), // the slowest one; -1 if it did not wait for any
    pausedMs: float64(), // garbage collection meanwhile
    busyMs: float64(), // other work of the event loop meanwhile
  })),
});
export type TraceSlowResponse = Infer<typeof TraceSlowResponse>;
