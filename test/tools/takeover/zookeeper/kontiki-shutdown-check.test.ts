/** A Kontiki log directory is taken over only if its segments contain every acknowledged record. */
import { expect, test } from "vitest";
import { kontikiDirectoryRejections } from "../../../../src/tools/takeover/zookeeper/kontiki-shutdown-check.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";

const CLEAN = ".kafka_cleanshutdown";

test.each([
  [0, [CLEAN, "kontiki-journal.damaged", "orders-0/lost"]],
  [1, []],
  [1, [CLEAN, "kontiki-journal"]],
  [1, [CLEAN, "kontiki-journal-2"]],
  [1, [CLEAN, "sync-failed"]],
  [1, [CLEAN, "orders-0/unsynced"]],
])("the clean-shutdown check reports %i errors for a log directory with the files %j", async (count, names) => {
  const sim = new LiveSimulation();
  const world = sim.world("broker");
  await world.disk.makeDirectory("data/orders-0");
  for (const name of names) world.disk.open(`data/${name}`, { create: true }).close();
  expect(await kontikiDirectoryRejections(world, "data")).toHaveLength(count);
  await sim.close();
});
