/**
 * DescribeCoordination, an API of Kontiki for the console's pictures: roles, terms, votes and log positions of the quorum, or what a broker sees of ZooKeeper. It is not listed in
 * ApiVersions, and a broker that does not know it closes the connection.
 */
import { bool, bytes, defaults, int16, int32, nullable, request, response, string } from "../schema.js";

const DESCRIBE_COORDINATION = { key: 31_013, versions: [0, 0], flexibleSince: null } as const;

export const DescribeCoordinationRequest = request(DESCRIBE_COORDINATION, {
  asksCoordinator: bool(), // false: only what this broker knows of itself
});

export const DescribeCoordinationResponse = response(DESCRIBE_COORDINATION, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  report: defaults(null, nullable(bytes())), // JSON: a BrokerReport of protocol/reports/coordinator-report.ts
});
