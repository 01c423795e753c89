/**
 * AppendCopied, an API of Kontiki: appends batches of another cluster at the offsets that they have there, if the log ends where the client expects. Like TraceSlow it is not
 * listed in ApiVersions, and a broker that does not know it closes the connection.
 */
import { array, defaults, int16, int32, int64, nullable, records, request, response, string, struct, uuid, type Infer } from "../schema.js";

const APPEND_COPIED = { key: 31_001, versions: [0, 0], flexibleSince: null } as const;

export const AppendCopiedRequest = request(APPEND_COPIED, {
  timeoutMs: int32(), // for all in-sync replicas to have the batches
  partitions: array(struct({
    topicId: uuid(),
    partition: int32(),
    records: nullable(records()), // whole batches without a gap, the first at the log's end; null: only asks for that end
  })),
});

export const AppendCopiedResponse = response(APPEND_COPIED, {
  throttleTimeMs: int32(),
  errorCode: int16(), // UNSUPPORTED_VERSION: the cluster's feature level is too low
  errorMessage: defaults(null, nullable(string())),
  partitions: array(struct({ // in the order of the request
    errorCode: int16(), // OFFSET_OUT_OF_RANGE: the log ends elsewhere, and nothing was appended
    errorMessage: nullable(string()),
    logStartOffset: int64(), // -1 on error
    logEndOffset: int64(), // all below it is committed; -1 on error
  })),
});
export type AppendCopiedResponse = Infer<typeof AppendCopiedResponse>;
