/** The controller consults a partition's leader before a cancellation removes an added replica. */
import { expect, onTestFinished, test, vi } from "vitest";
import { LeadershipDrain } from "../../../src/broker/replication/leader/leadership-drain.js";
import { alterPartitionReassignments } from "../../../src/client/admin/reassignments.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { drainBrokers } from "../../../src/tools/reassign/drain.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { DamagedCluster } from "../../broker/replication/damaged-cluster.js";

/** Both partitions of a topic are moving from broker 1 to broker 3, which is down. */
async function moving() {
  const stage = await DamagedCluster.make(3);
  onTestFinished(() => stage.end());
  const assign = (id: number) => {
    const targets = [0, 1].map((partition) => ({ topic: "t", partition, replicas: [id] }));
    return stage.run((client) => alterPartitionReassignments(client, targets));
  };
  const replicas = () => [0, 1].map((index) => stage.image.topic("t")?.partition(index)?.replicas);
  await stage.run((client) => createTopic(client, "t", { partitions: 2, replicas: 1 }));
  await assign(1);
  await stage.until("both are on broker 1", () => replicas().join() === "1,1");
  await stage.stopNode(3, "clean");
  await assign(3);
  const cancel = () => stage.run((client) => moveTopic(client, "t", { to: null, replicas: null }));
  return { stage, replicas, cancel };
}

/** Makes the leader of t-0 reject cancellations, as it does while it awaits a repair. */
function object(times: number): void {
  const spy = vi.spyOn(LeadershipDrain.prototype, "drain");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: LeadershipDrain, moves, withinMs, decided) {
    await this.world.clock.sleep(withinMs);
    await decided(times-- > 0 ? moves.filter(({ partition }) => partition === 0) : []);
  });
}

test("a move of intact logs is cancelled while the added broker is down", async () => {
  const { replicas, cancel } = await moving();
  expect((await cancel()).text).toContain("2 partitions of t are back on the former brokers");
  expect(replicas()).toEqual([[1], [1]]);
});

test("a cancellation that needs a retry reports the partitions of all attempts", async () => {
  const { cancel } = await moving();
  object(1);
  expect((await cancel()).text).toContain("2 partitions of t are back on the former brokers");
});

test("the commands report why the leader rejects a cancellation, and cancel the other moves", async () => {
  const { stage, replicas, cancel } = await moving();
  object(Infinity);
  const reason = /^cannot cancel the move of partitions: .* no replica of t-0 was removed, .* start or unregister/;
  await expect(cancel()).rejects.toThrow(reason);
  await expect(stage.run((client) => drainBrokers(client, [1], { cancel: true }))).rejects.toThrow(reason);
  expect(replicas()).toEqual([[3, 1], [1]]);
});
