/** SASL authentication metrics, named like Kafka's exported JMX metrics. Reported only for SASL listeners. */
import type { AuthenticationCounts } from "../../broker/server/sasl/authentication-counts.js";
import { samples, type Meter, type MetricType } from "../../platform/world/metrics-interface.js";

export function observeAuthentication(meter: Meter, listeners: ReadonlyMap<string, AuthenticationCounts>): void {
  const observe = (name: string, help: string, of: (counts: AuthenticationCounts) => number, type?: MetricType) =>
    meter.observe(
      `kafka_server_socket_server_metrics_${name}`,
      help,
      () => samples(Array.from(listeners, ([listener, counts]) => [{ listener }, of(counts)])),
      {},
      type,
    );
  observe("successful_authentication_total", "Connections whose client has authenticated.", (one) => one.succeeded);
  observe("failed_authentication_total", "Connections closed because authentication failed.", (one) => one.failed);
  observe(
    "successful_reauthentication_total",
    "Successful re-authentications.",
    (one) => one.succeededReauthentications,
  );
  observe(
    "failed_reauthentication_total",
    "Connections closed because re-authentication failed.",
    (one) => one.failedReauthentications,
  );
  observe("reauthentication_latency_avg", "Average duration of a re-authentication in milliseconds.", (one) =>
    one.succeededReauthentications === 0 ? 0 : one.reauthenticationMs / one.succeededReauthentications,
  );
  observe(
    "reauthentication_latency_max",
    "Longest re-authentication in milliseconds.",
    (one) => one.reauthenticationMaxMs,
  );
  observe(
    "expired_connections_killed_count",
    "Connections closed because their session had expired.",
    (one) => one.expired,
    "counter",
  );
}
