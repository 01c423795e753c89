/**
 * A batch can become invalid between a lost response and its retry, because it ages or the topic's settings change.
 * A rejection would tell the client that the stored records were not written, and it may then send them again with
 * other sequences.
 */
import { isIntact } from "../../../protocol/records/batch.js";
import type { Validated } from "../../../protocol/records/validate-produced-batch.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { PartitionLog } from "../../log/partition-log.js";
import { idempotentHeader } from "./rejected-sequences.js";

type Rejected = Extract<Validated, { readonly ok: false }>;

const DEPENDS_ON_SETTINGS: ReadonlySet<ErrorName> = new Set([
  "MESSAGE_TOO_LARGE",
  "INVALID_TIMESTAMP",
  "INVALID_RECORD",
]);

/** The result must reach the log synchronously, which then answers it as a duplicate instead of appending it. */
export function exemptRetry(result: Rejected, records: Uint8Array, log: Pick<PartitionLog, "producers">): Validated {
  if (!DEPENDS_ON_SETTINGS.has(result.error)) return result;
  const header = idempotentHeader(records);
  const isRetry =
    header?.bytes === records.length && log.producers.hasBatch(header) && isIntact(records, 0, header.bytes);
  return isRetry ? { ok: true, batch: records, header } : result;
}
