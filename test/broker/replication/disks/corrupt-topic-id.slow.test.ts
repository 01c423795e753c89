/** A partition directory is intact, except for the topic id in its `partition.metadata`. */
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { encodePartitionMetadata, isStray } from "../../../../src/broker/log/files/file-names.js";
import { writeSmallFile } from "../../../../src/broker/log/files/small-files.js";
import { IsrProposals } from "../../../../src/broker/replication/leader/isr-proposals.js";
import { alterPartitionReassignments } from "../../../../src/client/admin/reassignments.js";
import { deleteRecords } from "../../../../src/client/admin/topics.js";
import { BrokerSessionClient } from "../../../../src/controller/coordination/broker-session-client.js";
import { isWithheld } from "../../../../src/controller/metadata/replica-disk-condition.js";
import { nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { readBatchHeader, splitBatches, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { RepairOperator } from "../../../../src/testing/simulator/faults/repair-operator.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { DiskCluster } from "./stage.js";

const FILE = "/a/t-0/partition.metadata";
const SEGMENT = "/a/t-0/00000000000000000000.log";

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

const leader = () => stage.partitions()[0]?.leader;
const files = (id: number) => stage.cluster.node(id).machine.disk.tree;
const acceptLoss = (through = 1) =>
  stage.withClient(through, (client) =>
    giveUp(client, [{ topic: "t", partition: 0 }], { firstOffset: null, ask: () => Promise.resolve(true) }),
  );

async function startAll(order: readonly number[]): Promise<void> {
  for (const id of order) {
    stage.cluster.node(id).start();
    await stage.sim.sleep(3_000);
  }
  await stage.until("all nodes are ready", () => order.every((id) => stage.isReady(id)));
}

async function expectNoLeader(): Promise<void> {
  await stage.sim.sleep(20_000);
  expect(leader()).toBeNull();
}

/** If the last eligible replica has lost its directory, only the operator can decide that the others suffice. */
async function giveUpMissingLog(): Promise<void> {
  await stage.sim.sleep(5_000);
  const [last = 0] = stage.partitions()[0]?.lastKnownElr ?? [];
  if (leader() !== null) return;
  expect(stage.withCondition(last, "offline")).toEqual([0]);
  await acceptLoss();
}

async function expectWithheld(id: number): Promise<void> {
  await expectNoLeader();
  expect(stage.partitions().map((p) => isWithheld(p, nodeId(id)))).toEqual([true]);
}

async function restoreStray(id: number): Promise<void> {
  const [stray] = await strays(id);
  storeAt(id, stray?.name ?? "t-0");
  await stage.restart(id, () => {
    if (stray === undefined) return;
    files(id).removeTree("/a/t-0");
    files(id).rename(`/a/${stray.name}`, "/a/t-0");
  });
}

const storeAt = (id: number, name: string) =>
  writeSmallFile(disk(id), `/a/${name}/partition.metadata`, encodePartitionMetadata(uuid(topicId())));

test.each([1, 2, 3])("no empty log leads while the only copy has no topic id (node %i)", async (id) => {
  await start(3);
  await stage.stop();
  for (const other of [1, 2, 3]) files(other).removeTree(other === id ? FILE : "/a/t-0");
  await startAll([1, 2, 3]);
  await expectNoLeader();
  await restoreStray(id);
  await giveUpMissingLog();
  await stage.inSync();
  await stage.expectAllRecords();
});

test("the simulator's operator restores the topic id of the only copy", async () => {
  await start(3);
  stage.cluster.node(2).stop();
  await stage.until("it has left the ISR", () => stage.partitions()[0]?.isr.length === 2);
  await stage.stop();
  for (const id of [1, 2, 3]) files(id).removeTree(id === 2 ? FILE : "/a/t-0");
  await startAll([1, 2, 3]);
  await expectNoLeader();
  new RepairOperator(stage.cluster, { isCorrupt: () => false } as never).inspect();
  await giveUpMissingLog();
  await stage.inSync();
  await stage.expectAllRecords();
});

test("the loss can be accepted if no replica has a topic id", async () => {
  await start(3);
  await stage.stop();
  for (const id of [1, 2, 3]) files(id).removeTree(FILE);
  await startAll([3, 1, 2]);
  await expectNoLeader();
  await acceptLoss();
  await stage.inSync();
});

/** Leaves the partition on the two nodes that are not the active controller. @returns its leader and its follower */
async function startPair(minIsr = 2): Promise<readonly [number, number]> {
  await start(3, { "log.dirs": "/a", "min.insync.replicas": String(minIsr) });
  const replicas = [1, 2, 3].filter((id) => id !== stage.replicas(1).parts.coordination.controller);
  await stage.withClient(1, (client) => alterPartitionReassignments(client, [{ topic: "t", partition: 0, replicas }]));
  await stage.until("it has moved", () => stage.partitions()[0]?.replicas.length === 2);
  const follower = replicas.find((id) => id !== leader()) ?? 0;
  return [leader() ?? 0, follower];
}

test.each([
  [() => undefined, "restore"],
  [(id: number) => stage.restart(id), "restore"],
  [() => undefined, "give up"],
])("a stray counts until its replica has caught up (%#)", async (meanwhile, remedy) => {
  const [first, second] = await startPair();
  store("", second);
  await stage.restart(second, () => stage.sim.network.link(`n${second}`, `n${first}`).fault({ refuses: true }));
  await stage.sim.sleep(1_000);
  expect(await strays(second)).toHaveLength(1);
  await meanwhile(second);
  await stage.restart(first, () => files(first).removeTree("/a/t-0"));
  stage.sim.network.heal();
  await expectNoLeader();
  await (remedy === "restore" ? restoreStray(second) : acceptLoss());
  await giveUpMissingLog();
  await stage.inSync();
  if (remedy === "restore") await stage.expectAllRecords();
});

test("a stray keeps no partition offline after its replica has caught up", async () => {
  const [first, second] = await startPair();
  store("", second);
  await stage.restart(second);
  await stage.until("it was set aside", () => [...stage.replicas(second).held].some(({ log }) => log.end === 60));
  await stage.inSync();
  await stage.sim.sleep(1_000);
  await stage.restart(second, () => stage.sim.network.link(`n${second}`, `n${first}`).fault({ refuses: true }));
  await stage.restart(first, () => files(first).removeTree("/a/t-0"));
  stage.sim.network.heal();
  await stage.inSync();
  await stage.expectAllRecords();
});

/** The follower's copy ends at 60, and its new log at 120. It has not rejoined the ISR. */
async function fetchPastStray(): Promise<readonly [number, number]> {
  const [first, second] = await startPair(1);
  const proposals = vi.spyOn(IsrProposals.prototype, "consider");
  onTestFinished(() => proposals.mockRestore());
  store("", second);
  await stage.restart(second, () => proposals.mockReturnValue());
  await stage.write();
  await stage.until("it has passed it", () => [...stage.replicas(second).held].some(({ log }) => log.end === 120));
  expect(stage.partitions()[0]?.isr).toEqual([first]);
  await stage.stop();
  proposals.mockRestore();
  files(first).removeTree("/a/t-0");
  return [first, second];
}

test("a stray no longer counts once the new log has passed it, even outside the ISR", async () => {
  await fetchPastStray();
  await startAll([1, 2, 3]);
  await giveUpMissingLog();
  await stage.inSync();
  await stage.expectAllRecords();
  expect(stage.lines.filter((line) => line.includes("has no valid topic id, but"))).toEqual([]);
});

test.each([
  ["intact", (bytes: Buffer) => bytes],
  ["corrupt", (bytes: Buffer) => Buffer.from(bytes).fill(0, 0, 100)],
])("a stray counts while it is longer than the new log, and its first batch is %s", async (_, damage) => {
  const [, second] = await fetchPastStray();
  const { disk } = stage.cluster.node(second).machine;
  const entries = files(second).find("/a");
  const stray = [...(entries?.kind === "directory" ? entries.entries.keys() : [])].find(isStray);
  const log = Buffer.from(disk.cached(SEGMENT) ?? []);
  const later = Buffer.from(buildBatch([{ key: null, value: Buffer.from("120"), timestamp: 0 }]));
  stampBase(later, 0, {
    offset: 120,
    epoch: readBatchHeader(log, splitBatches(log).spans.at(-1)?.position).leaderEpoch,
  });
  disk.replaceFile(SEGMENT.replace("t-0", stray ?? ""), damage(Buffer.concat([log, later])));
  await startAll([1, 2, 3]);
  await expectWithheld(second);
});

test("a stray counts while the new log is corrupt below the stray's end", async () => {
  const [, second] = await fetchPastStray();
  const { disk } = stage.cluster.node(second).machine;
  disk.replaceFile(SEGMENT, Buffer.from(disk.cached(SEGMENT) ?? []).fill(0, 0, 100));
  files(second).removeTree("/a/t-0/leader-epoch-checkpoint"); // so that recovery reads the batches
  await startAll([1, 2, 3]);
  await expectWithheld(second);
});

async function crashInTurn(ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    Object.assign(stage.cluster.node(id), { wanted: false }).machine.crash();
    await stage.sim.sleep(3_000);
  }
}

function tearLastBatch(id: number): void {
  const { disk } = stage.cluster.node(id).machine;
  for (const name of ["kontiki-journal", "kontiki-journal-2"]) files(id).removeTree(`/a/${name}`);
  disk.replaceFile(SEGMENT, Buffer.from(disk.cached(SEGMENT) ?? []).subarray(0, -5));
}

/** The eligible replica has discarded its last batch after a crash, and the other replica's copy has no topic id. */
async function crashBesideCopy(): Promise<readonly [number, number]> {
  const [first, second] = await startPair();
  await stage.write();
  store("", second);
  await crashInTurn([second, first]);
  tearLastBatch(first);
  await startAll([second, first]);
  return [first, second];
}

test("a crashed replica that has discarded data waits for a copy without a topic id", async () => {
  const [, second] = await crashBesideCopy();
  await stage.sim.sleep(60_000);
  expect([leader(), stage.withCondition(second, "offline")]).toEqual([null, [0]]);
  await restoreStray(second);
  await stage.inSync();
  await stage.expectAllRecords();
});

test("that wait has no timeout", async () => {
  await crashBesideCopy();
  await stage.sim.sleep(310_000);
  expect(leader()).toBeNull();
});

test("that wait ends once the simulator's operator has removed the copy", async () => {
  const [first, second] = await crashBesideCopy();
  new RepairOperator(stage.cluster, { isCorrupt: () => false } as never).inspect();
  await stage.inSync();
  expect([leader(), await strays(second)]).toEqual([first, []]);
});

test("that wait ends if the loss is accepted", async () => {
  const [first] = await crashBesideCopy();
  await acceptLoss();
  await stage.until("the crashed replica leads", () => leader() === first);
});

test("the loss can be accepted beside such a copy if the eligible broker is unregistered", async () => {
  const [first, second] = await startPair();
  store("", second);
  await crashInTurn([second, first]);
  await startAll([second]);
  await stage.withClient(second, (client) => unregisterBroker(client, first));
  await acceptLoss(second);
  await stage.until("there is a leader", () => leader() !== null);
});

test("the copy is reported again if a controller of 0.5.0 has stored its replica as merely offline", async () => {
  let isOld = true;
  const { prototype } = BrokerSessionClient;
  const report = Reflect.get(prototype, "reportConditions");
  const spy = vi.spyOn(prototype, "reportConditions").mockImplementation(function (this: BrokerSessionClient, reports) {
    return report.call(this, isOld ? reports.map(({ isWithheld: _, ...known }) => known) : reports);
  });
  onTestFinished(() => spy.mockRestore());
  const [first, second] = await startPair();
  store("", second);
  await crashInTurn([second, first]);
  await startAll([second]);
  await stage.until("the replica is offline", () => stage.withCondition(second, "offline").length > 0);
  const isMarked = () => stage.partitions().some((p) => isWithheld(p, nodeId(second)));
  expect(isMarked()).toBe(false);
  isOld = false;
  await stage.until("the replica is withheld", isMarked);
});

test.each([1, 2])("a crashed replica is compared with a log that has passed its stray (min ISR %i)", async (minIsr) => {
  const [first, second] = await startPair(minIsr);
  await stage.write();
  const proposals = vi.spyOn(IsrProposals.prototype, "consider");
  onTestFinished(() => proposals.mockRestore());
  store("", second);
  await stage.restart(second, () => proposals.mockReturnValue());
  await stage.until("it has refetched", () => [...stage.replicas(second).held].some(({ log }) => log.end === 120));
  await stage.sim.sleep(1_000);
  await crashInTurn([second, first]);
  proposals.mockRestore();
  for (const name of ["recovery-point", "replication"]) files(first).removeTree(`/a/${name}-offset-checkpoint`);
  tearLastBatch(first);
  await startAll(minIsr === 1 ? [second, first] : [first, second]); // an ineligible replica counts only if it runs
  await stage.inSync();
  await stage.expectAllRecords();
});
