import { afterEach, expect, test } from "vitest";
import { HandCluster } from "./brokers.js";

let cluster: HandCluster;
afterEach(() => cluster.end());

test("startup drops the recovery point of a deleted log, so a new log with its name reports no loss", async () => {
  cluster = await HandCluster.make([1]);
  const kept = cluster.topic("kept", { replicas: [1] });
  await cluster.until(() => cluster.broker(1).manager.inspect().partitions[0]?.role === "leader", "leads");
  await cluster.produce(1, kept, ["a"]);
  const checkpoints = () => cluster.broker(1).directory.services.checkpoints;
  checkpoints().recordRecoveryPoint("kept-0", 1);
  checkpoints().recordRecoveryPoint("t-0", 374);
  await checkpoints().saveRecoveryPoints();
  cluster.kill(1);
  await cluster.start(1);
  await cluster.until(() => cluster.broker(1).manager.inspect().partitions.length === 1, "reopened");
  expect(checkpoints().recoveryPoint("t-0")).toBeNull();
  expect(checkpoints().recoveryPoint("kept-0")).toBe(1);
});
