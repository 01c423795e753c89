/** The views of three nodes in simulated time: while they are healthy, and while they fail one after the other. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupsView, groupView } from "../../../src/tools/console-views/groups.js";
import { UnknownGroup } from "../../../src/tools/groups/read-group-state.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { topicView } from "../../../src/tools/console-views/topics.js";
import { topicsView } from "../../../src/tools/console-views/topics.js";
import type { Series } from "../../../src/protocol/reports/common-view-types.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { commit, readAll, write } from "./stage.js";

const STEP_MS = 10_000;
const live = new LiveCluster(3, { "offsets.topic.num.partitions": "3" });
const memory = new ViewCache();
const run = <T>(view: (client: KafkaClient) => Promise<T>, id = 1) => live.withClient(id, view);
const nextStep = () => live.sim.sleep(STEP_MS - (live.wallMs % STEP_MS) + 1_000);
const total = ({ values, stepMs }: Series) =>
  values.reduce<number>((sum, one) => sum + ((one ?? 0) * stepMs) / 1_000, 0);

beforeAll(async () => {
  live.sim.onHalt = () => undefined;
  await live.start();
  await run(async (client) => {
    const configs = [["min.insync.replicas", "3"] as const];
    await createTopic(client, "orders", { partitions: 3, replicas: 3, configs: [] });
    await createTopic(client, "payments", { partitions: 2, replicas: 3, configs });
    await createTopic(client, "single", { partitions: 3, replicas: 1, configs: [] });
    await commit(client, "billing", "orders", [0, 0, 0]);
  });
  await nextStep();
});
afterAll(() => live.end());

/** Checks that the overview and `kontiki status` have the same health assessment, line by line. */
async function expectAsStatus(id = 1) {
  const told = await run((client) => status(client), id);
  const beganMs = live.sim.nowMs;
  const view = await run((client) => overview(client, memory), id);
  const { data } = told;
  const withoutTimes = (text: string) => text.replaceAll(/\d+ seconds?/g, "some seconds");
  expect(withoutTimes(told.text).replaceAll(";\n  ", "; ").split("\n")).toContain(withoutTimes(view.verdict.sentence));
  expect(view.verdict).toMatchObject({ healthy: data.healthy, notes: data.notes });
  expect(view.partitions).toMatchObject({ total: data.partitions, healthy: data.partitions - data.unhealthy.length });
  for (const { reason, count } of view.troubles)
    expect(data.unhealthy.filter((one) => one.reason === reason)).toHaveLength(count);
  expect(live.sim.nowMs - beganMs, "the time of the overview").toBeLessThan(1_300);
  return view;
}

test("traffic and lag history is available for each interval, even from before the first view", async () => {
  let bytes = 0;
  const steps: readonly (readonly [written: number, committed: number[]])[] = [
    [30, [10, 0, 0]],
    [20, [10, 0, 0]],
    [0, [30, 15, 0]],
    [40, [30, 20, 0]],
  ];
  for (const [i, [written, committed]] of steps.entries()) {
    if (written > 0) bytes += await run((client) => write(client, "orders", Math.min(i, 2), written));
    await run((client) => commit(client, "billing", "orders", committed));
    if (i === 0) await run((client) => readAll(client, "orders", 0));
    await nextStep();
  }
  const { traffic, lagging, lag } = await run((client) => overview(client, memory, { span: "5m" }));
  expect(traffic?.history.recordsIn.values.slice(-5, -1)).toEqual([3, 2, 0, 4]);
  expect(traffic?.history.recordsOut.values.slice(-5, -1)).toEqual([3, 0, 0, 0]);
  expect(traffic?.history.recordsIn.values[0], "before the nodes started").toBeNull();
  expect({ lag, lagging }).toMatchObject({ lag: 40, lagging: [{ name: "billing", lag: 40, reason: "no members" }] });

  const group = await run((client) => groupView(client, memory, "billing", { span: "5m" }));
  expect(group.lagHistory.values.slice(-7)).toEqual([null, 0, 20, 40, 5, 40, 40]);
  expect(group.partitions.rows[0]).toMatchObject({ partition: 2, committed: 0, end: 40, lag: 40 });

  await nextStep();
  await nextStep();
  const topic = await run((client) => topicView(client, memory, "orders", { span: "5m" }));
  expect(topic.traffic && total(topic.traffic.history.bytesIn)).toBeCloseTo(bytes, 0);
  expect(topic.topic).toMatchObject({ records: 90, bytes, health: "healthy", rates: { recordsIn: 0 } });
  expect(topic.groups).toMatchObject([{ name: "billing", lag: 40 }]);
});

