/** The lag of assigned partitions that have no committed offset. */
import { expect, test } from "vitest";
import { observeGroups } from "../../../src/node/metrics/group-metrics.js";
import { describeGroup } from "../../../src/tools/groups/list-and-describe.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupsView, groupView } from "../../../src/tools/console-views/groups.js";
import { scrapeOf } from "../../node/metrics/prometheus.js";
import { expectCauses, GROUP, Stage } from "./stage.js";

/** One member has both partitions, and reads only the first. The second has 500 records. */
async function readingOnePartition(backlog: number): Promise<Stage> {
  const stage = await Stage.with({ orders: [[1], [2]] });
  await Promise.all([stage.write("orders", backlog), stage.write("orders", 500, { partition: 1 })]);
  const [member] = await stage.members("orders", { a: 10 });
  member?.positions.delete(1);
  return stage;
}

test("a group that reads one partition at a time is not catching up while the others grow", async () => {
  const stage = await readingOnePartition(500);
  await stage.produce("orders", [2, 20], 12);
  const found = await stage.group();
  expectCauses(found, "producers-faster");
  expect(found.summary).toMatch(/^billing lags by up to 1,1\d\d records/);
});

test("an idle partition with no committed offset is lag in every tool, but a fault only once it grows", async () => {
  const stage = await readingOnePartition(20);
  await stage.sim.sleep(15_000);
  const note = "500 records in 1 partition with no committed offset";
  const described = await stage.ask((client) => describeGroup(client, GROUP));
  expect.soft(described.data).toMatchObject({ partitions: [{ lag: 0 }, { committed: null, lag: 500 }] });
  expect.soft(described.text).toContain(note);
  const page = await stage.ask((client) => groupView(client, new ViewCache(), GROUP));
  expect.soft([page.group.lag, page.gaps]).toEqual([500, [expect.stringContaining(note)]]);
  const list = await stage.ask((client) => groupsView(client, new ViewCache()));
  expect.soft(list.groups.rows).toMatchObject([{ lag: 500 }]);
  const idle = await stage.group();
  expectCauses(idle, "healthy");
  expect.soft(idle.summary).toMatch(/^billing has an unknown lag of up to 500 records: .*auto.offset.reset=latest/);

  await stage.write("orders", 1, { partition: 1 });
  expectCauses(await stage.group(), "healthy");
  await stage.sim.sleep(11_000);
  expect.soft((await stage.group()).cause).toBe("stuck-member");

  const groups = () =>
    stage.cluster.nodes.flatMap(({ current }) => [...(current?.broker?.services.groups.summaries() ?? [])]);
  const logs = new Map([20, 501].map((end, partition) => [`orders/${partition}`, { start: 1, end }]));
  const ends = { find: () => Promise.resolve(logs) };
  const scrape = scrapeOf((meter) => observeGroups(meter, { groups, ends, byPartition: () => true }));
  stage.sim.holdUntil(scrape);
  const samples = await scrape;
  const values = (suffix: string) => samples.filter(({ name }) => name.endsWith(suffix)).map(({ value }) => value);
  expect(["_lag", "_lag_sum", "_current_offset", "_deleted_unread"].map(values)).toEqual([[0, 500], [500], [20], []]);
});
