/**
 * DescribeMetrics, a Kontiki API for `kontiki bundle`: one node's version and metrics, without using its HTTP port. It
 * is not listed in ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, defaults, float64, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

const DESCRIBE_METRICS = { key: 31_014, versions: [0, 0], flexibleSince: null } as const;

export const DescribeMetricsRequest = request(DESCRIBE_METRICS, {
  nodeId: defaults(-1, int32()), // -1 for this broker, or a controller-only node, which clients cannot reach
  seriesMax: int32(), // the maximum number of series per metric
});

export const DescribeMetricsResponse = response(DESCRIBE_METRICS, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  version: string(), // the Kontiki version
  runtime: string(), // the version of Node
  system: string(), // the operating system's name and release, and the CPU architecture
  cores: int32(),
  memoryMb: int32(),
  metrics: array(struct({
    name: string(),
    count: int32(), // the number of series visible to the client; `series` lists the largest
    series: array(struct({
      labels: string(), // in Prometheus format, such as {topic="orders"}; may be empty
      value: float64(),
    })),
  })),
});
export type DescribeMetricsResponse = Infer<typeof DescribeMetricsResponse>;
