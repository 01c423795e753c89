/** `kontiki scale --before --folders`, on brokers with the disks /a and /b in simulated time. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { wantedDirectories } from "../../../src/cli/commands/scale.js";
import { moveToDisk } from "../../../src/tools/disks/move.js";
import { scale } from "../../../src/tools/scale/scale.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

const IDS = [1, 2, 3];
const quiet = { everyMs: 1_000, note: () => undefined, warn: () => undefined };

let stage: DiskCluster;

const before = (folders: string, force = false) =>
  stage.withClient(1, ({ connectOptions: reach, address }) =>
    scale(reach, () => KafkaClient.connect(reach, [address], 30_000), [address], "before", {
      ...quiet,
      voters: IDS,
      brokers: IDS,
      throttle: null,
      waitMs: 30_000,
      force,
      folders: wantedDirectories(folders),
    }).then(({ text }) => text, String),
  );
const move = (topic: string, folder: string, brokers: number[] | null = null, partitions: number[] | null = null) =>
  stage.withClient(1, (client) =>
    moveToDisk(client, topic, { ...quiet, directory: folder, brokers, partitions, throttle: null, wait: true }),
  );

describe("in a cluster", () => {
  beforeEach(async () => {
    stage = await DiskCluster.make(3, { "offsets.topic.num.partitions": "2" });
    await stage.create("t", 4, 3);
    await stage.write();
  });
  afterEach(() => stage.end());

  test("a log directory can be removed if its partitions have other replicas", async () => {
    await move("t", "/b");
    expect(await before("1-3=/a")).toBe("ready for the change: no node leaves");
  });

  test("a log directory with a partition's only replica is kept until the suggested commands move it", async () => {
    await stage.create("single", 3, 1);
    await move("single", "/b");
    expect(await before("1-3=/a,/b")).toMatch(/^ready/);
    expect(await before("1-3=/a", true)).toMatch(/^ready/);
    expect(await before("1=/a;2-3=/a,/b")).toContain(
      "removes /b from log.dirs, and 1 partition with no other replica would lose all records",
    );

    const refusal = await before("1-3=/a");
    expect(refusal).toContain("3 partitions with no other replica would lose all records");
    const commands = refusal.matchAll(/kontiki topics move (\S+) --disk (\S+) --broker (\d+) --partition (\S+)/g);
    for (const [, topic = "", folder = "", broker, numbers = ""] of commands)
      await move(topic, folder, [Number(broker)], numbers.split(",").map(Number));
    expect(await before("1-3=/a")).toMatch(/^ready/);
  });
});

test.each(["", "/a", "1=", "1=/a,", "1=/a;", "one=/a"])("--folders %j is rejected", (text) => {
  expect(() => wantedDirectories(text)).toThrow(/must be/);
});
