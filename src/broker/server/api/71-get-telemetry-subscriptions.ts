/**
 * GetTelemetrySubscriptions, version 0 (KIP-714): tells a client which of its metrics to push, and gives it an instance
 * id if it has none.
 *
 * Needs no permission. Unlike Kafka, it requests cumulative sums instead of deltas, because Prometheus expects them and
 * they stay correct when a client switches to another broker.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { identityOf } from "../telemetry/subscriptions.js";
import { ACCEPTED_CODECS } from "../telemetry/client-telemetry.js";

export const getTelemetrySubscriptions = handler("GetTelemetrySubscriptions", (services, request, context) => {
  const { telemetry, world } = services;
  const clientInstanceId = request.clientInstanceId === NO_UUID ? world.random.uuid() : request.clientInstanceId;
  const subscribed = telemetry.subscribe(clientInstanceId, identityOf(clientInstanceId, context));
  if (subscribed === null) return { body: { errorCode: errorCode("THROTTLING_QUOTA_EXCEEDED") } };
  return {
    body: {
      clientInstanceId,
      subscriptionId: subscribed.subscriptionId,
      acceptedCompressionTypes: ACCEPTED_CODECS,
      pushIntervalMs: subscribed.intervalMs,
      telemetryMaxBytes: telemetry.maxBytes,
      deltaTemporality: false,
      requestedMetrics: subscribed.metrics,
    },
  };
});
