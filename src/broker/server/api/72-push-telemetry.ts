/**
 * PushTelemetry, version 0 (KIP-714): receives a client's metrics.
 *
 * Needs no permission. Only metrics that match one of the client's subscriptions are stored.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { identityOf } from "../telemetry/subscriptions.js";

/** Reserved UUIDs, which Kafka never assigns. */
const RESERVED: readonly string[] = [NO_UUID, "AAAAAAAAAAAAAAAAAAAAAQ"];

export const pushTelemetry = handler("PushTelemetry", ({ telemetry }, request, context) => {
  const id = request.clientInstanceId;
  const error = RESERVED.includes(id) ? "INVALID_REQUEST" : telemetry.push(request, identityOf(id, context));
  return { body: { errorCode: errorCode(error) } };
});
