/** Disks whose free space is below the reserve: leadership, the ISR, and the errors that producers get. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { DiskCluster } from "./stage.js";

/** A 1 GiB disk has a reserve of 51 MiB. With this much free space, internal topics can still be written. */
const LITTLE = 30 * 2 ** 20;

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

async function leave(bytes: number, ...ids: readonly number[]): Promise<void> {
  for (const id of ids) for (const path of ["/a", "/b"]) stage.volume(id, path).leaveFree(bytes);
  // an idle broker does not measure its free space
  if (bytes < Infinity) await Promise.all(ids.map((id) => stage.replicas(id).describeDirectories()));
}

async function start(): Promise<void> {
  stage = await DiskCluster.make(3);
  await stage.create("t", 6, 3);
  await stage.write();
}

/** The outcome of a produce request to the leader of t-0. Both rejections happen before the records are validated. */
async function refusal() {
  const options = { acks: -1, timeoutMs: 1_000, transactionalId: null, internalTopics: false, zstd: true } as never;
  const item = { ref: { topic: "t", partition: 0 }, records: null };
  return (await stage.replicas(stage.leaderOf("t", 0) ?? -1).produce([item], options).done)[0];
}

test("a broker with a full disk hands over leadership, leaves the ISR, and accepts no records until it has space again", async () => {
  await start();
  await leave(LITTLE, 2);
  await stage.until("it has left", () => stage.partitions().every((p) => p.leader !== 2 && !p.isr.includes(nodeId(2))));
  const bytes = () => [...stage.replicas(2).held].reduce((sum, { log }) => sum + log.bytes, 0);
  await stage.sim.sleep(100); // lets broker 2 learn of the ISR change
  const before = bytes();
  await stage.write();
  await stage.sim.sleep(2_000);
  expect(bytes()).toBe(before);

  await leave(Infinity, 2);
  const since = stage.sim.nowMs;
  await stage.inSync();
  expect(stage.sim.nowMs - since).toBeLessThan(1_000);
  await stage.expectAllRecords();
});

test("a follower with a full disk still follows its leader's deletions", async () => {
  await start();
  await leave(LITTLE, 2);
  await stage.until("it has left", () => stage.withCondition(2, "full").length === 6);
  await stage.write();
  const leader = stage.replicas(stage.leaderOf("t", 0) ?? -1);
  const outcome = await leader.deleteRecords({ topic: "t", partition: 0 }, { before: -1n, timeoutMs: 3_000 });
  expect(outcome.error).toBe("NONE");
  expect([...stage.replicas(2).held].find(({ partition }) => partition === 0)?.log.bytes).toBe(0);
});

test("when all disks are full, leaders do not move, records can be read, and producers get the reason", async () => {
  await start();
  await leave(LITTLE, 1, 2, 3);
  await stage.until("all are full", () => [1, 2, 3].every((id) => stage.withCondition(id, "full").length === 6));
  await stage.inSync();
  await stage.sim.sleep(100);
  const settled = stage.partitions();
  await stage.sim.sleep(5_000);
  expect(stage.partitions()).toEqual(settled);
  expect(await refusal()).toMatchObject({
    error: "KAFKA_STORAGE_ERROR",
    message: expect.stringContaining(`free disk space on broker ${settled[0]?.leader} is below the reserve`) as string,
  });
  await stage.expectAllRecords();

  await leave(Infinity, 1, 2, 3);
  const since = stage.sim.nowMs;
  await stage.write();
  expect(stage.sim.nowMs - since).toBeLessThan(1_000);
  await stage.expectAllRecords();
});

test("replicas on full disks rejoin the ISR after all brokers crash, so that all records can be read", async () => {
  await start();
  await leave(LITTLE, 1, 2, 3);
  await stage.sim.sleep(1_000);
  for (const id of [1, 2, 3]) stage.kill(id);
  await stage.sim.sleep(10_000);
  await stage.inSync();
  await stage.expectAllRecords();
});

test("a leader with disk space rejects records while a follower that it needs has a full disk", async () => {
  await start();
  const leader = stage.leaderOf("t", 0);
  const followers = [1, 2, 3].filter((id) => id !== leader);
  await leave(LITTLE, ...followers);
  await stage.until("both are full", () => followers.every((id) => stage.withCondition(id, "full").length === 6));
  await stage.sim.sleep(100);
  const needed = stage.partitions()[0]?.isr.find((id) => id !== leader) ?? -1;
  const message = expect.stringContaining(`free disk space on broker ${needed} is below the reserve`) as string;
  expect(await refusal()).toMatchObject({ error: "KAFKA_STORAGE_ERROR", message });

  // A controller of an older build would never clear the full-disk condition.
  Object.assign(stage.replicas(leader ?? -1).parts.coordination, { keepsConditions: false });
  expect(await refusal()).toMatchObject({ error: "INVALID_RECORD" });
});

test("the error for too few replicas names the failed disks of the other brokers", async () => {
  await start();
  const leader = stage.leaderOf("t", 0);
  for (const id of [1, 2, 3].filter((one) => one !== leader)) {
    stage.volume(id, stage.held(id, "/a").includes(0) ? "/a" : "/b").failed = true;
    await stage.replicas(id).describeDirectories();
  }
  await stage.until("the leader is alone", () => stage.partitions()[0]?.isr.length === 1);
  await stage.sim.sleep(100);
  expect(await refusal()).toMatchObject({
    error: "NOT_ENOUGH_REPLICAS",
    message: expect.stringMatching(/min.insync.replicas is 2: a disk of broker \d has failed/) as string,
  });
});
