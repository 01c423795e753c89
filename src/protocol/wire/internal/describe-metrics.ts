/**
 * DescribeMetrics, an API of Kontiki for `kontiki bundle`: the build and the metrics of one node, without its HTTP port. It is not listed in ApiVersions, and a broker that
 * does not know it closes the connection.
 */
import { array, defaults, float64, int16, int32, nullable, request, response, string, struct, type Infer } from "../schema.js";

const DESCRIBE_METRICS = { key: 31_014, versions: [0, 0], flexibleSince: null } as const;

export const DescribeMetricsRequest = request(DESCRIBE_METRICS, {
  nodeId: defaults(-1, int32()), // -1: this broker; else a controller without a broker, which no client can reach
  seriesMax: int32(), // of each metric
});

export const DescribeMetricsResponse = response(DESCRIBE_METRICS, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  version: string(), // of Kontiki
  runtime: string(), // the version of Node
  system: string(), // name, release and processor
  cores: int32(),
  memoryMb: int32(),
  metrics: array(struct({
    name: string(),
    count: int32(), // series that the client may see, of which the largest follow
    series: array(struct({
      labels: string(), // as Prometheus reads them: {topic="orders"}, or nothing
      value: float64(),
    })),
  })),
});
export type DescribeMetricsResponse = Infer<typeof DescribeMetricsResponse>;
