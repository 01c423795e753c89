/**
 * ReplaceLogDir, a Kontiki API: makes a broker use an empty disk that has replaced a failed disk. It is not listed in
 * ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, defaults, int16, int32, nullable, request, response, string, struct } from "../message.js";

const REPLACE_LOG_DIR = { key: 31_002, versions: [0, 0], flexibleSince: null } as const;

const partitions = array(struct({ topic: string(), partition: int32() }));

export const ReplaceLogDirRequest = request(REPLACE_LOG_DIR, {
  path: string(), // as reported by DescribeLogDirs
});

export const ReplaceLogDirResponse = response(REPLACE_LOG_DIR, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  replicas: partitions, // the replicas that will be fetched again
  leaderless: partitions, // the replicas that have no leader to fetch from
});
