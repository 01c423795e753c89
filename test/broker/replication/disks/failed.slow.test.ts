/** One disk of a broker fails, and is repaired or replaced. */
import { afterEach, expect, test } from "vitest";
import { nodeId, offset } from "../../../../src/platform/base/branded-id-types.js";
import { createTopic } from "../../../../src/tools/cluster/topics.js";
import { writeSmallFile } from "../../../../src/broker/log/files/small-files.js";
import { writeList } from "../../../../src/broker/replication/disks/persisted-log-directory-list.js";
import { DiskCluster } from "./stage.js";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

/** Fails disk /b of broker 2 in a cluster with twelve partitions. @returns the partitions that were on the disk */
async function failed(): Promise<readonly number[]> {
  stage = await DiskCluster.make(3);
  await stage.create("t", 12, 3);
  await stage.write();
  const lost = stage.held(2, "/b");
  expect(lost).toHaveLength(6);
  stage.volume(2, "/b").failed = true;
  await stage.write();
  await stage.until("they are offline", () => stage.withCondition(2, "offline").length === lost.length);
  return lost;
}

test("a failed disk's replicas leave the ISR, and the broker keeps serving its other disk", async () => {
  const lost = await failed();
  for (const p of stage.partitions()) expect(p.isr.includes(nodeId(2)), `t-${p.index}`).toBe(!lost.includes(p.index));
  const preferring = stage.partitions().filter((p) => p.replicas[0] === 2);
  for (const p of preferring) expect(p.leader === 2).toBe(!lost.includes(p.index));
  await stage.expectAllRecords();

  await stage.create("later", 4, 3);
  expect(stage.held(2, "/a", "later")).toHaveLength(4);
  expect(await stage.replicas(2).describeDirectories()).toMatchObject([
    { path: "/a", failure: null },
    { path: "/b", failure: expect.stringContaining("failed") as string, replicas: [] },
  ]);
});

test("an empty replacement disk is refilled, and the old disk is rejected", async () => {
  const lost = await failed();
  expect(await stage.replicas(2).replaceDirectory("/b")).toMatchObject({ error: "KAFKA_STORAGE_ERROR" });
  expect(await stage.replicas(2).replaceDirectory("/a")).toMatchObject({ error: "INVALID_REQUEST" });
  expect(await stage.replicas(2).replaceDirectory("/c")).toMatchObject({ error: "LOG_DIR_NOT_FOUND" });
  stage.volume(2, "/b").failed = false;
  expect(await stage.replicas(2).replaceDirectory("/b")).toMatchObject({
    message: expect.stringContaining("not empty") as string,
  });

  stage.cluster.node(2).machine.disk.replaceVolume("/b");
  expect(await stage.replicas(2).replaceDirectory("/b/")).toMatchObject({ replicas: { length: 6 }, leaderless: [] });
  await stage.inSync();
  expect(stage.held(2, "/b")).toEqual(lost);
  for (const { partition, log } of stage.replicas(2).held)
    expect(log.durableEnd).toBe([...stage.replicas(1).held].find((one) => one.partition === partition)?.log.end);
  await stage.write();
  await stage.expectAllRecords();
});

test("a node starts without a failed disk, does not move its replicas, and uses it again after repair", async () => {
  const lost = await failed();
  await stage.restart(2);
  await stage.write();
  expect(stage.withCondition(2, "offline")).toEqual(lost);
  expect(stage.held(2, "/a")).toHaveLength(6);

  stage.volume(2, "/b").failed = false;
  await stage.restart(2);
  await stage.inSync();
  expect(stage.held(2, "/b")).toEqual(lost);
  expect(stage.withCondition(2, "online")).toHaveLength(12);
  await stage.expectAllRecords();
});

test("a partition's only copy has no leader until its disk is back; a replacement is rejected", async () => {
  stage = await DiskCluster.make(1);
  await stage.create("t", 2, 1);
  await stage.create("u", 2, 1);
  await stage.write();
  const [onA, onB] = [stage.held(1, "/a")[0], stage.held(1, "/b")[0]];
  const leaders = () => [stage.leaderOf("t", onA ?? -1), stage.leaderOf("t", onB ?? -1)];
  stage.volume(1, "/b").failed = true;
  await stage.replicas(1).describeDirectories();
  await stage.until("it has no leader", () => leaders()[1] === null);
  expect(leaders()).toEqual([1, null]);

  stage.volume(1, "/b").failed = false;
  await stage.restart(1);
  await stage.inSync();
  await stage.expectAllRecords();

  stage.cluster.node(1).machine.disk.replaceVolume("/b");
  stage.volume(1, "/b").failed = true;
  await stage.replicas(1).describeDirectories();
  await stage.until("it has no leader", () => leaders()[1] === null);
  stage.volume(1, "/b").failed = false;
  expect(await stage.replicas(1).replaceDirectory("/b")).toMatchObject({
    message: expect.stringContaining(`t-${onB}`) as string,
  });
  await stage.sim.sleep(5_000);
  expect(leaders()).toEqual([1, null]);
});

test("the failure is recorded on the other disk, so that the next start rewrites data that is only in the page cache", async () => {
  await failed();
  const notes = async () =>
    (await stage.replicas(2).world.disk.list("/a")).filter(({ name }) => name.startsWith("sync-failed."));
  expect(await notes()).toHaveLength(1);
  await stage.restart(2);
  expect(await notes()).toHaveLength(1);
  stage.volume(2, "/b").failed = false;
  await stage.restart(2);
  expect(await notes()).toEqual([]);
});

