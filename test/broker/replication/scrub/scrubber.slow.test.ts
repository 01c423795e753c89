/** The scrub in a whole cluster, in simulated time. */
import { afterEach, expect, test } from "vitest";
import { SCRUB_FILE } from "../../../../src/broker/replication/scrub/progress-file.js";
import type { ReplicaManager } from "../../../../src/broker/replication/replica-manager.js";
import type { Replica } from "../../../../src/broker/replication/replica.js";
import { incrementalAlterConfigs } from "../../../../src/client/admin/configs.js";
import { listTopicOffsets } from "../../../../src/client/admin/list-offsets.js";
import { alterReplicaLogDirs } from "../../../../src/client/admin/log-dirs.js";
import { withClusterClient } from "../../../../src/client/cluster/cluster-client.js";
import { PartitionClient } from "../../../../src/tools/dead-letters/partition-client.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { createTopic, deleteTopic } from "../../../../src/tools/cluster/topics.js";
import { DamagedCluster } from "../damaged-cluster.js";

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const RATE = "kontiki.log.scrub.bytes.per.second";
const INTERVAL = "kontiki.log.scrub.interval.ms";
const SMALL_SEGMENTS = [["internal.segment.bytes", "65536"]] as const;
/** Each of these records fills a segment, and takes the scrub one second. */
const SLOW = { [RATE]: "40000" };
const large = (count: number) => Array.from({ length: count }, (_, i) => `${i}`.padEnd(40_000, "x"));

const manager = (id = 1) => stage.cluster.node(id).current?.broker?.services.replicas as ReplicaManager;
const scrub = (id = 1) => manager(id).scrubber.status;
const sleep = (ms: number) => stage.world.clock.sleep(ms);
const progressFiles = () => stage.cluster.node(1).logDirs.map((path) => `${path}/${SCRUB_FILE}`);
const reach = (fraction: number) => stage.until(`${fraction} is scrubbed`, () => (scrub().fraction ?? 0) >= fraction);
const completion = () => stage.until("a pass is complete", () => scrub().last);
const set = (name: string, value: string) =>
  stage.run((client) => incrementalAlterConfigs(client, [{ type: "broker", name: "", configs: [[name, value]] }]));

/**
 * Starts one node with a log that takes 50 s to scrub. The pass begins within a few seconds after this function
 * returns.
 */
async function withLongLog(settings = {}): Promise<number> {
  stage = await DamagedCluster.make(1, { ...SLOW, ...settings });
  await stage.create(1, SMALL_SEGMENTS);
  await stage.write(...large(50));
  await sleep(55_000);
  return stage.bytesOf(1).length;
}

test.each(["leader", "follower"])(
  "with default settings, a corrupt batch on a %s is repaired although no client reads it",
  async (role) => {
    stage = await DamagedCluster.make(4);
    const [leader = 0, follower = 0, other = 0] = await stage.create(3, SMALL_SEGMENTS);
    await stage.write(...large(4));
    await sleep(30_000);
    const id = role === "leader" ? leader : follower;
    const written = stage.bytesOf(other);
    stage.flip(id, { batch: 1, byte: 500, bit: 0 });
    await sleep(20_000);
    expect(stage.bytesOf(id).equals(written)).toBe(false);
    await stage.until("the replica is repaired", () => stage.bytesOf(id).equals(written));
    await stage.inSync(3);
    const { data, text } = await stage.run(status);
    expect(data).toMatchObject({ healthy: true, corruptReplicas: [] });
    expect(data.scrubs.filter(({ repairs }) => repairs > 0)).toMatchObject([{ broker: id, repairs: 1 }]);
    expect(text).toContain(`note: broker ${id} has completed 1 repair of corrupt records since it started`);
  },
);

test("a pass reads each byte once at the configured rate, and then pauses", async () => {
  const bytes = await withLongLog();
  expect(scrub()).toEqual({ isEnabled: true, fraction: null, last: null, scrubbedBytes: 0 });
  await reach(0.5);
  const before = scrub().scrubbedBytes;
  await sleep(10_500);
  expect(Math.round((scrub().scrubbedBytes - before) / 40_000)).toBe(10);
  const { tookMs } = await completion();
  expect(Math.round(tookMs / 1000)).toBe(51);
  await sleep(300_000);
  expect(scrub()).toMatchObject({ fraction: null, last: { bytes }, scrubbedBytes: bytes });
});

test("many empty logs are not checked in a burst", async () => {
  stage = await DamagedCluster.make(1);
  await stage.run((client) => createTopic(client, "many", { partitions: 256, replicas: 1, configs: [] }));
  await sleep(50_000);
  await stage.until("the pass has begun", () => scrub().fraction !== null);
  const beganMs = stage.wallMs;
  expect((await completion()).endedMs - beganMs).toBeGreaterThan(1_700);
});

