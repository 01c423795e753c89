/**
 * When the simulated operator accepts data loss for a partition whose only eligible replica, on broker 3, was on a lost
 * disk.
 */
import { expect, onTestFinished, test } from "vitest";
import { RepairOperator } from "../../../src/testing/simulator/faults/repair-operator.js";
import { CorruptionTracker } from "../../../src/testing/simulator/faults/corruption-tracker.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

/** Stops nodes 2, 1 and 3 in that order, and replaces the disk with the log of broker 3. */
async function outage(minIsr: number, records: number) {
  const stage = await DiskCluster.make(3, { "min.insync.replicas": String(minIsr), "cordoned.log.dirs": "/a" });
  onTestFinished(() => stage.end());
  const { cluster } = stage;
  await stage.create("t", 1, 3);
  if (records > 0) await stage.write("t", records);
  await stage.inSync();
  for (const id of [2, 1]) {
    cluster.node(id).stop();
    await stage.until(`node ${id} has stopped`, () => !cluster.node(id).isUp);
  }
  stage.down(3);
  const corruption = new CorruptionTracker(cluster.sim, cluster);
  corruption.replaceVolume(3, "/b");
  const start = async (...ids: number[]) => {
    for (const id of ids) cluster.node(id).start();
    await stage.until("the nodes are ready", () => ids.every((id) => stage.isReady(id)));
  };
  /** @returns the size of the ISR after the operator has worked for 20 s */
  const operate = async () => {
    await stage.sim.sleep(5_000);
    expect(stage.partitions().map((p) => [p.leader, ...p.isr, ...p.elr])).toEqual([[null, 3]]);
    const operator = new RepairOperator(cluster, corruption);
    for (let i = 0; i < 40; i++) {
      operator.inspect();
      await stage.sim.sleep(500);
    }
    return stage.partitions().flatMap(({ leader, isr }) => (leader === null ? [] : isr)).length;
  };
  return { stage, start, operate };
}

test("the operator accepts the loss if the other eligible replica never created its log", async () => {
  const { stage, start, operate } = await outage(2, 0);
  const disk = stage.cluster.node(1).machine.disk.tree.find("/b");
  expect(disk?.kind === "directory" && disk.entries.delete("t-0")).toBe(true);
  await start(1, 2, 3);
  expect(await operate()).toBe(3);
});

test("the operator does not accept the loss if an intact replica with records has reported a loss", async () => {
  const { stage, start, operate } = await outage(2, 10);
  await start(1, 3);
  await stage.until("broker 1 leads", () => stage.leaderOf("t", 0) === 1);
  const lost = stage.partitions().map(({ topicId, index }) => ({ topicId, partition: index }));
  stage.cluster.node(1).current?.broker?.coordination.reportLost(lost);
  await stage.until("there is no leader", () => stage.leaderOf("t", 0) === null);
  await start(2);
  expect(await operate()).toBe(0);
});

test.each([
  ["is given up if no replica has a record", 0, 3],
  ["is not given up if another replica has records", 10, 0],
])("a partition without formerly eligible replicas %s", async (_, records, inSync) => {
  const { start, operate } = await outage(1, records);
  await start(1, 2, 3);
  expect(await operate()).toBe(inSync);
});
