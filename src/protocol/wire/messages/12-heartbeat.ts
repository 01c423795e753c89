/**
 * Heartbeat, Kafka protocol key 12. A member reports that it is alive, and learns of a rebalance.
 *
 *   v1  throttle time
 *   v2  throttling after the response
 *   v3  static members (KIP-345)
 *   v4  flexible
 */
import { defaults, ignorable, int16, int32, nullable, request, response, since, string } from "../message.js";

export const HeartbeatRequest = request({ key: 12, versions: [0, 4], flexibleSince: 4 }, {
  groupId: string(),
  generationId: int32(), // the generation that the member joined
  memberId: string(),
  groupInstanceId: since(3, defaults(null, nullable(string()))), // static membership
});

export const HeartbeatResponse = response({ key: 12, versions: [0, 4], flexibleSince: 4 }, {
  throttleTimeMs: ignorable(since(1, int32())),
  errorCode: int16(),
});
