/** A process has ended between writing a log's topic id and syncing it. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { encodePartitionMetadata } from "../../../src/broker/log/files/file-names.js";
import { writeSmallFile } from "../../../src/broker/log/files/small-files.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { effectiveTopicSettings } from "../../../src/controller/metadata/topic-settings.js";
import { topicRules } from "../../../src/broker/replication/topic-rules.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

test("after an interrupted log creation, the next process makes the topic id durable before any append", async () => {
  const sim = new Simulation({ seed: 1 });
  const machine = sim.machine("n1");
  const world = machine.start().world({ role: "broker" });
  const [id, topicId, path] = [nodeId(1), world.random.uuid(), "/data/t-0/partition.metadata"];
  const defaults = effectiveTopicSettings(ClusterImage.empty, "t", { brokerId: id, given: () => null });
  await sim.drive(async () => {
    const directory = await openLogDirectory(world, { path: "/data", nodeId: id, clusterId: null });
    await world.disk.makeDirectory("/data/t-0");
    writeSmallFile(world.disk, path, encodePartitionMetadata(topicId));
    await directory.openLog({
      topic: "t",
      partition: 0,
      topicId,
      settings: topicRules(defaults, 1).log,
      durable: true,
    });
  });
  machine.powerLoss("none");
  expect(Buffer.from(machine.disk.cached(path) ?? []).toString()).toContain(topicId);
});
