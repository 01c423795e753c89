/** Views of groups whose progress is not in plain commits. */
import { expect, test } from "vitest";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupView } from "../../../src/tools/console-views/groups.js";
import { groupsView } from "../../../src/tools/console-views/groups.js";
import {
  DescribeActivityRequest,
  DescribeActivityResponse,
} from "../../../src/protocol/wire/internal/describe-cluster-stats-api.js";
import { withClient } from "../../broker/server/client.js";
import { jobs, numbers, QUICK } from "../../client/queue/stage.js";
import { client as kafkajs, cluster, producerOf } from "../../testing/kit/stage.js";

const sum = (steps: readonly number[] = []) => steps.reduce((all, one) => all + one, 0);

test("a share group shows acquired and failed records, and its lag excludes completed records", async () => {
  const kafka = await cluster({ topics: {}, settings: QUICK });
  const { take, group } = await jobs(kafka, numbers(5));
  const { next, loop } = take({ prefetch: 0 });
  await (await next()).done();
  await (await next()).retry();
  await next();
  const other = take({ prefetch: 0 });
  await (await other.next()).done();
  await other.loop.return?.();
  const view = await withClient(kafka, (client) => groupView(client, new ViewCache(), group));
  expect(view).toMatchObject({
    group: { type: "share", members: 1, lag: 3 },
    partitions: { rows: [{ committed: 1, end: 5, lag: 3 }] },
    share: { held: 1, ranges: [{ first: 1, last: 1, state: "held", failures: 1 }] },
  });
  const { groups } = await withClient(kafka, (client) => groupsView(client, new ViewCache()));
  expect(groups.rows).toEqual([view.group]);
  const finished = () =>
    withClient(kafka, async (client) => {
      const answer = await client.askOwn(DescribeActivityRequest, DescribeActivityResponse, {
        wantsGroups: true,
        group,
      });
      return sum(answer?.groups.flatMap(({ progress }) => progress));
    });
  expect(await finished()).toBe(2);
  await loop.return?.();
});

test("markers count as appended offsets, and offsets of a transaction as progress once it commits", async () => {
  const kafka = await cluster({ topics: { t: { partitions: 1 } } });
  const { producer } = await producerOf(kafkajs(kafka), { transactionalId: "x" });
  for (const [offset, end] of [
    ["0", "commit"],
    ["7", "abort"],
    ["2", "commit"],
  ] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "t", messages: [{ value: "v" }] });
    await transaction.sendOffsets({
      consumerGroupId: "g",
      topics: [{ topic: "t", partitions: [{ partition: 0, offset }] }],
    });
    await transaction[end]();
  }
  const sums = () =>
    withClient(kafka, async (client) => {
      const question = { wantsTraffic: true, wantsGroups: true, topics: ["t"], group: "g" };
      const answer = await client.askOwn(DescribeActivityRequest, DescribeActivityResponse, question);
      const [traffic] = answer?.traffic ?? [];
      return [traffic?.recordsIn, traffic?.markers, answer?.groups[0]?.progress].map((steps) => sum(steps));
    });
  await expect.poll(sums, { timeout: 20_000 }).toEqual([3, 3, 2]);
});
