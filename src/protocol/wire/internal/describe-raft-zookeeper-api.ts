/**
 * DescribeCoordination, a Kontiki API for the console's diagrams: the quorum's roles, terms, votes and log positions,
 * or a broker's view of ZooKeeper. It is not listed in ApiVersions, and a broker that does not support it closes the
 * connection.
 */
import { bool, bytes, defaults, int16, int32, nullable, request, response, string } from "../message.js";

const DESCRIBE_COORDINATION = { key: 31_013, versions: [0, 0], flexibleSince: null } as const;

export const DescribeCoordinationRequest = request(DESCRIBE_COORDINATION, {
  asksCoordinator: bool(), // if false, the broker reports only its local state
});

export const DescribeCoordinationResponse = response(DESCRIBE_COORDINATION, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  report: defaults(null, nullable(bytes())), // JSON: a BrokerReport of protocol/reports/raft-zookeeper-status.ts
});