test("an idle node with small logs scrubs them every minute without writing", async () => {
  stage = await DamagedCluster.make(1);
  await stage.create(1);
  await stage.write("a");
  await sleep(630_000);
  expect(scrub().scrubbedBytes).toBe(10 * stage.bytesOf(1).length);
  expect(progressFiles().map((path) => stage.cluster.node(1).machine.disk.cached(path))).toEqual([null]);
  expect(stage.lines.filter((line) => line.includes("scrub-completed"))).toHaveLength(1);
});

test.each([
  ["clean", 0.25],
  ["kill", 0.45],
] as const)("a pass resumes after a restart (%s), and its completion survives another", async (how, repeated) => {
  const bytes = await withLongLog();
  await reach(0.8);
  await stage.stopNode(1, how);
  await stage.startNode(1);
  await sleep(55_000);
  expect(scrub().scrubbedBytes).toBe(0);
  const last = await completion();
  expect(last.bytes).toBe(bytes);
  expect(scrub().scrubbedBytes).toBeLessThan(repeated * bytes);
  await stage.stopNode(1, how);
  await stage.startNode(1);
  await sleep(120_000);
  expect(scrub()).toMatchObject({ last, scrubbedBytes: 0 });
});

test("a broker that cannot join its cluster does not complete a pass without its replicas", async () => {
  stage = await DamagedCluster.make(3);
  await stage.stop();
  stage.cluster.node(1).start();
  await sleep(90_000);
  const isScrubbed = stage.cluster.node(1).current?.broker !== null && scrub().last !== null;
  expect(isScrubbed).toBe(false);
});

test.each([
  [1, 0.25],
  [2, 1],
])("with %d of 2 progress files corrupt, the pass reads %d of the log after a restart", async (count, share) => {
  const bytes = await withLongLog({ "log.dirs": "/a/data,/b/data" });
  await reach(0.8);
  await stage.stopNode(1, "clean");
  for (const path of progressFiles().slice(0, count))
    stage.cluster.node(1).machine.disk.replaceFile(path, Buffer.from("0 1\n{}\n"));
  await stage.startNode(1);
  await sleep(55_000);
  expect((await completion()).bytes).toBe(bytes);
  expect(scrub().scrubbedBytes / bytes).toBeCloseTo(share, 0);
});

test("a log that moves to another directory during its turn is scrubbed completely", async () => {
  const bytes = await withLongLog({ "log.dirs": "/a/data,/b/data" });
  await reach(0.3);
  const pathOf = () => [...manager().held].map(({ log }) => manager().directories.of(log).path)[0];
  const path = pathOf() === "/a/data" ? "/b/data" : "/a/data";
  await stage.run((client) => alterReplicaLogDirs(client, [{ topic: "t", partition: 0 }], { path }));
  await stage.until("the log has moved", () => pathOf() === path);
  expect(scrub().last).toBeNull();
  expect((await completion()).bytes).toBe(bytes);
});

test("a pass completes if its current log is deleted", async () => {
  const bytes = await withLongLog();
  await reach(0.3);
  await stage.run((client) => deleteTopic(client, "t"));
  expect((await completion()).bytes).toBeLessThan(bytes / 2);
});

test("corruption without another copy does not stop the pass", async () => {
  const bytes = await withLongLog();
  stage.flip(1, { batch: 3, byte: 500, bit: 0 });
  expect((await completion()).bytes).toBe((bytes * 49) / 50);
  expect([...manager().held].map(({ corruptFrom }) => corruptFrom)).toEqual([3]);
});

test("the scrub leaves no old segment open", async () => {
  await withLongLog();
  await stage.stopNode(1, "clean");
  await stage.startNode(1);
  await sleep(55_000);
  await completion();
  expect(manager().directories.online[0]?.inspect().openFiles).toBeLessThan(3);
});

test("changes to the scrub rate and interval apply without a restart, even during a long delay", async () => {
  const bytes = await withLongLog({ [RATE]: "0" });
  await sleep(60_000);
  expect(scrub()).toEqual({ isEnabled: false, fraction: null, last: null, scrubbedBytes: 0 });
  await set(RATE, "1");
  await stage.until("the pass has begun", () => scrub().fraction !== null);
  await set(RATE, "100000000");
  await completion();
  await set(INTERVAL, "1000");
  await sleep(3_500);
  expect(scrub().scrubbedBytes).toBeGreaterThanOrEqual(3 * bytes);
});

test("status shows a pass before it begins, while it runs, and after it has ended", async () => {
  await withLongLog();
  const line = async () => /^scrub on broker 1: (.*)$/m.exec((await stage.run(status)).text)?.[1];
  expect(await line()).toBe("not started yet");
  await reach(0.5);
  expect(await line()).toMatch(/^5\d% done$/);
  await completion();
  await sleep(30_000);
  expect(await line()).toBe("last completed 30 s ago (1.9 MiB)");
  await set(RATE, "0");
  expect(await line()).toBe("disabled, last completed 30 s ago (1.9 MiB)");
});

