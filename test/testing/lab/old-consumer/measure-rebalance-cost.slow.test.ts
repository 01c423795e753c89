/**
 * Runs both group designs through the same events in simulated time, and checks their costs and inherent differences.
 */
import { expect, test } from "vitest";
import { CoordinatedGroup } from "../../../../src/testing/lab/old-consumer/coordinated-group.js";
import {
  type Cost,
  type Event,
  EVENTS,
  type Group,
  measure,
} from "../../../../src/testing/lab/old-consumer/measure-rebalance-cost.js";
import { ZooKeeperGroup } from "../../../../src/testing/lab/old-consumer/zookeeper-group.js";
import type { Clock } from "../../../../src/platform/world/clock.js";
import { connectZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import { LiveCluster } from "../../../node/live-cluster.js";
import { BACKOFF_MS, SESSION_MS, SimGroup, zookeeperConfig } from "./group.js";

const [MEMBERS, PARTITIONS] = [5, 12];
const OPTIONS = { members: MEMBERS, partitions: PARTITIONS, timeoutMs: 60_000 };

type Costs = { readonly [event in Event]: Cost };

async function costsOf(clock: Clock, group: Group): Promise<Costs> {
  const events: Event[] = [];
  const costs = await measure(clock, group, OPTIONS, (event) => events.push(event));
  expect(events).toEqual(EVENTS);
  expect(costs.map(({ members }) => members)).toEqual([5, 6, 5, 4, 4]);
  for (const cost of costs) {
    expect(cost.wholeAfterMs, `whole after ${cost.event}`).not.toBeNull();
    expect(cost.doubledMs).toBe(0);
    expect(cost.sentBytes).toBeGreaterThan(cost.requests);
  }
  return Object.fromEntries(costs.map((cost) => [cost.event, cost])) as Costs;
}

test("old consumers: each change rebalances all members, and each offset commit is a quorum write", async () => {
  const group = await SimGroup.start(1, PARTITIONS);
  const world = group.sim.world("members");
  const connect = () => connectZooKeeper(world, zookeeperConfig(SESSION_MS));
  const old = new ZooKeeperGroup(world, connect, BACKOFF_MS);
  const { join, leave, crash, commit } = await costsOf(world.clock, old);
  expect(join.rebalances).toBeGreaterThanOrEqual(MEMBERS + 1);
  expect(leave.rebalances).toBeGreaterThanOrEqual(MEMBERS);
  expect(crash.rebalances).toBeGreaterThanOrEqual(MEMBERS - 1);
  expect(crash.longestUnreadMs).toBeGreaterThan(SESSION_MS / 2);
  expect(join.watchEvents).toBeGreaterThanOrEqual(MEMBERS);
  expect(join.reads).toBeGreaterThan(MEMBERS * MEMBERS); // every member reads every member's registration
  expect(commit).toMatchObject({ rebalances: 0, writes: PARTITIONS, watchEvents: 0, wholeAfterMs: 0 });
  await group.close();
});

test("with a coordinator: one assignment per change, and offset commits do not involve the quorum", async () => {
  const cluster = await LiveCluster.start(1);
  const world = cluster.sim.world("members");
  const broker = await cluster.withClient(1, (client) => Promise.resolve(client.address));
  const coordinated = await CoordinatedGroup.prepare(world, broker, PARTITIONS, SESSION_MS);
  const { join, leave, crash, commit } = await costsOf(world.clock, coordinated);
  for (const cost of [join, leave, crash]) expect(cost).toMatchObject({ gaveUp: 0, outdatedLists: 0, writes: 0 });
  expect(join.rebalances).toBe(MEMBERS + 1);
  expect(crash.longestUnreadMs).toBeGreaterThan(SESSION_MS / 2);
  expect(commit).toMatchObject({ rebalances: 0, writes: 0, wholeAfterMs: 0 });
  expect(commit.requests).toBeLessThan(PARTITIONS);
  await cluster.end();
});
