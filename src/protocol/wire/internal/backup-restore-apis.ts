/**
 * Kontiki APIs for `kontiki backup` and `restore`. They are not listed in ApiVersions, and a broker that does not
 * support them closes the connection.
 */
import { array, defaults, int16, int32, nullable, request, response, string, struct } from "../message.js";

const outcome = { throttleTimeMs: int32(), errorCode: int16(), errorMessage: defaults(null, nullable(string())) };

const HOLD_COMMITS = { key: 31_010, versions: [0, 0], flexibleSince: null } as const;

export const HoldCommitsRequest = request(HOLD_COMMITS, {
  // How long to delay transaction commits. 0 releases this connection's hold. A negative value only waits up to
  // `-forMs` for pending transaction markers.
  forMs: int32(),
});

export const HoldCommitsResponse = response(HOLD_COMMITS, {
  ...outcome, // REQUEST_TIMED_OUT: markers were not written in time, or the hold had expired
  partitionCount: int32(), // the partition count of __transaction_state, or 0 if it does not exist
  coordinated: array(struct({ partition: int32(), leaderEpoch: int32() })), // the partitions that this broker leads
});

const credentials = array(struct({
  user: string(),
  mechanism: string(),
  credential: string(), // as Kafka stores it: salt=…,stored_key=…,server_key=…,iterations=…
}));

const EXPORT_CREDENTIALS = { key: 31_011, versions: [0, 0], flexibleSince: null } as const;

export const ExportCredentialsRequest = request(EXPORT_CREDENTIALS, {});
export const ExportCredentialsResponse = response(EXPORT_CREDENTIALS, { ...outcome, credentials });

const IMPORT_CREDENTIALS = { key: 31_012, versions: [0, 0], flexibleSince: null } as const;

export const ImportCredentialsRequest = request(IMPORT_CREDENTIALS, { credentials });
export const ImportCredentialsResponse = response(IMPORT_CREDENTIALS, outcome); // reports the first error
