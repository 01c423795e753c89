/** A ZooKeeper cluster that was bootstrapped by an older build upgrades to the newest feature level. */
import { afterEach, expect, test } from "vitest";
import { needFeatureLevel } from "../../../../src/controller/coordination/on-demand-feature-upgrade.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../../src/controller/metadata/records.js";
import { OWN } from "../../../../src/controller/zookeeper/coordination/paths.js";
import { TestEnsemble } from "./world.js";

let cluster: TestEnsemble;
afterEach(() => cluster.close());

/** Starts three brokers whose controller has loaded feature level 1, as written by an older build. */
async function old(settings: Readonly<Record<string, string>> = {}): Promise<void> {
  cluster = new TestEnsemble(7, 1, settings);
  await cluster.up(1, 2, 3);
  const first = await cluster.controller();
  const client = cluster.client();
  await cluster.sim.until("an administrator is connected", () => client.state === "connected");
  expect(await client.set(OWN, Buffer.from('{"feature_level":1}'), -1)).toMatchObject({ ok: true });
  cluster.sim.machine(first.name).crash();
  await cluster.sim.until("a successor has read it", () => levels().every((level) => level === 1));
  cluster.start(first.id);
  await cluster.leased(first.id);
}

const levels = () =>
  [...cluster.brokers.values()].filter((one) => !one.world.halted).map((one) => one.coordination.image.featureLevel);
const risen = () => levels().every((level) => level === DEFAULT_FEATURE_LEVEL);

test("the feature level rises when a broker needs it, and survives a controller failover", async () => {
  await old();
  await cluster.sim.sleep(10_000);
  expect(levels()).toEqual([1, 1, 1]); // A rollback is still possible.
  const controller = await cluster.controller();
  const other = cluster.broker(controller.id === 1 ? 2 : 1);
  expect(await needFeatureLevel(other.coordination, DEFAULT_FEATURE_LEVEL, 5_000)).toEqual({ ok: true });
  await cluster.sim.until("all know", risen);
  cluster.sim.machine(controller.name).crash();
  await cluster.controller();
  expect(risen()).toBe(true);
});

test("the feature level rises automatically after the rollback window", async () => {
  await old({ "kontiki.upgrade.undo.ms": "20000" });
  expect(levels()).toEqual([1, 1, 1]);
  await cluster.sim.until("all know", risen);
});
