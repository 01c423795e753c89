/**
 * AppendCopied, a Kontiki API: appends batches from another cluster at their original offsets, provided that the log
 * end offset is as the client expects. It is not listed in ApiVersions, and a broker that does not support it closes
 * the connection.
 */
import { array, defaults, int16, int32, int64, nullable, records, request, response, string, struct, uuid, type Infer } from "../message.js";

const APPEND_COPIED = { key: 31_001, versions: [0, 0], flexibleSince: null } as const;

export const AppendCopiedRequest = request(APPEND_COPIED, {
  timeoutMs: int32(), // how long to wait for replication to the ISR
  partitions: array(struct({
    topicId: uuid(),
    partition: int32(),
    records: nullable(records()), // contiguous batches starting at the log end offset; null only queries that offset
  })),
});

export const AppendCopiedResponse = response(APPEND_COPIED, {
  throttleTimeMs: int32(),
  errorCode: int16(), // UNSUPPORTED_VERSION: the cluster's feature level is too low
  errorMessage: defaults(null, nullable(string())),
  partitions: array(struct({ // in the order of the request
    errorCode: int16(), // OFFSET_OUT_OF_RANGE: unexpected log end offset, so nothing was appended
    errorMessage: nullable(string()),
    logStartOffset: int64(), // -1 on error
    logEndOffset: int64(), // all earlier records are committed; -1 on error
  })),
});
export type AppendCopiedResponse = Infer<typeof AppendCopiedResponse>;