test("a disk that is not mounted at a start is offline, and its partitions are not recreated", async () => {
  stage = await DiskCluster.make(1);
  await stage.create("t", 4, 1);
  await stage.write();
  const onB = stage.held(1, "/b");
  let mount = (): void => undefined;
  await stage.restart(1, () => (mount = stage.unmount(1, "/b")));
  await stage.until("they are offline", () => stage.withCondition(1, "offline").length === onB.length);
  expect((await stage.replicas(1).describeDirectories())[1]?.failure).toContain(
    "check that the disk with directory.id",
  );
  await stage.restart(1, mount);
  await stage.inSync();
  await stage.expectAllRecords();
});

test("a disk that was replaced is not mistaken for its successor", async () => {
  const lost = await failed();
  const old = stage.volume(2, "/b");
  const mountOld = stage.unmount(2, "/b");
  await stage.replicas(2).replaceDirectory("/b");
  await stage.inSync();
  await stage.write();
  for (const id of [1, 2, 3]) stage.down(id);
  old.failed = false;
  mountOld();
  for (const id of [2, 1]) stage.cluster.node(id).start();
  await stage.sim.sleep(15_000);
  stage.cluster.node(3).start();
  await stage.until("it is ready", () => stage.isReady(3));
  await stage.expectAllRecords();
  expect(stage.withCondition(2, "offline")).toEqual(lost);
});

test("the logs of a disk that was not in log.dirs at the last start count as lost", async () => {
  stage = await DiskCluster.make(3);
  await stage.create("t", 6, 3);
  await stage.write();
  const { world, directories } = stage.replicas(2);
  const ids = new Map([["/a", directories.byPath("/a")?.directoryId ?? ""]]);
  await writeList(world.disk, "/a", { generation: 9, ids });
  await stage.restart(2);
  expect(stage.lines.filter((line) => /recovery found lost records.*"partitions":3/.test(line))).toHaveLength(1);
  await stage.inSync();
  await stage.expectAllRecords();
});

test("no partition is lost if a broker starts with one disk failed, and then with the other disk failed", async () => {
  stage = await DiskCluster.make(1);
  await stage.create("t", 4, 1);
  await stage.write();
  for (const away of ["/a", "/b", null]) {
    await stage.restart(1, () => ["/a", "/b"].map((path) => (stage.volume(1, path).failed = path === away)));
    await stage.sim.sleep(3_000);
  }
  await stage.inSync();
  await stage.expectAllRecords();
});

test("corruption that cannot be marked, since its disk has failed, does not halt the broker", async () => {
  stage = await DiskCluster.make(3);
  await stage.create("t", 6, 3);
  await stage.write();
  const [partition] = stage.held(2, "/b");
  const replica = [...stage.replicas(2).held].find((one) => one.partition === partition);
  stage.volume(2, "/b").failed = true;
  await replica?.reportCorruption(offset(0));
  await stage.until("they are offline", () => stage.withCondition(2, "offline").length === 3);
});

test("a disk that fails while compaction replaces a segment does not halt the broker", async () => {
  stage = await DiskCluster.make(3, { "log.cleaner.backoff.ms": "100" });
  const configs = Object.entries({ "cleanup.policy": "compact", "internal.segment.bytes": "1024" });
  await stage.withClient(1, (client) => createTopic(client, "t", { partitions: 2, replicas: 3, configs }));
  const onB = stage.volume(2, "/b");
  stage.cluster.node(2).machine.disk.onNamed.add((path) => void (onB.failed ||= /^\/b\/.*\.swap$/.test(path)));
  for (let i = 0; i < 200 && !onB.failed; i++) await stage.write("t", 20, 5);
  await stage.until("it is offline", () => stage.withCondition(2, "offline").length > 0);
});

test("a directory without a topic id is deleted once its replica is opened on another disk, or is set aside if it has records", async () => {
  stage = await DiskCluster.make(1);
  await stage.create("t", 4, 1);
  await stage.write();
  const [halfMade, damaged] = stage.held(1, "/a").map((partition) => `t-${partition}`);
  const { disk } = stage.replicas(1).world;
  const files = [`${halfMade}/partition.metadata`, `${damaged}/00000000000000000000.log`, "notes-1/empty"];
  for (const file of files) {
    await disk.makeDirectory(`/b/${file.split("/")[0]}`);
    writeSmallFile(disk, `/b/${file}`, Buffer.from("x"));
  }
  await stage.restart(1);
  await stage.expectAllRecords();
  const names = (await stage.replicas(1).world.disk.list("/b")).map(({ name }) =>
    name.replace(/\.\w+-stray$/, " stray"),
  );
  expect(names).toEqual(expect.arrayContaining([`${damaged} stray`, "notes-1"]));
  expect(names.filter((name) => name.startsWith(`${halfMade}`) || name === damaged)).toEqual([]);
});

test("the node halts when its last disk fails", async () => {
  stage = await DiskCluster.make(1);
  stage.cluster.node(1).wanted = false;
  for (const path of ["/a", "/b"]) stage.volume(1, path).failed = true;
  void stage.replicas(1).describeDirectories();
  await stage.until("it has ended", () => !stage.cluster.node(1).isUp);
  expect(stage.sim.halts.splice(0)[0]?.reason).toBe("all log directories have failed");
});
