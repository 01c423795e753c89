/**
 * How a broker identifies itself on a connection to another one: its first request is ApiVersions with our software name, and as the version the session token
 * from the controller, in hex. This needs no API of our own. A Fetch that names a replica is rejected on any other connection.
 */
export const REPLICA_SOFTWARE = "kontiki-replica";

export function tokenAsVersion(token: string): string {
  return Buffer.from(token, "utf8").toString("hex");
}

export function versionAsToken(version: string): string {
  return Buffer.from(version, "hex").toString("utf8");
}
