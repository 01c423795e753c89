import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { status } from "../../../src/tools/cluster/status.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { portOf, withClient } from "../../broker/server/client.js";

test("status names the topics that kontiki.min.racks blocks", async () => {
  const cluster = await startCluster({ nodes: 3, settings: { "kontiki.min.racks": "2", "broker.rack": "a" } });
  onTestFinished(() => cluster.close());
  await withClient(portOf(cluster), async (client) => {
    const create = (replicas: number) => createTopic(client, "t", { partitions: 1, replicas, configs: [] });
    await expect(create(2)).rejects.toThrow("2 replicas require 2 racks");
    await create(1);
    const { text } = await status(client);
    expect(text).toContain("topics with more than 1 replica cannot be created");
    expect(text).toContain("kontiki.min.racks is 2 and the brokers are in 1 rack");
  });
});
