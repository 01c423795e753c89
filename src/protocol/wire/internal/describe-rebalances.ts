/**
 * DescribeRebalances, a Kontiki API for `kontiki explain`: a group's rebalance history and member activity. It is not
 * listed in ApiVersions, and a broker that does not support it closes the connection.
 *
 * protocol/reports/rebalance-history-types.ts documents the fields. Times and durations are in milliseconds, and -1
 * means null.
 */
import { array, defaults, float64, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

const DESCRIBE_REBALANCES = { key: 31_031, versions: [0, 0], flexibleSince: null } as const;

export const DescribeRebalancesRequest = request(DESCRIBE_REBALANCES, {
  groupId: string(),
});

// An optional member, encoded as an array of at most one element.
const member = () => array(struct({ memberId: string(), clientId: string(), clientHost: string() }));

export const DescribeRebalancesResponse = response(DESCRIBE_REBALANCES, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  nowMs: float64(),
  sinceMs: float64(),
  state: string(),
  lastCommitMs: float64(),
  rebalances: array(struct({ // the newest first
    startedMs: float64(),
    tookMs: float64(),
    generation: int32(),
    members: int32(),
    causes: array(struct({
      atMs: float64(),
      reason: string(),
      member: member(),
      detail: string(), // the topic that has changed, or the reason that the member's client gave
    })),
    causesLeftOut: int32(),
    waitedFor: member(),
  })),
  members: array(struct({
    memberId: string(),
    clientId: string(),
    clientHost: string(),
    awaited: string(), // empty unless a rebalance is waiting for this member
    removedInMs: float64(),
    dueInMs: float64(),
    sinceMs: float64(),
    lastHeartbeatMs: float64(),
    lastCommitMs: float64(),
    lastProgressMs: float64(),
    commitIntervalMs: float64(),
    recordsPerSecond: float64(),
  })),
});
export type DescribeRebalancesResponse = Infer<typeof DescribeRebalancesResponse>;
