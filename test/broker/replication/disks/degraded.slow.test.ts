/** Brokers that keep running with a slow disk or behind a firewall: leadership, the ISR, and what operators see. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { BROKER_PORT } from "../../../../src/testing/simulator/cluster/node.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { DiskCluster } from "./stage.js";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

async function start(partitions = 6, settings = {}, replicas = 3): Promise<void> {
  stage = await DiskCluster.make(3, { "leader.imbalance.check.interval.seconds": "2", ...settings });
  await stage.create("t", partitions, replicas);
  await stage.write();
}

const problems = async () => (await stage.withClient(1, (client) => status(client))).text;
const outside = (id: number) => stage.partitions().flatMap((p) => (p.isr.includes(nodeId(id)) ? [] : p.index));

async function writeFor(ms: number): Promise<void> {
  for (const endMs = stage.sim.nowMs + ms; stage.sim.nowMs < endMs; await stage.sim.sleep(2_000))
    await stage.write("t", 30);
}

/** Writes one record directly to a broker. */
async function append(id: number, acks: 1 | -1) {
  const options = { acks, timeoutMs: 20_000, transactionalId: null, internalTopics: false, zstd: true } as never;
  const records = buildBatch([{ key: null, value: Buffer.from("x"), timestamp: stage.wallMs }]);
  return (await stage.replicas(id).produce([{ ref: { topic: "t", partition: 0 }, records }], options).done)[0];
}

const logOf = (id: number) => [...stage.replicas(id).held].find(({ topic }) => topic === "t")?.log;

/** One partition, of which broker 2 is outside the ISR. */
async function startWithSlowReplica(minIsr: number, syncMs = 500): Promise<void> {
  await start(1, { "min.insync.replicas": String(minIsr) });
  stage.cluster.node(2).machine.disk.syncDelayMs = syncMs;
  await writeFor(35_000);
  expect(outside(2)).toEqual([0]);
}

