/** Tiered topics under faults of the bucket, the disks and the leaders. */
import { expect, test, vi } from "vitest";
import { withoutProducers } from "../../../src/broker/log/resume-point.js";
import { readSmallFile, writeSmallFile } from "../../../src/broker/log/files/small-files.js";
import { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { unlinkDurably } from "../../../src/platform/world/atomic-file.js";
import type { Incarnation } from "../../../src/testing/simulator/cluster/node.js";
import { DELAY_MS, range, T0, TIERED, TieredStage } from "./tiered-stage.js";

test.each([".log", ".index"])(
  "a corrupt %s object is not served, and deleting its records ends the error",
  async (kind) => {
    const stage = await TieredStage.make();
    await stage.write(5);
    await stage.offloaded();
    const bytes = stage.bucket.objects.get(stage.keys(kind)[0] ?? "") as Uint8Array;
    // in a data object this byte is part of the base offset, which the batch checksum does not cover
    bytes[7] = (bytes[7] ?? 0) ^ 1;
    await stage.write(8);
    await stage.offloaded();
    await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR at offset 0");
    await stage.deleteRecords(4);
    expect(await stage.read(4)).toEqual(range(4, 13));
  },
);

test("an upload that the bucket acknowledges and drops is not committed", async () => {
  const stage = await TieredStage.make();
  stage.bucket.onChange = ({ key }) => void (key.endsWith(".log") && stage.bucket.objects.delete(key));
  await stage.write(9);
  await stage.until("it is reported", () =>
    stage.services().tier.status(stage.replica())?.problem?.includes("does not list"),
  );
  expect([stage.row.end, stage.replica().log.start]).toEqual([0, 0]);
});

test("a replica that cannot read the manifest keeps its segments", async () => {
  const stage = await TieredStage.make();
  const heal = stage.bucket.inject({ machine: "n2", outage: "deny" });
  await stage.write(9);
  await stage.offloaded(3);
  await stage.sim.sleep(2_000);
  expect(stage.replica(2).log.start).toBe(0);
  heal();
  await stage.offloaded(2);
});

test("a disk takes three times its size with default local retention, and loses nothing", async () => {
  const topic = { "internal.segment.bytes": String(2 ** 30), "local.retention.bytes": "-2" };
  const stage = await TieredStage.make(topic, [1], { "log.dirs": "/a", "kontiki.log.journal.bytes": "0" });
  stage.cluster.node(1).machine.disk.volume("/a").capacityBytes = 8 * 2 ** 20;
  await stage.replica().log.space.measure();
  for (let i = 0; i < 384; i++) await Promise.all([stage.write(1, { bytes: 65_536 }), stage.sim.sleep(50)]);
  expect(await stage.read()).toEqual(range(0, 384));
});

test("retention and DeleteRecords work during an outage", async () => {
  const stage = await TieredStage.make({ "retention.bytes": "20000" });
  await stage.write(9);
  await stage.offloaded();
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.write(32);
  await stage.until("retention applies", () => stage.replica(2).log.start === 20);
  await stage.deleteRecords(22);
  heal();
  await stage.offloaded();
  expect(await stage.read(22)).toEqual(range(22, 41));
});

test("an unclean leader continues after the bucket's records, and ends the transaction whose marker is lost", async () => {
  const stage = await TieredStage.make({ "unclean.leader.election.enable": "true" }, [1, 2]);
  await stage.write(2);
  stage.down(2);
  await stage.inSync(1);
  await stage.write(5);
  await stage.write(1, { transactional: true, producer: { id: 1n, epoch: 0, sequence: 0 } });
  await stage.write(1);
  await stage.endTransaction(1n, false);
  await stage.offloaded();
  stage.down(1);
  stage.cluster.node(2).start();
  await stage.leads(2);
  await stage.write(1);
  expect(await stage.read()).toEqual([...range(0, 7), 9]);
  stage.cluster.node(1).start();
  await stage.inSync(2);
  await stage.moveTo(1);
  expect(await stage.read()).toEqual([...range(0, 7), 9]);
  expect(stage.replica().log.producers.has(1n)).toBe(true);
});

test("a follower that loses power at any step of its restart ends up with the producer state", async () => {
  const stage = await TieredStage.make({}, [1, 2]);
  const node = stage.cluster.node(2);
  for (let calls = 1, wasBusy = true; wasBusy; calls += 5) {
    node.stop();
    await stage.until("it has stopped", () => !node.isUp);
    await stage.write(1, { producer: { id: BigInt(calls), epoch: 0, sequence: 0 } });
    await stage.write(8);
    await stage.offloaded();
    const restartAt = vi.spyOn(PartitionLog.prototype, "restartAt").mockImplementation(function (
      this: PartitionLog,
      point,
    ) {
      restartAt.mockRestore();
      node.machine.crashAfter(calls, (node.current as Incarnation).worlds.broker, "power");
      return this.restartAt(point).then(() => void (wasBusy = false));
    });
    node.start();
    await stage.until("it has lost power", () => !node.machine.powered);
    node.machine.powerOn();
    node.start();
    await stage.inSync(2);
    expect(stage.replica(2).log.producers.has(BigInt(calls)), `after ${calls} calls`).toBe(true);
  }
});

test("another cluster's ownership claim in the bucket suspends object deletion, but not uploads", async () => {
  const stage = await TieredStage.make();
  const claim = await stage.until("there is a claim", () =>
    stage.bucket.keys().find((key) => key.includes("/claims/")),
  );
  stage.bucket.objects.set(claim.replace(/\w+$/, "0".repeat(16)), new Uint8Array(1));
  await stage.write(9);
  await stage.offloaded();
  await stage.deleteRecords(8);
  await stage.sim.sleep(4 * DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(2);
  expect(await stage.services(1).tier.cleaner.removeForeignClaims()).toHaveLength(1);
  await stage.until("deletion resumes", () => stage.keys(".log").length === 0);
});

test("disabling moves the start to the local log, and enabling again uses new objects", async () => {
  const stage = await TieredStage.make();
  await stage.write(9);
  await stage.offloaded();
  await stage.alter({ "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" });
  expect(await stage.offsetOf(-2)).toBe(8);
  await stage.alter({ "remote.storage.enable": "true" });
  await stage.write(4);
  await stage.offloaded();
  await stage.until("the old objects are removed", () => stage.keys(".log").length === 1);
  expect(await stage.read(8)).toEqual(range(8, 13));
});

test.each<Record<string, string>>([
  { "remote.log.copy.disable": "true" },
  { "remote.copy.lag.ms": "-1", "remote.copy.lag.bytes": "100000" },
  { "remote.copy.lag.ms": "3600000" },
])("%j holds back uploads", async (settings) => {
  const stage = await TieredStage.make({ ...settings, "local.retention.bytes": "-2" });
  await stage.write(9);
  await stage.sim.sleep(3_000);
  expect(stage.row.end).toBe(0);
  await stage.alter({ "remote.log.copy.disable": "false", "remote.copy.lag.bytes": "2000" });
  await stage.until("a segment is uploaded", () => stage.row.end >= 4);
});

test("a leader that lacks offsets after the bucket's end does not skip them", async () => {
  const stage = await TieredStage.make();
  await stage.write(5);
  await stage.offloaded();
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.write(8);
  await stage.replica().log.dropLocal(8);
  heal();
  const problem = () => stage.services().tier.status(stage.replica())?.problem;
  await stage.until("it is reported", () => problem()?.includes("offsets 4 to 7"));
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR at offset 4");
  await stage.moveTo(2);
  await stage.offloaded();
  expect(await stage.read()).toEqual(range(0, 13));
});

test("a leader that has lost a segment file neither uploads the gap nor skips it in a search by time", async () => {
  const stage = await TieredStage.make({ "remote.log.copy.disable": "true", "local.retention.bytes": "-2" });
  const timestamp = stage.wallMs;
  for (const i of range(0, 4)) await stage.write(4, { timestamp: timestamp + i });
  const loseSegment = async () => {
    await stage.stop();
    stage.cluster.node(1).machine.disk.tree.unlink("/data/t-0/00000000000000000004.log");
    await stage.start();
    await stage.inSync(3);
    await stage.services(1).coordination.admin({ kind: "elect-leaders", type: "preferred", partitions: [T0] }, 5_000);
    await stage.leads(1);
  };
  await loseSegment();
  expect(await stage.offsetOf(timestamp + 1)).toBe("KAFKA_STORAGE_ERROR");
  await stage.until("the replica is repaired", () => stage.replica(1).log.intact.end === 16);
  await stage.inSync(3);
  expect(await stage.offsetOf(timestamp + 1)).toBe(4);
  await loseSegment();
  await stage.alter({ "remote.log.copy.disable": "false", "local.retention.bytes": "1" });
  await stage.until("the records are uploaded", () => stage.row.end >= 12);
  for (const id of [1, 2, 3]) await stage.offloaded(id);
  expect(await stage.read()).toEqual(range(0, 16));
});

test.each([1, 2])(
  "a producer snapshot that node %i has lost is rebuilt before its records are deleted locally",
  async (id) => {
    const stage = await TieredStage.make({}, [1, 2]);
    const heal = stage.bucket.inject({ outage: "fail" });
    await stage.write(1, { producer: { id: 7n, epoch: 0, sequence: 0 } });
    await stage.write(8);
    await stage.until("the roll has ended", () => stage.replica(id).log.segments[1]?.indexed === true);
    stage.cluster.node(id).machine.disk.tree.unlink("/data/t-0/00000000000000000008.snapshot");
    heal();
    await stage.offloaded(id);
    if (id === 2) await stage.moveTo(2);
    await stage.moveTo(3);
    expect(stage.replica(3).log.producers.has(7n)).toBe(true);
  },
);

test("a new follower gets the state of a producer snapshot that its leader has lost", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1, 2]);
  await stage.write(1, { producer: { id: 7n, epoch: 0, sequence: 0 } });
  await stage.write(4);
  await stage.until("the segment is uploaded", () => stage.row.end === 4);
  stage.cluster.node(2).machine.disk.tree.unlink("/data/t-0/00000000000000000004.snapshot");
  stage.bucket.inject({ outage: "fail" });
  await stage.moveTo(2);
  await stage.moveTo(3);
  expect(stage.replica(3).log.producers.has(7n)).toBe(true);
});

