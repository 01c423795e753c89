/** The metric names and labels that Kafka quota dashboards query. */
import { expect, test } from "vitest";
import { HostMeter } from "../../../src/platform/host/metrics/host-meter.js";
import { prometheusText } from "../../../src/platform/host/metrics/prometheus.js";
import { observeQuotas } from "../../../src/node/metrics/quota-metrics.js";
import { quotasWith, requestOf, TestClock } from "../../broker/server/quotas/quota-clients.js";

async function read(clock: TestClock, quotas: ReturnType<typeof quotasWith>): Promise<readonly string[]> {
  const meter = new HostMeter();
  observeQuotas(meter, quotas, { nowMs: () => clock.now });
  return Buffer.concat(await prometheusText([await meter.scrape()]))
    .toString()
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

test("clients with a quota are reported with their rate and throttle time", async () => {
  const clock = new TestClock();
  const quotas = quotasWith(clock, [
    { user: "alice", producer_byte_rate: 100 },
    { client: null, consumer_byte_rate: 1_000, request_percentage: 10 },
  ]);
  const request = requestOf("alice", 'a "b"\n');
  quotas.settle(request, { producedBytes: 2_000, spentMs: 100, hasResponse: true });
  expect(quotas.withholds(request, 500)).toBe(false);
  quotas.settle(requestOf("bob", "c"), { producedBytes: 5, spentMs: 0, hasResponse: true });
  expect([...(await read(clock, quotas))].sort()).toEqual([
    'kafka_server_fetch_byte_rate{user="",client_id="a \\"b\\"\\n"} 50',
    'kafka_server_fetch_throttle_time{user="",client_id="a \\"b\\"\\n"} 0',
    'kafka_server_produce_byte_rate{user="alice",client_id=""} 200',
    'kafka_server_produce_throttle_time{user="alice",client_id=""} 10000',
    'kafka_server_request_request_time{user="",client_id="a \\"b\\"\\n"} 1',
    'kafka_server_request_request_time{user="",client_id="c"} 0',
    'kafka_server_request_throttle_time{user="",client_id="a \\"b\\"\\n"} 0',
    'kafka_server_request_throttle_time{user="",client_id="c"} 0',
  ]);
});

test("no metrics are reported without quotas, and at most 500 clients with quotas", async () => {
  const clock = new TestClock();
  expect(await read(clock, quotasWith(clock, []))).toEqual([]);
  const quotas = quotasWith(clock, [{ client: null, producer_byte_rate: 1 }]);
  for (let i = 0; i < 2_000; i++)
    quotas.settle(requestOf("alice", String(i)), { producedBytes: 1, spentMs: 0, hasResponse: true });
  expect(await read(clock, quotas)).toHaveLength(2 * 500);
});
