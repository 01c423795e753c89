/** `kontiki disks` and `kontiki topics move --disk`, on brokers with the disks /a and /b in simulated time. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { deleteTopic } from "../../../src/tools/cluster/topics.js";
import { listDisks } from "../../../src/tools/disks/list.js";
import { moveToDisk, type DiskMoveOptions } from "../../../src/tools/disks/move.js";
import { replaceDisk } from "../../../src/tools/disks/replace.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from "../../../src/protocol/wire/messages/34-alter-replica-log-dirs.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

const ALL = [0, 1, 2, 3];
/** Bytes per second. At this rate, moving a replica in these tests takes a few seconds. */
const SLOW = 50;

let stage: DiskCluster;
let shown: string[];
const line = { everyMs: 1_000, note: (text: string) => shown.push(text), warn: (text: string) => shown.push(text) };

beforeEach(async () => {
  shown = [];
  stage = await DiskCluster.make(3, { "offsets.topic.num.partitions": "2" });
  await stage.create("t", ALL.length, 3);
  await stage.write();
});
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const asked = <T>(run: (client: KafkaClient) => Promise<T>) => stage.withClient(1, run);
const list = () => asked((client) => listDisks(client, line.note));
const replace = (broker: number, folder: string) =>
  asked((client) => replaceDisk(client, { ...line, broker, directory: folder, wait: true }));

function move(folder: string, more: Partial<DiskMoveOptions> = {}, topic = "t") {
  const options = { ...line, directory: folder, brokers: null, partitions: null, throttle: null, wait: true, ...more };
  return asked((client) => moveToDisk(client, topic, options));
}

async function alter(broker: number, path: string, name: string, partition: number) {
  const dirs = [{ path, topics: [{ name, partitions: [partition] }] }];
  const { results } = await stage.withClient(broker, (client) =>
    client.ask(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, { dirs }),
  );
  return errorName(results[0]?.partitions[0]?.errorCode ?? -1);
}

function foldersOf(broker: number, path: string): readonly string[] {
  const folder = stage.cluster.node(broker).machine.disk.tree.find(path);
  return folder?.kind === "directory" ? [...folder.entries.keys()].filter((name) => name.startsWith("t-")) : [];
}

test("leaders and followers move while they are written, and no leader or ISR changes", async () => {
  const before = stage.partitions().map((p) => p.partitionEpoch);
  let isOver = false;
  const moving = move("/b/", { throttle: 4 * SLOW }).finally(() => (isOver = true));
  for (let i = 0; i < 200 && !isOver; i++) await Promise.all([stage.write("t", 1), stage.sim.sleep(100)]);
  expect((await moving).text).toBe("12 replicas of t are in /b/ on brokers 1, 2, 3");
  expect(shown.at(-1)).toMatch(/^\d+ of 12 replicas moved, .* of .*, .*\/s/);
  for (const id of [1, 2, 3]) expect(stage.held(id, "/b")).toEqual(ALL);
  expect(stage.partitions().map((p) => p.partitionEpoch)).toEqual(before);

  await move("/a", { brokers: [2], partitions: [1, 3] });
  expect([stage.held(1, "/a"), stage.held(2, "/a")]).toEqual([[], [1, 3]]);
  await stage.restart(2);
  await stage.write();
  await stage.inSync();
  await stage.expectAllRecords();
  expect(stage.held(2, "/a")).toEqual([1, 3]);
});

test("the offsets topic can move while its coordinators are running", async () => {
  const find = () =>
    asked((client) => client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { coordinatorKeys: ["g"] }));
  await find();
  await stage.until("it exists", () => stage.image.topic("__consumer_offsets") !== null);
  await move("/a", {}, "__consumer_offsets");
  for (const id of [1, 2, 3]) expect(stage.held(id, "/a", "__consumer_offsets")).toEqual([0, 1]);
  expect((await find()).coordinators[0]?.errorCode).toBe(0);
});

test("a move is listed while it runs, and can be cancelled", async () => {
  const before = stage.held(2, "/a");
  await move("/b", { brokers: [2], throttle: 1, wait: false });
  const { text } = await list();
  expect(text).toMatch(/^BROKER +FOLDER +STATE +REPLICAS +DATA +FREE +SIZE\n +1 +\/a +ok +2 +\d+ bytes .* 1 GiB$/m);
  expect(text).toContain(`broker 2 is moving t-${before[0]} to /b: `);
  const cancel = () => asked((client) => moveTopic(client, "t", { to: null, replicas: null }));
  expect((await cancel()).text).toContain("2 replicas of t are back on the former disks");
  expect(stage.held(2, "/a")).toEqual(before);
  expect(foldersOf(2, "/b")).toHaveLength(2);
  await expect(cancel()).rejects.toThrow("topic t is not moving");
});

test("a broker that loses power resumes its moves, and the command waits for it", async () => {
  const moving = move("/b", { brokers: [2], throttle: SLOW });
  await stage.until("a copy has begun", () => foldersOf(2, "/b").length === 4);
  await stage.sim.sleep(500);
  stage.cluster.node(2).machine.powerLoss();
  await stage.sim.sleep(40_000);
  stage.cluster.node(2).start();
  await moving;
  expect(shown).toContain("waiting for broker 2, which does not respond");
  await stage.inSync();
  expect(stage.held(2, "/b")).toEqual(ALL);
  expect(foldersOf(2, "/a")).toEqual([]);
  await stage.expectAllRecords();
});