test("a follower whose restart was interrupted is restarted again, even if its leader has lost the snapshot", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1, 2]);
  await stage.write(1, { producer: { id: 7n, epoch: 0, sequence: 0 } });
  await stage.write(4);
  await stage.until("the segment is uploaded", () => stage.row.end === 4);
  stage.cluster.node(1).machine.disk.tree.unlink("/data/t-0/00000000000000000004.snapshot");
  const follower = stage.replica(2);
  await follower.exclusively(async () => {
    await follower.log.restartAt(withoutProducers(4));
    stage.down(2);
  });
  await stage.inSync(1);
  stage.cluster.node(2).start();
  await stage.inSync(2);
  expect(stage.replica(2).log.producers.has(7n)).toBe(true);
});

test("a producer snapshot left unsynced by a restart is synced before its records are deleted locally", async () => {
  const stage = await TieredStage.make({}, [1]);
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.write(1, { producer: { id: 7n, epoch: 0, sequence: 0 } });
  await stage.write(4);
  await stage.until("the roll has ended", () => stage.replica().log.segments[0]?.indexed === true);
  // As if the process had crashed during the roll.
  const { disk } = stage.services().tier.world;
  const path = "/data/t-0/00000000000000000004.snapshot";
  const bytes = readSmallFile(disk, path) as Uint8Array;
  await unlinkDurably(disk, path);
  writeSmallFile(disk, path, bytes);
  heal();
  await stage.offloaded();
  const node = stage.cluster.node(1);
  node.machine.powerLoss("none");
  node.start();
  await stage.until("it is ready", () => node.isReady);
  expect(stage.replica(1).log.producers.has(7n)).toBe(true);
});

