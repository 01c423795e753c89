/**
 * Authenticates inter-broker connections without a custom API. The first request is ApiVersions with `REPLICA_SOFTWARE`
 * as the software name, and the hex-encoded session token from the controller as the software version. A Fetch with a
 * replica id is rejected on any other connection.
 */
export const REPLICA_SOFTWARE = "kontiki-replica";

export function tokenAsVersion(token: string): string {
  return Buffer.from(token, "utf8").toString("hex");
}

export function versionAsToken(version: string): string {
  return Buffer.from(version, "hex").toString("utf8");
}