test("a topic that is deleted meanwhile leaves no copy", async () => {
  await move("/b", { throttle: 1, wait: false });
  await asked((client) => deleteTopic(client, "t"));
  await stage.until("no copy is left", () => [1, 2, 3].every((id) => !foldersOf(id, "/b").join().includes("future")));
});

test("a move does not report success for a topic that is deleted meanwhile", async () => {
  const moved = asked(async (client) => {
    const shown = { everyMs: 1_000, note: () => undefined, warn: () => undefined };
    const options = { ...shown, directory: "/b", brokers: null, partitions: null, throttle: 1, wait: true };
    const outcome = moveToDisk(client, "t", options).then(({ text }) => text, String);
    await client.connectOptions.clock.sleep(1_000);
    await deleteTopic(client, "t");
    return outcome;
  });
  expect(await moved).toContain("another command has deleted the topic");
});

test("an impossible move is rejected with the reason, before any broker starts", async () => {
  await expect(move("/c")).rejects.toThrow("has no directory /c in log.dirs; it has /a, /b");
  await expect(move("/b", { partitions: [4] })).rejects.toThrow("t has no partition 4");
  await expect(move("/b", { brokers: [7] })).rejects.toThrow(
    "broker 7 has no replica of t: the replicas are on brokers 1, 2, 3",
  );
  await expect(move("/b", {}, "u")).rejects.toThrow("does not exist");
  stage.volume(3, "/b").failed = true;
  await stage.write();
  await expect(move("/b")).rejects.toThrow("cannot move t to /b on broker 3: that disk has failed");
  expect(stage.held(1, "/b")).toHaveLength(2);
  expect(await alter(3, "/b", "t", stage.held(3, "/a")[0] ?? 0)).toBe("KAFKA_STORAGE_ERROR");
  expect(await alter(3, "/a", "t", stage.withCondition(3, "offline")[0] ?? 0)).toBe("KAFKA_STORAGE_ERROR");
});

test("a failed move reports the cause", async () => {
  stage.volume(2, "/b").leaveFree(80 << 20);
  await expect(move("/b", { brokers: [2] })).rejects.toThrow(
    /broker 2 has not moved t-\d: not enough disk space in \/b/,
  );
  expect((await list()).text).toMatch(
    /2 +\/b +nearly full [^]*broker 2 could not move t-\d: not enough disk space in \/b/,
  );
});

test("a replica is created in the log directory that was requested before it existed", async () => {
  for (const partition of ALL) expect(await alter(2, "/b", "later", partition)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  await stage.create("later", ALL.length, 3);
  expect(stage.held(2, "/b", "later")).toEqual(ALL);
});

test("a failed disk is listed, and its empty replacement is filled", async () => {
  const lost = stage.held(2, "/b");
  await expect(replace(2, "/b")).rejects.toThrow("has not failed");
  await expect(replace(7, "/b")).rejects.toThrow("broker 7 is down, does not respond or does not exist");
  stage.volume(2, "/b").failed = true;
  await stage.write();
  expect((await list()).text).toMatch(/^ +2 +\/b +failed +- +- +- +-$[^]*run "kontiki disks replace 2 \/b"/m);

  stage.cluster.node(2).machine.disk.replaceVolume("/b");
  expect(await replace(2, "/b/")).toMatchObject({
    text: "broker 2 uses the new disk in /b: 2 replicas are in sync again",
    exitCode: 0,
  });
  expect(stage.held(2, "/b")).toEqual(lost);
  expect(lost.map((partition) => stage.partitions()[partition]?.isr.length)).toEqual([3, 3]);
});

test("a replacement does not count the replicas of a topic that is deleted meanwhile", async () => {
  stage.volume(2, "/b").failed = true;
  await stage.write();
  stage.cluster.node(2).machine.disk.replaceVolume("/b");
  const { text } = await asked(async (client) => {
    const configs = [
      ["follower.replication.throttled.rate", "1"] as const,
      ["leader.replication.throttled.rate", "1"] as const,
    ];
    await incrementalAlterConfigs(client, [
      ...["1", "2", "3"].map((name) => ({ type: "broker" as const, name, configs })),
      {
        type: "topic",
        name: "t",
        configs: [
          ["leader.replication.throttled.replicas", "*"],
          ["follower.replication.throttled.replicas", "*"],
        ],
      },
    ]);
    const deleted = client.connectOptions.clock.sleep(200).then(() => deleteTopic(client, "t"));
    const [result] = await Promise.all([
      replaceDisk(client, { ...line, broker: 2, directory: "/b", wait: true }),
      deleted,
    ]);
    return result;
  });
  expect(text).toContain("0 replicas are in sync again");
});

test("replacing a disk that had a partition's last copy is rejected, and the error names the partition", async () => {
  await stage.create("only", 3, 1);
  await move("/b", {}, "only");
  const [partition] = stage.held(2, "/b", "only");
  stage.volume(2, "/b").failed = true;
  await stage.write();
  await stage.until("it has no leader", () => stage.leaderOf("only", partition ?? 0) === null);
  stage.cluster.node(2).machine.disk.replaceVolume("/b");
  await expect(replace(2, "/b")).rejects.toThrow(`may have the last complete copy of only-${partition}:`);
});
