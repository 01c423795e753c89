/** `kontiki status` reports "all healthy" if and only if the cluster is healthy. */
import { afterEach, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

interface Status {
  readonly code: number;
  readonly text: string;
}

let cluster: ProcessCluster | null = null;
afterEach(async () => {
  await cluster?.close();
  cluster = null;
});

async function status(of: ProcessCluster, node: number): Promise<Status> {
  const { code, stdout } = await of.command("status", "--bootstrap", of.brokers[node - 1] ?? "");
  return { code, text: stdout };
}

test("nodes that have just started or restarted cause no false alarm", async () => {
  cluster = await ProcessCluster.start(3);
  const all = cluster;
  expect(await status(all, 3)).toMatchObject({ code: 0, text: expect.stringContaining("all healthy") as string });
  expect((await all.command("topics", "create", "t", "--partitions", "6", "--replicas", "3")).code).toBe(0);
  await Promise.all([1, 2, 3].map((id) => all.stop(id)));
  for (const id of [1, 2, 3]) all.launch(id);
  await all.ready();
  expect(await status(all, 1)).toMatchObject({ code: 0, text: expect.stringContaining("all healthy") as string });
}, 120_000);

test("brokers agree on the controller, and report an unreachable ZooKeeper before and after startup", async () => {
  cluster = await ProcessCluster.start(2, {}, "zookeeper");
  const all = cluster;
  const controllers = await Promise.all([1, 2, 1, 2].map((node) => status(all, node)));
  expect(controllers.map((one) => one.code)).toEqual([0, 0, 0, 0]);
  expect(new Set(controllers.map(({ text }) => /controller: broker \d/.exec(text)?.[0])).size).toBe(1);

  await all.killZooKeeper();
  await all.kill(2);
  const away = /ZooKeeper cannot be reached: 127\.0\.0\.1:\d+/;
  const running = await status(all, 1);
  expect(running).toMatchObject({ code: 2, text: expect.stringMatching(away) as string });
  expect(running.text).not.toContain("all healthy");
  all.launch(2);
  await until(20_000, "the node tells what it waits for", async () => away.test((await status(all, 2)).text));
  expect(await status(all, 2)).toMatchObject({
    code: 2,
    text: expect.stringMatching(/^not healthy: broker 2 does not serve clients yet: /) as string,
  });
}, 120_000);
