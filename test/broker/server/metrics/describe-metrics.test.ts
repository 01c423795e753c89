/** Which of a node's metrics DescribeMetrics shows to a client. */
import { expect, test } from "vitest";
import { TimeSlices } from "../../../../src/platform/world/time-slices.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { metricsFor } from "../../../../src/broker/server/metrics/describe-metrics.js";
import type { Metric } from "../../../../src/broker/server/metrics/build-and-metrics-types.js";
import { errorCode } from "../../../../src/protocol/wire/errors.js";
import { type Labels, samples } from "../../../../src/platform/world/metrics-interface.js";

const metric = (name: string, ...rows: readonly (readonly [Labels, number])[]): Metric => ({ name, ...samples(rows) });

/** @param rights tests a permission, written as `operation type name` */
async function described(metrics: readonly Metric[], rights: (right: string) => boolean, seriesMax = 10) {
  const report = { version: "1", runtime: "v1", system: "", cores: 1, memoryMb: 1, metrics };
  const reports = { own: () => Promise.resolve(report), ofController: () => Promise.resolve("none") };
  const slices = new TimeSlices({ nowMs: () => 0, yield: () => Promise.resolve() }, () => undefined);
  const services = { nodeId: nodeId(1), reporting: { reports }, world: { slices } };
  const may = (...words: readonly string[]) => rights(words.join(" "));
  return (await metricsFor(services, { nodeId: -1, seriesMax }, { may, could: may })).body;
}

test("DescribeMetrics needs DESCRIBE_CONFIGS on the cluster", async () => {
  const body = await described([metric("up", [{}, 1])], (right) => right !== "describe-configs cluster");
  expect(body?.errorCode).toBe(errorCode("CLUSTER_AUTHORIZATION_FAILED"));
  expect(body?.metrics).toBeUndefined();
});

test("DescribeMetrics names no topic or group that the client may not describe, and nothing that clients have pushed", async () => {
  const odd = 'a "b"\\\n,topic="open';
  const rights = ["describe-configs cluster", "describe topic open", `describe group ${odd}`];
  const metrics = [
    metric("bytes", [{}, 1], [{ topic: "open" }, 2], [{ topic: "closed" }, 3]),
    metric(
      "lag",
      [{ consumergroup: odd, topic: "open" }, 4],
      [{ consumergroup: odd, topic: "closed" }, 5],
      [{ consumergroup: "closed", topic: "open" }, 6],
    ),
    metric("held", [{ group: "closed" }, 7]),
    metric("kafka_client_producer_errors", [{ subject: "closed" }, 8]),
  ];
  const body = await described(metrics, (right) => rights.includes(right));
  const shown = body?.metrics?.map(({ name, count, series }) => [name, count, series?.map(({ value }) => value)]);
  expect(shown).toEqual([
    ["bytes", 2, [1, 2]],
    ["lag", 1, [4]],
  ]);
});

test("DescribeMetrics returns the largest of 20,000 series, and the total count", async () => {
  const rows = Array.from({ length: 20_000 }, (_, i) => [{ topic: `t${i}` }, (i * 7_919) % 20_000] as const);
  const [found] = (await described([{ name: "size", ...samples(rows) }], () => true, 3))?.metrics ?? [];
  expect([found?.count, found?.series?.map(({ value }) => value)]).toEqual([20_000, [19_999, 19_998, 19_997]]);
});
