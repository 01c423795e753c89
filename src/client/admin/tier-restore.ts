/** Sends the requests of `kontiki tier`. */
import { addressText } from "../../platform/world/host-port-format.js";
import {
  familyOf,
  type StoredPartition,
  type StoredPrefix,
  type TierReports,
} from "../../protocol/wire/internal/restore-tier-reports.js";
import { RestoreTierRequest, RestoreTierResponse } from "../../protocol/wire/internal/restore-tier-api.js";
import { errorOf, permissionOn } from "../cluster/error-responses.js";
import { UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { resultOf } from "./results.js";

export { familyOf };
export type { StoredPartition, StoredPrefix, TierReports };

/** Long, because one request lists all objects of a partition. */
const REQUEST_MS = 1_800_000;

/** @throws UserError; Retriable if the broker does not lead the partition */
export async function askTier<Operation extends keyof TierReports>(
  broker: KafkaClient,
  operation: Operation,
  fields: Partial<RestoreTierRequest>,
): Promise<TierReports[Operation]> {
  const response = await broker.askOwn(RestoreTierRequest, RestoreTierResponse, { ...fields, operation }, REQUEST_MS);
  const what = `cannot ${operation === "claim-sources" ? "claim" : operation} ${fields.topic ?? "the bucket"}`;
  if (response === null)
    throw new UserError(
      `${what}: ${addressText(broker.address)} has closed the connection; if it runs an older version, upgrade it`,
    );
  const { error, message } = resultOf(response);
  if (error === "NONE") return JSON.parse(Buffer.from(response.report).toString()) as TierReports[Operation];
  const failure = errorOf(what, response, permissionOn(broker, "cluster", "alter"));
  throw error === "POLICY_VIOLATION" ? new UserError(`${what}: ${message}`, failure.fault) : failure;
}