test("the leader epochs of deleted local segments survive a power loss", async () => {
  const stage = await TieredStage.make({}, [1, 2], { "log.flush.offset.checkpoint.interval.ms": "600000" });
  await stage.write(9);
  await stage.offloaded(2);
  const node = stage.cluster.node(2);
  node.machine.powerLoss("none");
  node.start();
  await stage.until("it is ready", () => node.isReady);
  expect(
    stage
      .replica(2)
      .log.inspect()
      .epochs.filter(({ start }) => start < 8),
  ).toEqual([{ epoch: 0, start: 0 }]);
});

test("a full disk keeps uploaded segments until their leader epochs can be saved", async () => {
  const broker = { "log.flush.offset.checkpoint.interval.ms": "600000" };
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1, 2], broker);
  await stage.write(9);
  await stage.until("all is uploaded", () => stage.replica(2).tier?.row.end === 8);
  const node = stage.cluster.node(2);
  node.machine.disk.fault({ full: true });
  await stage.replica(2).log.dropLocal(8);
  await stage.sim.sleep(1_000);
  node.machine.powerLoss("none");
  node.machine.disk.fault({ full: false });
  node.start();
  await stage.until("it is ready", () => node.isReady);
  expect(
    stage
      .replica(2)
      .log.inspect()
      .epochs.filter(({ start }) => start < 8),
  ).toEqual([{ epoch: 0, start: 0 }]);
});

