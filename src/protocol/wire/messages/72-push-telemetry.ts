/** PushTelemetry, Kafka protocol key 72. A client sends its metrics (KIP-714). */
import { bool, bytes, int16, int32, int8, request, response, uuid, type Infer } from "../message.js";

export const PushTelemetryRequest = request({ key: 72, versions: [0, 0], flexibleSince: 0 }, {
  clientInstanceId: uuid(),
  subscriptionId: int32(),
  terminating: bool(), // the client's final push, which may be sent before the push interval has elapsed
  compressionType: int8(),
  metrics: bytes(), // an OpenTelemetry MetricsData message
});
export type PushTelemetryRequest = Infer<typeof PushTelemetryRequest>;

export const PushTelemetryResponse = response({ key: 72, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
});
export type PushTelemetryResponse = Infer<typeof PushTelemetryResponse>;
