/**
 * How quickly nodes stop and respond, measured in virtual time so that machine load has no effect. test/e2e covers the
 * same with real processes.
 */
import { expect, onTestFinished, test } from "vitest";
import { MOVE_MS } from "../../src/controller/coordination/shutdown/shutdown-request.js";
import { errorName } from "../../src/protocol/wire/errors.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../src/protocol/wire/messages/55-describe-quorum.js";
import { createTopic } from "../../src/tools/cluster/topics.js";
import { LiveCluster } from "./live-cluster.js";

function unstarted(nodes: number, coordination = "raft"): LiveCluster {
  const live = new LiveCluster(nodes, { "kontiki.coordination": coordination });
  live.sim.onHalt = () => undefined; // Halted nodes are not restarted.
  onTestFinished(() => live.end());
  return live;
}

async function threeWithATopic(): Promise<LiveCluster> {
  const live = unstarted(3);
  await live.start();
  await live.withClient(1, (client) => createTopic(client, "t", { partitions: 6, replicas: 3, configs: [] }));
  return live;
}

async function durationMs({ sim }: LiveCluster, work: () => Promise<unknown>): Promise<number> {
  const beganMs = sim.nowMs;
  await work();
  return sim.nowMs - beganMs;
}

function stop(live: LiveCluster, id: number): Promise<unknown> {
  live.cluster.node(id).stop();
  return live.until(`node ${id} has stopped`, () => !live.cluster.node(id).isUp);
}

test("a node that was prepared for shutdown exits within a second", async () => {
  const live = await threeWithATopic();
  const shutdown = live.cluster.node(2).current?.broker?.coordination.shutdown;
  expect(await shutdown?.leave({ waitMs: 60_000, moveMs: MOVE_MS })).toMatchObject({ phase: "safe", broke: [] });
  expect(await durationMs(live, () => stop(live, 2))).toBeLessThan(1_000);
});

test("nodes that are all stopped at the same time exit within ten seconds", async () => {
  const live = await threeWithATopic();
  expect(await durationMs(live, () => live.stop())).toBeLessThan(10_000);
  expect(live.faults).toEqual([]);
});

test("a node stops within twelve seconds while ZooKeeper is unreachable", async () => {
  const live = unstarted(1, "zookeeper");
  await live.start();
  for (const { machine } of live.cluster.ensemble) machine.crash();
  expect(await durationMs(live, () => stop(live, 1))).toBeLessThan(12_000);
  expect(live.faults).toEqual([]);
});

test.each([
  ["there is no cluster yet", false],
  ["the metadata quorum has no leader", true],
])("a node reports within a second that %s", async (why, wasFounded) => {
  const live = unstarted(3);
  if (wasFounded) await live.start();
  else live.cluster.start();
  for (const id of [2, 3]) live.down(id);
  await live.until("it says so in its log", () => live.lines.some((line) => line.includes(why)));
  await live.withClient(1, async (client) => {
    const ask = async () => {
      const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
      const { errorCode, errorMessage } = await client.ask(DescribeQuorumRequest, DescribeQuorumResponse, { topics });
      expect([errorName(errorCode), errorMessage]).toEqual(["NOT_CONTROLLER", expect.stringContaining(why)]);
    };
    expect(await durationMs(live, ask)).toBeLessThan(1_000);
  });
});