test("a cluster with a corrupt follower that cannot be repaired is not healthy", async () => {
  stage = await DamagedCluster.make(4);
  const [leader = 0, follower = 0] = await stage.create(2, SMALL_SEGMENTS);
  await stage.write(...large(4));
  await sleep(30_000);
  for (const id of [leader, follower]) stage.flip(id, { batch: 1, byte: 500, bit: 0 });
  await sleep(60_000);
  const { data, text } = await stage.run(status);
  expect(data.corruptReplicas).toEqual(
    [leader, follower].sort().map((broker) => ({ broker, topic: "t", partition: 0, offset: 1 })),
  );
  expect(data).toMatchObject({ healthy: false, unhealthy: [{ codes: expect.arrayContaining(["replica-corrupt"]) }] });
  expect(text).toContain("1 of 1 partition has a corrupt replica");
});

test("known corruption does not hide later corruption in the same segment", async () => {
  stage = await DamagedCluster.make(1);
  await stage.create(1);
  await stage.write(..."abcdef");
  for (const batch of [1, 4]) {
    stage.flip(1, { batch, byte: 65, bit: 0 });
    await sleep(65_000);
  }
  expect([...manager().held][0]?.log.repair.ranges).toMatchObject([{ base: 1 }, { base: 4 }]);
});

test.each([
  ["oldest", 0],
  ["active", -1],
])("a follower's %s segment is restored if its file is removed", async (_, index) => {
  stage = await DamagedCluster.make(4);
  const [leader = 0, follower = 0] = await stage.create(3, SMALL_SEGMENTS);
  await stage.write(...large(4));
  await sleep(30_000);
  const path = stage.files(follower, /\/t-0\/\d+\.log$/).at(index) ?? "";
  const { disk } = manager(follower).world;
  await disk.unlink(path);
  await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")));
  await stage.until("the replica is repaired", () => manager(follower).repairs.counts.repaired > 0);
  expect(stage.bytesOf(follower).equals(stage.bytesOf(leader))).toBe(true);
});

test("a pass continues on the other disk if its current log's disk fails", async () => {
  stage = await DamagedCluster.make(1, { ...SLOW, "log.dirs": "/a/data,/b/data" });
  await stage.run((client) => createTopic(client, "t", { partitions: 2, replicas: 1, configs: SMALL_SEGMENTS }));
  await stage.write(...large(50));
  await sleep(55_000);
  await reach(0.1);
  const first = [...manager().held].find(({ partition }) => partition === 0) as Replica;
  manager().directories.slotOf(first.log).markOffline("failed in a test");
  const [other] = [...manager().held].filter(({ partition }) => partition === 1);
  const { bytes } = await completion();
  expect(bytes).toBeGreaterThan(other?.log.bytes ?? Infinity);
  expect(bytes).toBeLessThan(50 * 40_000);
});

test.each([
  ["intact", []],
  ["truncated", []],
  ["truncated", [2_000, 9_000]],
] as const)("after a pass, a lookup by time finds its record (time index %s, then appends %j)", async (how, later) => {
  stage = await DamagedCluster.make(1);
  await stage.create(1);
  const baseMs = stage.wallMs;
  const append = (times: readonly number[]) =>
    stage.run((client) =>
      withClusterClient(client, async (cluster) => {
        const logs = new PartitionClient(cluster);
        for (const ms of times) {
          const record = { key: null, value: Buffer.alloc(40_000), headers: [], timestamp: baseMs + ms };
          await logs.append({ topic: "t", partition: 0 }, [{ number: 0, record }]);
        }
      }),
    );
  const lookUp = async () => (await stage.run((client) => listTopicOffsets(client, "t", [0], baseMs + 4_000))).get(0);
  // The newest batch is too far from the first index entry and from the end for the check at startup.
  await append([1_000, 0, 0, 0, 0, 5_000, 0, 0, 0]);
  await stage.stopNode(1, "clean");
  const { disk } = stage.cluster.node(1).machine;
  const [path = ""] = stage.files(1, /\/t-0\/\d+\.timeindex$/);
  if (how === "truncated") disk.replaceFile(path, Buffer.from(disk.cached(path) ?? []).subarray(0, 12));
  await stage.startNode(1);
  await append(later);
  expect((await lookUp()) === 5).toBe(how === "intact");
  await completion();
  expect(await lookUp()).toBe(5);
  expect(stage.lines.filter((line) => line.includes("corrupt indexes"))).toHaveLength(how === "intact" ? 0 : 1);
});