test("another cluster's ownership claim in the bucket stops an object deletion that is already running", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": "1100" }, [1]);
  await stage.write(100);
  await stage.offloaded();
  stage.bucket.onChange = ({ op, key }) => {
    if (op === "remove" && key.endsWith(".log"))
      stage.bucket.objects.set(key.replace(/\/.*/, `/claims/${"0".repeat(16)}`), new Uint8Array(1));
  };
  await stage.deleteRecords(99);
  await stage.until("deletion is suspended", () => stage.services(1).tier.cleaner.foreignClaims.length > 0);
  expect(stage.keys(".log").length).toBeGreaterThan(80);
});

test("a new partition is not uploaded to a bucket that lacks the cluster's records", async () => {
  const stage = await TieredStage.make({}, [1]);
  await stage.write(5);
  await stage.offloaded();
  const objects = new Map(stage.bucket.objects);
  for (const key of objects.keys()) if (!key.endsWith(".manifest")) stage.bucket.objects.delete(key);
  await stage.create("new", { ...TIERED, "internal.segment.bytes": "5000" }, [1]);
  await stage.write(5, { topic: "new" });
  const replica = stage.replica(1, "new");
  await stage.until("it is reported", () => stage.services().tier.status(replica)?.problem?.includes("has none of"));
  expect(stage.keys(".log")).toEqual([]);
  for (const [key, bytes] of objects) stage.bucket.objects.set(key, bytes);
  await stage.until("it is uploaded", () => replica.log.start === 4);
});

test("a shorter deletion delay applies without waiting for the longer one", async () => {
  const name = "kontiki.remote.log.delete.delay.ms";
  const stage = await TieredStage.make({}, [1], { [name]: "900000" });
  await stage.write(5);
  await stage.offloaded();
  await stage.deleteRecords(4);
  const resources = [{ type: "broker", name: "", operations: [{ name, op: "set", value: "3000" }] }] as const;
  await stage.admin({ kind: "incremental-alter-configs", resources, validateOnly: false });
  await stage.until("the objects are removed", () => stage.keys(".log").length === 0);
  expect(await stage.read(4)).toEqual([4]);
});

test("a recreated topic starts at 0, even if a crash left the old log start offset in the checkpoint", async () => {
  const stage = await TieredStage.make({}, [1]);
  await stage.write(5);
  await stage.offloaded();
  const { disk } = stage.cluster.node(1).machine;
  const path = "/data/log-start-offset-checkpoint";
  const checkpoint = new Uint8Array(disk.durable(path) ?? []);
  expect(Buffer.from(checkpoint).toString()).toContain("t 0 4");
  await stage.admin({ kind: "delete-topics", topics: [{ name: "t", id: null }] });
  await stage.stop();
  disk.replaceFile(path, checkpoint);
  await stage.start();
  await stage.create("t", {}, [1]);
  expect(await stage.write(1)).toBe(0);
  await stage.restart();
  expect(await stage.read()).toEqual([0]);
});