test("only replicas on the slower of two disks leave the ISR, status names the disk, and they rejoin without load", async () => {
  await start();
  stage.volume(2, "/b").syncDelayMs = 1_000;
  await writeFor(35_000);
  const slow = stage.held(2, "/b");
  expect([slow.length, outside(2)]).toEqual([3, slow]);
  expect(await problems()).toMatch(/not healthy: broker 2: the disk of \/b is slow \(fsyncs took 1/);
  expect(await problems()).toMatch(/3 +broker 2 is outside the ISR with a slow disk/);
  expect(stage.lines.filter((line) => line.includes("disk is much slower"))).toHaveLength(1);
  const beganMs = stage.sim.nowMs;
  await stage.write();
  expect(stage.sim.nowMs - beganMs).toBeLessThan(500);

  await stage.sim.sleep(40_000);
  expect(outside(2)).toEqual(slow);
  stage.volume(2, "/b").syncDelayMs = 0;
  await stage.inSync();
  await stage.until("the preferred replicas lead", () => stage.partitions().every((p) => p.leader === p.replicas[0]));
  await stage.expectAllRecords();
});

test("a slow replica replaces a failed replica", async () => {
  await start(1);
  stage.cluster.node(2).machine.disk.syncDelayMs = 500;
  await writeFor(35_000);
  expect(outside(2)).toEqual([0]);
  stage.down(3);
  await stage.write();
  expect(stage.partitions()[0]).toMatchObject({ leader: 1, isr: expect.arrayContaining([1, 2]) as unknown });
  await stage.expectAllRecords();
});

test.each(["crashes", "stops without waiting"])(
  "with min.insync.replicas=1, a write has two copies after a replica %s",
  async (how) => {
    await startWithSlowReplica(1, 1_000);
    stage.sim.network.watch = ({ port, dialler }) => (port === BROKER_PORT && dialler === "n2" ? 1_500 : 0);
    await append(stage.leaderOf("t", 0) ?? -1, -1);
    if (how === "crashes") stage.down(3);
    else void stage.replicas(3).parts.coordination.shutdown.leave({ waitMs: 300, moveMs: 5_000 });
    await stage.until("broker 3 has left the ISR", () => outside(3).length === 1 && stage.leaderOf("t", 0) === 1);
    await stage.sim.sleep(50);
    expect(await append(1, -1)).toMatchObject({ error: "NONE" });
    expect(logOf(2)?.durableEnd).toBe(logOf(1)?.end);
  },
);

test("a slow leader hands over every acks=1 record that it has acknowledged", async () => {
  await start(1);
  const leader = stage.leaderOf("t", 0) ?? -1;
  stage.cluster.node(leader).machine.disk.syncDelayMs = 500;
  const follower = (leader % 3) + 1;
  await writeFor(12_000);
  expect(stage.leaderOf("t", 0)).toBe(leader);
  let end = logOf(leader)?.end ?? 0;
  // Fetch responses are now late, so the followers always lack the latest records.
  stage.sim.network.watch = ({ port }) => (port === BROKER_PORT ? 300 : 0);
  for (const untilMs = stage.sim.nowMs + 40_000; stage.leaderOf("t", 0) === leader; await stage.sim.sleep(20)) {
    expect(stage.sim.nowMs).toBeLessThan(untilMs);
    void append(leader, -1); // keeps the disk syncing
    const written = append(leader, 1);
    const writtenEnd = logOf(leader)?.end ?? 0;
    void written.then((outcome) => (end = outcome?.error === "NONE" ? writtenEnd : end));
  }
  await stage.until("it has left the ISR", () => outside(leader).length === 1);
  await stage.sim.sleep(2_000);
  expect(logOf(follower)?.end).toBeGreaterThanOrEqual(end);
});

test("status shows the lag of a slow replica that does not keep up", async () => {
  await startWithSlowReplica(2);
  stage.sim.network.watch = ({ port, dialler }) => (port === BROKER_PORT && dialler === "n2" ? 1e6 : 0);
  await writeFor(15_000);
  expect(await problems()).toMatch(/broker 2 is .*behind broker \d in 1 partition/);
});

test.each([1, 2])(
  "with min.insync.replicas=%i, a slow replica rejoins the ISR before another one shuts down",
  async (minIsr) => {
    await startWithSlowReplica(minIsr);
    const { shutdown } = stage.replicas(3).parts.coordination;
    expect(await shutdown.leave({ waitMs: 20_000, moveMs: 5_000 })).toMatchObject({ phase: "safe", broke: [] });
    expect(stage.partitions()[0]?.isr.toSorted()).toEqual([1, 2]);
  },
);

test("a leader reports the acks=1 records that a paused follower lacks when it shuts down", async () => {
  await start(1, { "broker.session.timeout.ms": "30000" }, 2);
  const [leader = -1, follower = -1] = stage.partitions()[0]?.replicas ?? [];
  stage.cluster.node(follower).machine.freeze();
  expect(await append(leader, 1)).toMatchObject({ error: "NONE" });
  const { broke } = await stage.replicas(leader).parts.coordination.shutdown.leave({ waitMs: 0, moveMs: 5_000 });
  expect(broke.join()).toContain("acks=1 records are lost");
  stage.cluster.node(follower).machine.resume();
});

test("a leader that shuts down also waits for an eligible follower that is suspect but not fenced", async () => {
  await start(1, { "broker.session.timeout.ms": "8000", "min.insync.replicas": "2" }, 2);
  const [leader = -1, follower = -1] = stage.partitions()[0]?.replicas ?? [];
  stage.cluster.node(follower).machine.freeze();
  await stage.until("it has left the ISR", () => outside(follower).length === 1);
  await stage.sim.sleep(100);
  expect(await append(leader, 1)).toMatchObject({ error: "NONE" });
  const { broke } = await stage.replicas(leader).parts.coordination.shutdown.leave({ waitMs: 0, moveMs: 5_000 });
  expect(broke.join()).toContain("acks=1 records are lost");
  stage.cluster.node(follower).machine.resume();
});

test("a node that waits for a paused broker does not claim that the broker is stopping", async () => {
  await start(3);
  stage.cluster.node(3).machine.freeze();
  await stage.until("broker 3 leads nothing", () => stage.partitions().every(({ leader }) => leader !== 3));
  const decision = await stage.replicas(2).parts.coordination.shutdown.ask(2_000);
  expect(decision?.waits.join()).toContain("node 3 is stopping or not responding");
  stage.cluster.node(3).machine.resume();
});

test("a disk stall of 15 s changes nothing", async () => {
  await start(1);
  const before = stage.partitions();
  const { disk } = stage.cluster.node(2).machine;
  disk.syncDelayMs = 500;
  stage.sim.at(stage.sim.nowMs + 15_000, () => (disk.syncDelayMs = 0));
  await writeFor(30_000);
  expect(stage.partitions()).toEqual(before);
});

/** Blocks connections from other brokers to this broker. */
function block(id: number): void {
  stage.sim.network.watch = ({ port, to, dialler }) =>
    port === BROKER_PORT && to === `n${id}` && /^n\d$/.test(dialler) && dialler !== to ? 1e6 : 0;
}

test("an idle leader that no follower can reach hands over, and status says why", async () => {
  await start(1);
  const leader = stage.leaderOf("t", 0) ?? -1;
  block(leader);
  await stage.until("another broker leads", () => stage.leaderOf("t", 0) !== leader);
  await stage.write();
  expect(outside(leader)).toEqual([]);
  expect(await problems()).toMatch(
    new RegExp(`broker ${leader}: brokers .* cannot connect to its inter-broker listener`),
  );
  await stage.expectAllRecords();
});

test.each([
  ["hands over if it can connect to that follower", false],
  ["stays if the follower is unreachable too", true],
])("a leader to which its only follower cannot connect %s", async (_, isIsolated) => {
  await start(1, {}, 2);
  const [leader, follower] = stage.partitions()[0]?.replicas ?? [];
  const blocked = [`n${follower}>n${leader}`, ...(isIsolated ? [`n${leader}>n${follower}`] : [])];
  stage.sim.network.watch = ({ port, to, dialler }) =>
    port === BROKER_PORT && blocked.includes(`${dialler}>${to}`) ? 1e6 : 0;
  await stage.sim.sleep(60_000);
  expect(stage.leaderOf("t", 0)).toBe(isIsolated ? leader : follower);
});

test("an unreachable leader keeps a partition of which it alone has an acknowledged record", async () => {
  await start(1);
  const leader = stage.leaderOf("t", 0) ?? -1;
  block(leader);
  await stage.sim.sleep(8_000);
  expect(await append(leader, 1)).toMatchObject({ error: "NONE" });
  await stage.sim.sleep(35_000);
  expect(stage.partitions()[0]).toMatchObject({ leader, isr: [leader] });
});
