/**
 * RestoreTier, a Kontiki API for `kontiki tier`, which uses the broker's access to the bucket. It is not listed in
 * ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, bool, bytes, defaults, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

const RESTORE_TIER = { key: 31_006, versions: [0, 0], flexibleSince: null } as const;

export const RestoreTierRequest = request(RESTORE_TIER, {
  operation: string(), // a key of TierReports (restore-tier-reports.ts)
  validateOnly: bool(), // create, claim, claim-sources, free
  after: string(), // list: the previous page's `next`; inspect: chosen cluster ids and manifests, separated by commas
  prefix: string(), // all but list, claim and free
  partition: int32(), // inspect, repair, discard
  manifests: array(string()), // repair: the inspected id; create: one per partition, empty if it has none
  topic: string(), // the topic to create or repair
  replicationFactor: defaults(-1, int16()), // create; -1 for the stored one
  configs: array(struct({ name: string(), value: string() })), // create: overrides the stored settings
});
export type RestoreTierRequest = Infer<typeof RestoreTierRequest>;

export const RestoreTierResponse = response(RESTORE_TIER, {
  throttleTimeMs: int32(),
  errorCode: int16(), // POLICY_VIOLATION: the message says why the bucket or the log does not allow the operation
  errorMessage: defaults(null, nullable(string())),
  report: bytes(), // JSON
});
