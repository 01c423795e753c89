/**
 * GetTelemetrySubscriptions, Kafka protocol key 71. A client asks which of its metrics to push, and how often
 * (KIP-714).
 */
import { array, bool, int16, int32, int8, request, response, string, uuid, type Infer } from "../message.js";

export const GetTelemetrySubscriptionsRequest = request({ key: 71, versions: [0, 0], flexibleSince: 0 }, {
  clientInstanceId: uuid(), // zero in the first request: the broker assigns one
});
export type GetTelemetrySubscriptionsRequest = Infer<typeof GetTelemetrySubscriptionsRequest>;

export const GetTelemetrySubscriptionsResponse = response({ key: 71, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  clientInstanceId: uuid(), // assigned by the broker if the request had zero
  subscriptionId: int32(),
  acceptedCompressionTypes: array(int8()),
  pushIntervalMs: int32(),
  telemetryMaxBytes: int32(),
  deltaTemporality: bool(),
  requestedMetrics: array(string()), // metric name prefixes; an empty list requests none, and "*" all
});
export type GetTelemetrySubscriptionsResponse = Infer<typeof GetTelemetrySubscriptionsResponse>;
