/** Group settings are stored in ZooKeeper like other settings, whatever characters the group name contains. */
import { expect, test } from "vitest";
import { TestEnsemble } from "./world.js";

test("settings of a group survive the controller that wrote them", async () => {
  const cluster = new TestEnsemble();
  await cluster.up(1, 2, 3);
  const name = "a/b c%é..";
  const operations = [{ name: "consumer.session.timeout.ms", op: "set", value: "50000" }] as const;
  const resources = [{ type: "group", name, operations }] as const;
  const command = { kind: "incremental-alter-configs", validateOnly: false, resources } as const;
  expect(await cluster.broker(2).coordination.admin(command, 30_000)).toMatchObject({ results: [{ error: "NONE" }] });
  const dead = await cluster.controller();
  cluster.sim.machine(dead.name).crash();
  const { coordination } = await cluster.controller();
  await cluster.sim.until("the next controller knows them", () => coordination.image.configured("group").length > 0);
  expect([...coordination.image.config("group", name)]).toEqual([["consumer.session.timeout.ms", "50000"]]);
  await cluster.close();
});
