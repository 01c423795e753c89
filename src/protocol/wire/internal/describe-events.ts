/** DescribeEvents, an API of Kontiki: what has happened to nodes and partitions, and why. Like TraceSlow, it is not listed in ApiVersions. */
import { bool, bytes, defaults, int16, int32, int64, nullable, request, response, string, type Infer } from "../schema.js";

const DESCRIBE_EVENTS = { key: 31_030, versions: [0, 0], flexibleSince: null } as const;

export const DescribeEventsRequest = request(DESCRIBE_EVENTS, {
  topic: defaults(null, nullable(string())),
  partition: defaults(-1, int32()),
  node: defaults(-1, int32()),
  ofNodes: defaults(true, bool()),
  ofPartitions: defaults(true, bool()),
  sinceMs: int64(), // ms since 1970
  limit: defaults(200, int32()),
  ownOnly: bool(), // between brokers: what this one has noted itself
});
export type DescribeEventsRequest = Infer<typeof DescribeEventsRequest>;

export const DescribeEventsResponse = response(DESCRIBE_EVENTS, {
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  json: bytes(), // platform/base/events.ts: each kind of event has fields of its own, and builds add kinds
});
