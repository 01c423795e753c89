/** A dynamic `cordoned.log.dirs` applies only to directories that are in `log.dirs`. */
import { afterEach, expect, test } from "vitest";
import { incrementalAlterConfigs } from "../../../../src/client/admin/configs.js";
import { listBrokers } from "../../../../src/tools/cluster/brokers.js";
import { DiskCluster } from "./stage.js";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

async function cordon(value: string): Promise<void> {
  const change = { type: "broker", name: "1", configs: [["cordoned.log.dirs", value]] } as const;
  await stage.withClient(1, (client) => incrementalAlterConfigs(client, [change]));
}

test.each(["raft", "zookeeper"])("with %s, the cordon of a removed directory has no effect", async (coordination) => {
  stage = await DiskCluster.make(1, { "kontiki.coordination": coordination });
  const listed = async () => (await stage.withClient(1, (client) => listBrokers(client))).data;
  await cordon("/b");
  await stage.restart(1, () => stage.setLogDirs(1, ["/a"]));
  await stage.create("t", 2, 1);
  expect(stage.replicas(1).directories.isCordoned("/a")).toBe(false);

  await cordon("/b,/a/");
  await expect(stage.create("u", 2, 1)).rejects.toThrow("broker 1 is cordoned");
  expect(stage.replicas(1).directories.isCordoned("/a")).toBe(true);
  expect(await listed()).toMatchObject([{ cordoned: true }]);

  await cordon("/removed-earlier");
  expect(await listed()).toMatchObject([{ cordoned: false }]);
});
