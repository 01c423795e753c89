/** A partition directory is intact, except for the topic id in its `partition.metadata`. */
import { afterEach, expect, test } from "vitest";
import { encodePartitionMetadata } from "../../../../src/broker/log/files/file-names.js";
import { writeSmallFile } from "../../../../src/broker/log/files/small-files.js";
import { deleteRecords } from "../../../../src/client/admin/topics.js";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { DiskCluster } from "./stage.js";

const FILE = "/a/t-0/partition.metadata";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const disk = (id = 1) => stage.replicas(id).world.disk;
const topicId = () => stage.partitions()[0]?.topicId ?? "";
const store = (text: string, id = 1) => writeSmallFile(disk(id), FILE, Buffer.from(text));
const storeId = (text: string, id = 1) => writeSmallFile(disk(id), FILE, encodePartitionMetadata(uuid(text)));
const changeOneCharacter = () => storeId((topicId().startsWith("b") ? "c" : "b") + topicId().slice(1));
const strays = async (id = 1) => (await disk(id).list("/a")).filter(({ name }) => name.endsWith("-stray"));
const logEnd = () => [...stage.replicas(1).held].find(({ topic }) => topic === "t")?.log.end;

async function start(nodes: number, settings: { [name: string]: string } = { "log.dirs": "/a" }): Promise<void> {
  stage = await DiskCluster.make(nodes, settings);
  await stage.create("t", 1, nodes);
  await stage.write();
}

async function expectOfflineAfterRestart(): Promise<void> {
  await stage.restart(1);
  await stage.sim.sleep(5_000);
  expect(stage.partitions()[0]?.leader).toBeNull();
  expect(await strays()).toEqual([]);
}

async function restore(): Promise<void> {
  storeId(topicId());
  await stage.restart(1);
  await stage.inSync();
}

test.each<[string, string, () => Promise<void> | void]>([
  ["missing", "/a", () => disk().unlink(FILE)],
  ["empty", "/a", () => store("")],
  ["garbage", "/a,/b", () => store("garbage")],
  ["wrong in one character", "/a", changeOneCharacter],
  ["wrong in one character", "/a,/b", changeOneCharacter],
])("the only replica stays offline while its topic id is %s (%s)", async (_, paths, damage) => {
  await start(1, { "log.dirs": paths, "cordoned.log.dirs": paths === "/a" ? "" : "/b" });
  await damage();
  await expectOfflineAfterRestart();
  await expectOfflineAfterRestart();
  expect(stage.lines.filter((line) => line.includes(FILE) && line.includes(topicId()))).toHaveLength(2);
  await restore();
  await stage.expectAllRecords();
});

test("a log whose records were all deleted keeps its end offset", async () => {
  await start(1, { "log.dirs": "/a", "log.retention.check.interval.ms": "1000", "log.segment.delete.delay.ms": "0" });
  await stage.withClient(1, (client) => deleteRecords(client, [{ topic: "t", partition: 0, offset: 60 }]));
  await stage.sim.sleep(5_000);
  expect((await disk().list("/a/t-0")).filter(({ name, bytes }) => name.includes(".log") && bytes > 0)).toEqual([]);
  store("");
  await expectOfflineAfterRestart();
  await restore();
  expect(logEnd()).toBe(60);
});

test("after a crash, the log is still recovered although the broker has shut down cleanly since", async () => {
  await start(1);
  store("");
  const node = stage.cluster.node(1);
  node.machine.crash();
  node.start();
  await stage.until("it is offline", () => stage.isReady(1) && stage.withCondition(1, "offline").length > 0);
  await restore();
  expect(stage.replicas(1).directories.online[0]?.cleanShutdown).toBe(false);
  await stage.expectAllRecords();
  await stage.restart(1);
  expect(stage.replicas(1).directories.online[0]?.cleanShutdown).toBe(true);
});

test.each([() => store(""), changeOneCharacter])("an accepted loss sets the directory aside (%#)", async (damage) => {
  await start(1);
  damage();
  await expectOfflineAfterRestart();
  const options = { firstOffset: null, ask: () => Promise.resolve(true) };
  await stage.withClient(1, (client) => giveUp(client, [{ topic: "t", partition: 0 }], options));
  await stage.inSync();
  expect(await strays()).toHaveLength(1);
});

test("the log of an earlier topic with the same name keeps no partition offline", async () => {
  await start(1);
  storeId(stage.replicas(1).world.random.uuid());
  await stage.restart(1);
  await stage.inSync();
  expect(await strays()).toHaveLength(1);
});

test.each([() => store(""), changeOneCharacter])("one of several replicas is fetched again (%#)", async (damage) => {
  await start(3);
  damage();
  await stage.restart(1);
  await stage.until("it has the records", () => logEnd() === 60);
  await stage.inSync();
  expect(await strays()).toHaveLength(1);
});
