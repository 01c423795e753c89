/** Brokers that keep running with a slow disk, or behind a firewall: who leads, who is in sync, and what operators see. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/ids.js";
import { buildBatch } from "../../../../src/protocol/records/builder.js";
import { BROKER_PORT } from "../../../../src/testing/simulator/cluster/node.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { DiskCluster } from "./stage.js";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

async function start(partitions = 6): Promise<void> {
  stage = await DiskCluster.make(3, { "leader.imbalance.check.interval.seconds": "2" });
  await stage.create("t", partitions, 3);
  await stage.write();
}

const problems = async () => (await stage.withClient(1, (client) => status(client))).text;
const outside = (id: number) => stage.partitions().flatMap((p) => (p.isr.includes(nodeId(id)) ? [] : p.index));

async function writeFor(ms: number): Promise<void> {
  for (const endMs = stage.sim.nowMs + ms; stage.sim.nowMs < endMs; await stage.sim.sleep(2_000))
    await stage.write("t", 30);
}

test("only the replicas on the slow one of two disks leave, status names it, and they return without any load", async () => {
  await start();
  stage.volume(2, "/b").syncDelayMs = 1_000;
  await writeFor(35_000);
  const slow = stage.held(2, "/b");
  expect([slow.length, outside(2)]).toEqual([3, slow]);
  expect(await problems()).toMatch(/not healthy: broker 2: the disk of \/b is slow \(fsyncs took 1/);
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

test("a slow replica takes the place of one that fails", async () => {
  await start(1);
  stage.cluster.node(2).machine.disk.syncDelayMs = 500;
  await writeFor(35_000);
  expect(outside(2)).toEqual([0]);
  stage.down(3);
  await stage.write();
  expect(stage.partitions()[0]).toMatchObject({ leader: 1, isr: expect.arrayContaining([1, 2]) as unknown });
  await stage.expectAllRecords();
});

test("a slow replica rejoins the ISR before another one shuts down", async () => {
  await start(1);
  stage.cluster.node(2).machine.disk.syncDelayMs = 500;
  await writeFor(35_000);
  expect(outside(2)).toEqual([0]);
  const { shutdown } = stage.replicas(3).parts.coordination;
  expect(await shutdown.leave({ waitMs: 20_000, moveMs: 5_000 })).toMatchObject({ phase: "safe", broke: [] });
  expect(stage.partitions()[0]?.isr.toSorted()).toEqual([1, 2]);
});

test("a hiccup of 15 s changes nothing", async () => {
  await start(1);
  const before = stage.partitions();
  const { disk } = stage.cluster.node(2).machine;
  disk.syncDelayMs = 500;
  stage.sim.at(stage.sim.nowMs + 15_000, () => (disk.syncDelayMs = 0));
  await writeFor(30_000);
  expect(stage.partitions()).toEqual(before);
});

/** Other brokers cannot connect to this one. */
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

test("an unreachable leader keeps a partition of which it alone has an acknowledged record", async () => {
  await start(1);
  const leader = stage.leaderOf("t", 0) ?? -1;
  block(leader);
  await stage.sim.sleep(8_000);
  const options = { acks: 1, timeoutMs: 1_000, transactionalId: null, internalTopics: false, zstd: true } as never;
  const records = buildBatch([{ key: null, value: Buffer.from("x"), timestamp: stage.wallMs }]);
  const item = { ref: { topic: "t", partition: 0 }, records };
  expect((await stage.replicas(leader).produce([item], options).done)[0]).toMatchObject({ error: "NONE" });
  await stage.sim.sleep(35_000);
  expect(stage.partitions()[0]).toMatchObject({ leader, isr: [leader] });
});
