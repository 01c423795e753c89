/** `kontiki explain` distinguishes a frozen process from a killed one. */
import { expect, onTestFinished, test } from "vitest";
import type { Explanation } from "../../src/protocol/reports/diagnosis-types.js";
import { ProcessCluster } from "./cluster.js";

test("explain distinguishes a node that got SIGSTOP from one that got SIGKILL", async () => {
  const cluster = await ProcessCluster.start(3);
  onTestFinished(() => cluster.close());
  expect((await cluster.command("topics", "create", "orders", "--partitions", "1", "--replicas", "3")).code).toBe(0);
  const explain = async () => {
    const { code, stdout } = await cluster.command("explain", "partition", "orders-0", "--json");
    const found = code === 1 ? [] : [JSON.parse(stdout) as Explanation];
    return [code, ...found.flatMap((one) => [one, ...one.also]).map(({ cause }) => cause)];
  };
  const patiently = { timeout: 60_000 };
  await expect.poll(explain, patiently).toEqual([0, "healthy"]);
  cluster.signal(1, "SIGSTOP");
  await expect.poll(explain, patiently).toEqual([2, "broker-frozen"]);
  await cluster.kill(1);
  await expect.poll(explain, patiently).toEqual([2, "broker-killed"]);
});
