import { expect, test } from "vitest";
import type { GroupSummary } from "../../../src/broker/groups/describe.js";
import { observeGroups } from "../../../src/node/metrics/group-metrics.js";
import { scrapeOf } from "./prometheus.js";

const offsets = [0, 1].map((partition) => ({ topic: "t", partition, value: { offset: 4n } }));
const groups = Object.entries({ abandoned: 0, idle: 0, active: 3 }).map(
  ([id, members]) => ({ id, members, offsets, uncommitted: [] }) as unknown as GroupSummary,
);
const ends = { find: () => Promise.resolve(new Map(["t/0", "t/1"].map((key) => [key, { start: 0, end: 9 }]))) };

test.each([
  [6, ["abandoned", "idle", "active"]],
  [5, ["abandoned", "active"]],
  [2, ["active"]],
  [1, []],
])("with a limit of %i offsets, %j have series by partition, and all have their sums", async (limit, detailed) => {
  const samples = await scrapeOf((meter) =>
    observeGroups(meter, { groups: () => groups, ends, byPartition: () => true }, limit),
  );
  const named = (name: string) => samples.filter((one) => one.name === name);
  expect(named("kafka_consumergroup_lag").map(({ labels }) => labels["consumergroup"])).toEqual(
    detailed.flatMap((id) => [id, id]),
  );
  expect(named("kafka_consumergroup_lag_sum").map(({ value }) => value)).toEqual([10, 10, 10]);
  expect(named("kontiki_consumergroups_without_partition_series")[0]?.value).toBe(3 - detailed.length);
});
