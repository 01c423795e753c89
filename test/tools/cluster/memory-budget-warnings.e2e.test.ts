import { expect, test } from "vitest";
import { status } from "../../../src/tools/cluster/status.js";
import { Stage } from "../explain/stage.js";

test("status and explain name the client that leaks producer ids, and their advice frees the memory", async () => {
  const stage = await Stage.with({ orders: [[1, 2, 3]] });
  expect(stage.image.brokers().map(({ heapBytes }) => heapBytes)).toEqual([2 ** 31, 2 ** 31, 2 ** 31]);
  for (const { current } of stage.cluster.nodes)
    if (current?.broker) current.broker.services.world.memoryBudget.shares.producers.limitBytes = 10_000;
  const write = (id: number, sequence = 0) =>
    stage.write("orders", 1, { producer: { id: BigInt(id), epoch: 0, sequence } });
  let id = 0;
  while (id < 100 && (await write(id)) === "NONE") id++;
  expect([await write(id), await write(0, 1)]).toEqual(["NOT_ENOUGH_REPLICAS", "NONE"]);

  const culprit = /broker 1: memory for producers .* is exhausted.*client "kontiki[^"]*" \(User:ANONYMOUS from .*100 %/;
  const full = await stage.ask((client) => status(client));
  expect(full.exitCode).toBe(2);
  expect(full.text).toMatch(culprit);
  expect(full.text).toContain("producer.id.expiration.ms");
  const explained = await stage.partition("orders");
  expect(explained.cause).toBe("memory-full");
  expect(explained.evidence.join()).toMatch(culprit);

  const share = stage.cluster.node(2).current?.broker?.services.world.memoryBudget.shares.producers;
  if (share !== undefined) share.limitBytes = 1_000;
  expect((await stage.ask((client) => status(client))).text).toMatch(/broker 2: .* is exceeded by stored state/);

  await stage.follow("kontiki brokers alter --config producer.id.expiration.ms=5000");
  for (let retries = 0; retries < 60 && (await write(id)) !== "NONE"; retries++) await stage.sim.sleep(1_000);
  expect(await write(id, 1)).toBe("NONE");
  await stage.sim.sleep(60_000);
  expect((await stage.ask((client) => status(client))).exitCode).toBe(0);
});
