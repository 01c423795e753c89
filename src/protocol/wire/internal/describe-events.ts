/**
 * DescribeEvents, a Kontiki API: the event history of nodes and partitions, with causes. It is not listed in
 * ApiVersions.
 */
import { bool, bytes, defaults, int16, int32, int64, nullable, request, response, string, type Infer } from "../message.js";

const DESCRIBE_EVENTS = { key: 31_030, versions: [0, 0], flexibleSince: null } as const;

export const DescribeEventsRequest = request(DESCRIBE_EVENTS, {
  topic: defaults(null, nullable(string())),
  partition: defaults(-1, int32()),
  node: defaults(-1, int32()),
  ofNodes: defaults(true, bool()),
  ofPartitions: defaults(true, bool()),
  sinceMs: int64(), // ms since 1970
  limit: defaults(200, int32()),
  ownOnly: bool(), // used between brokers to request only the locally recorded events
});
export type DescribeEventsRequest = Infer<typeof DescribeEventsRequest>;

export const DescribeEventsResponse = response(DESCRIBE_EVENTS, {
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  // See platform/base/cluster-event-types.ts; JSON because each event kind has its own fields, and new kinds appear.
  json: bytes(),
});
