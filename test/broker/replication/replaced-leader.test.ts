/** A leader is replaced while its role change has to wait, for example for a log move on a stalled disk. */
import { describe, expect, onTestFinished, test } from "vitest";
import type { Replica } from "../../../src/broker/replication/replica.js";
import { epoch, nodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { HandCluster } from "./brokers.js";

const BLOCKS = {
  "a task in its queue": (cluster: HandCluster, replica: Replica, done: Promise<void>) =>
    cluster.broker(1).manager.moves.parts.replicas.taskQueues.run(replica.key, () => done),
  "a replay of its log": (_: HandCluster, replica: Replica, done: Promise<void>) => replica.exclusively(() => done),
};

function reassign(cluster: HandCluster, topicId: Uuid): void {
  const p = cluster.partition(topicId);
  const replicas = [nodeId(2)];
  const row = { ...p, replicas, isr: replicas, directories: p.directories.slice(1), leader: nodeId(2) };
  const epochs = { leaderEpoch: epoch(p.leaderEpoch + 1), partitionEpoch: p.partitionEpoch + 1 };
  cluster.write([{ kind: "partitions-reassigned", topicId, rows: [{ ...row, ...epochs }] }]);
}

const CHANGES: [string, (cluster: HandCluster, topicId: Uuid) => void][] = [
  ["another broker is elected", (cluster, topicId) => cluster.elect(topicId, 2)],
  ["the partition has no leader", (cluster, topicId) => cluster.elect(topicId, null)],
  ["a reassignment removes it", reassign],
  ["the topic is deleted", (cluster, topicId) => cluster.write([{ kind: "topic-deleted", topicId }])],
];

describe.each(Object.entries(BLOCKS))("despite %s", (_, block) => {
  async function blocked() {
    const cluster = await HandCluster.make([1, 2]);
    onTestFinished(() => cluster.end());
    const topicId = cluster.topic("t", { replicas: [1, 2] });
    await cluster.until(() => cluster.state(1).role === "leader", "1 leads");
    const { manager } = cluster.broker(1);
    const epochs: (number | null)[] = [];
    manager.onLeadership("t", (_, leadership) => epochs.push(leadership?.epoch ?? null));
    let release = (): void => undefined;
    void block(cluster, [...manager.held][0] as Replica, new Promise((resolve) => (release = resolve)));
    return { cluster, topicId, epochs, release };
  }

  test.each(CHANGES)("a leader stops acknowledging and coordinating as soon as %s", async (_, change) => {
    const { cluster, topicId, epochs } = await blocked();
    change(cluster, topicId);
    expect((await cluster.produce(1, topicId, ["a"], { acks: 1 })).error).not.toBe("NONE");
    expect(epochs).toEqual([0, null]);
  });

  test("a leader that is elected again keeps its role, and a replaced one follows after the wait", async () => {
    const { cluster, topicId, epochs, release } = await blocked();
    cluster.elect(topicId, 1);
    expect(epochs).toEqual([0]);
    cluster.elect(topicId, 2);
    release();
    await cluster.until(() => cluster.state(1).role === "follower", "1 follows");
    expect(epochs).toEqual([0, null]);
  });
});