test("lists are searched, sorted and paged; settings show their source", async () => {
  const names = async (query: Parameters<typeof topicsView>[2]) =>
    (await run((client) => topicsView(client, memory, query))).topics.rows.map(({ name }) => name);
  expect(await names({})).toEqual(["orders", "payments", "single"]);
  expect(await names({ search: "ER", internal: true })).toEqual(["__consumer_offsets", "orders"]);
  expect(await names({ sort: "partitions", reverse: true, limit: 1 })).toEqual(["payments"]);
  expect(await names({ offset: 70, limit: 2 }), "the last page").toEqual(["single"]);
  const { settings } = await run((client) => topicView(client, memory, "payments"));
  expect(settings?.[0]).toEqual({ name: "min.insync.replicas", value: "3", source: "topic", from: null });
  expect(settings).toContainEqual(expect.objectContaining({ name: "cleanup.policy", source: "default" }));
  await expect(run((client) => topicView(client, memory, "none"))).rejects.toThrow("topic none does not exist");
  await expect(run((client) => groupView(client, memory, "none"))).rejects.toThrow(UnknownGroup);
});

test("brokers of an older build give the same figures through Kafka's APIs, without traffic", async () => {
  const older = new ViewCache();
  for (const id of [1, 2, 3]) older.olderUntilMs.set(id, Infinity);
  const both = <T>(view: (client: KafkaClient, memory: ViewCache) => Promise<T>) =>
    Promise.all([older, memory].map((one) => run((client) => view(client, one))));
  const [less, all] = await both((client, one) => overview(client, one));
  expect(less).toMatchObject({ verdict: all?.verdict, partitions: all?.partitions, lag: 40, traffic: null });
  const [listed, summed] = await both((client, one) => groupsView(client, one));
  expect(listed?.groups).toEqual(summed?.groups);
  const [topic] = await both((client, one) => topicView(client, one, "orders"));
  expect(topic?.topic).toMatchObject({ records: 90, bytes: null, rates: null });
});

test("the overview agrees with status: healthy, with a frozen node, a dead node, and no quorum", async () => {
  expect((await expectAsStatus()).verdict.sentence).toBe("11 partitions of 4 topics, all healthy");

  live.cluster.node(3).machine.freeze();
  const beganMs = live.sim.nowMs;
  const frozen = await run((client) => topicView(client, memory, "single"));
  expect(live.sim.nowMs - beganMs).toBeLessThan(1_300);
  expect(frozen.gaps).toEqual([expect.stringContaining("no response from broker 3")]);
  expect(frozen.partitions.rows[0]).toMatchObject({ replicas: [3], health: "offline", end: null });
  await live.sim.sleep(30_000);
  await expectAsStatus();

  live.down(3);
  await live.sim.sleep(5_000);
  const dead = await expectAsStatus();
  expect(dead.partitions).toEqual({ total: 11, healthy: 2, degraded: 6, impaired: 2, offline: 1 });
  expect(dead.nodes.map(({ state }) => state)).toEqual(["up", "up", "down"]);
  const { topics } = await run((client) => topicsView(client, memory, { unhealthy: true, sort: "health" }));
  expect(topics.rows.slice(0, 2)).toMatchObject([{ name: "single", unhealthy: 1 }, { name: "payments" }]);

  live.down(2);
  await live.sim.sleep(15_000);
  expect((await expectAsStatus()).coordination).toMatchObject({ kind: "quorum", leader: null });
});
