/** No timeout discards data that only an offline replica or the bucket still has. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { LogRepair } from "../../../../src/broker/log/repair/log-repair.js";
import { RepairSources } from "../../../../src/broker/replication/repair/repair-sources.js";
import { nodeId, type Epoch } from "../../../../src/platform/base/branded-id-types.js";
import { writeFileAtomically } from "../../../../src/platform/world/atomic-file.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { T0, TieredStage } from "../../tier/tiered-stage.js";

const UNTIERED = { "remote.storage.enable": "false", "file.delete.delay.ms": "0" };
const SNAPSHOTS = /t-0\/\d+\.(snapshot|producers)$/;
const AWAY_MS = 60_000;
const of = (id: number) => ({ producer: { id: BigInt(id), epoch: 0, sequence: 0 } });

async function stop(stage: TieredStage, id: number): Promise<void> {
  const node = stage.cluster.node(id);
  node.stop();
  await stage.until("it has stopped", () => !node.isUp);
}

async function start(stage: TieredStage, id: number): Promise<void> {
  stage.cluster.node(id).start();
  await stage.until("it is ready", () => stage.isReady(id));
}

function removeSnapshots(stage: TieredStage, id: number): void {
  const { disk } = stage.cluster.node(id).machine;
  disk.tree.makeDurable();
  for (const path of disk.durablePaths()) if (SNAPSHOTS.test(path)) disk.tree.unlink(path);
  disk.tree.makeDurable();
}

function flip(stage: TieredStage, id: number, base: number, batch: number): void {
  const { disk } = stage.cluster.node(id).machine;
  const path = `/data/t-0/${String(base).padStart(20, "0")}.log`;
  const { position = 0 } = splitBatches(disk.durable(path) as Uint8Array).spans[batch] ?? {};
  expect(disk.flipBit(path, position + 65, 0)).toBe(true);
}

/** Makes the next startup scan the whole log. */
function suspect(stage: TieredStage, id: number, content = ""): Promise<void> {
  const { disk } = stage.cluster.node(id).current?.worlds.broker ?? expect.fail("the node is down");
  return writeFileAtomically(disk, "/data/t-0/suspect", Buffer.from(content));
}

function retry(stage: TieredStage) {
  const batch = buildBatch([{ key: null, value: Buffer.from("again"), timestamp: stage.wallMs }], of(7));
  const { log, epoch } = stage.replica(1);
  return log.appendAsLeader(batch, { epoch: epoch as Epoch, nowMs: stage.wallMs, origin: "client" });
}

const statusText = async (stage: TieredStage) => (await stage.withClient(3, (client) => status(client))).text;
const repaired = (stage: TieredStage, id = 1) =>
  stage.until("it is repaired", () => !stage.replica(id).log.repair.isNeeded);

describe("a leader that lacks the producer state of deleted batches", () => {
  /**
   * Offset 0 is a batch of producer 7, and offset 1 begins a transaction. Broker 2 is down, and has the only snapshot.
   */
  async function waiting(beforeStop?: (stage: TieredStage) => Promise<void>): Promise<TieredStage> {
    const stage = await TieredStage.make(UNTIERED, [1, 2]);
    await stage.write(1, of(7));
    await stage.write(1, { ...of(1), transactional: true });
    await stage.write(5);
    await stage.deleteRecords(4);
    await beforeStop?.(stage);
    for (const id of [2, 1]) await stop(stage, id);
    removeSnapshots(stage, 1);
    await start(stage, 1);
    await stage.leads(1);
    await stage.sim.sleep(AWAY_MS);
    return stage;
  }

  async function expectRestored(stage: TieredStage): Promise<void> {
    await start(stage, 2);
    await repaired(stage);
    expect(retry(stage)).toMatchObject({ duplicate: true, base: 0 });
    expect([...stage.replica(1).log.producers.describe(0)].flatMap(({ openSince }) => openSince ?? [])).toEqual([1]);
  }

  test("rejects retries and read_committed until the replica that has the state returns", async () => {
    const stage = await waiting();
    expect(retry(stage)).toMatchObject({ error: "NOT_ENOUGH_REPLICAS" });
    expect(await stage.fetch({ t: 4 })).toMatchObject([{ error: "KAFKA_STORAGE_ERROR" }]);
    await expectRestored(stage);
  });

  test("gets the state from a replica whose own later batches are corrupt", async () => {
    const stage = await waiting((one) => suspect(one, 2));
    flip(stage, 2, 4, 1);
    await expectRestored(stage);
  });

  test("derives the state from a later snapshot of a replica that lacks the same batch", async () => {
    const stage = await TieredStage.make(UNTIERED, [1, 2]);
    await stage.write(1);
    await stage.write(1, of(7));
    await stage.write(4);
    await stage.deleteRecords(2);
    for (const id of [1, 2]) await suspect(stage, id);
    await stage.stop();
    removeSnapshots(stage, 1);
    for (const id of [1, 2]) flip(stage, id, 0, 1);
    // Broker 2 answers before it has replayed its log.
    const prepareToFill = Reflect.get(LogRepair.prototype, "prepareToFill");
    const slow = vi.spyOn(LogRepair.prototype, "prepareToFill");
    onTestFinished(() => slow.mockRestore());
    slow.mockImplementation(function (this: LogRepair, ...args) {
      return this.parts.files.hasSnapshot(4) ? Promise.resolve(false) : prepareToFill.apply(this, args);
    });
    await stage.start();
    await repaired(stage);
    expect(stage.replica(1).log.parts.state.producers.has(7n)).toBe(true);
  });

  test("accepts plain writes, and deletes nothing, so that the replica is not left behind", async () => {
    const stage = await waiting();
    await stage.alter({ "retention.bytes": "1" });
    await stage.write(12);
    await stage.sim.sleep(AWAY_MS);
    const deleting = stage.services(1).replicas.deleteRecords(T0, { before: -1n, timeoutMs: 1_000 });
    expect(await deleting).toMatchObject({ error: "KAFKA_STORAGE_ERROR" });
    expect(stage.replica(1).log.start).toBe(4);
    await start(stage, 2);
    await stage.until("retention has resumed", () => stage.replica(1).log.start > 8);
    expect(retry(stage)).toMatchObject({ duplicate: true, base: 0 });
  });

  test("does not pass its incomplete state to a new replica", async () => {
    const stage = await waiting();
    const partitions = [{ ...T0, replicas: [1, 2, 3].map(nodeId) }];
    await stage.admin({ kind: "reassign-partitions", partitions, factorMayChange: true });
    await stage.sim.sleep(AWAY_MS);
    await expectRestored(stage);
    await stage.inSync(3);
    expect(stage.replica(3).log.parts.state.producers.has(7n)).toBe(true);
  });

  test("names the awaited broker, and continues once that broker is unregistered", async () => {
    const stage = await waiting();
    const text = await statusText(stage);
    expect(text).toContain("producer state is incomplete: waiting for broker 2");
    expect(text).toContain("kontiki brokers unregister");
    await stage.withClient(1, (client) => unregisterBroker(client, 2));
    await repaired(stage);
    expect(await stage.write(1, of(8))).toBe(7);
  });

  test("does not wait for a follower that cannot verify its state, and waits for the leader's", async () => {
    const stage = await TieredStage.make(UNTIERED, [1, 2]);
    await stage.write(1, of(7));
    await stage.write(3);
    await stage.until("it is synced", () => stage.replica(2).log.durableEnd === 4);
    stage.down(2); // before it has saved its high watermark
    await stage.inSync(1);
    await stop(stage, 1);
    await start(stage, 1);
    await stage.leads(1);
    await stage.write(1);
    await stage.deleteRecords(4);
    await stop(stage, 1);
    removeSnapshots(stage, 1);
    for (const id of [1, 2]) await start(stage, id);
    await repaired(stage);
    await stage.inSync(2);
  });

  test("repairs the rest of a range that begins with deleted batches", async () => {
    const stage = await TieredStage.make(UNTIERED, [1, 2, 3]);
    await stage.write(5);
    await stage.write(1, of(7));
    await stage.write(2);
    await stage.deleteRecords(6);
    await suspect(stage, 1);
    await stop(stage, 3);
    await stage.inSync(2);
    for (const id of [1, 2]) await stop(stage, id);
    // Broker 2 then has the records, but not the producers.
    for (const id of [1, 2]) removeSnapshots(stage, id);
    for (const batch of [1, 2]) flip(stage, 1, 4, batch);
    for (const id of [1, 2]) stage.cluster.node(id).start();
    await stage.sim.sleep(AWAY_MS);
    await stage.inSync(2);
    expect(stage.replica(1).corruptFrom).toBeNull();
    expect(await stage.write(1)).toBe(8);
    await stop(stage, 1);
    for (const id of [1, 3]) stage.cluster.node(id).start();
    await stage.inSync(3);
    await stage.moveTo(1);
    await repaired(stage);
    expect(retry(stage)).toMatchObject({ duplicate: true, base: 5 });
    expect(await stage.read(6)).toEqual([6, 7, 8]);
  });

  test("of a tiered topic waits for the bucket and gets the state from there", async () => {
    const stage = await TieredStage.make({ "local.retention.bytes": "9000" }, [1]);
    await stage.write(1, of(7));
    await stage.write(17);
    await stage.until("segments are uploaded", () => stage.replica(1).log.start > 0 && stage.row.end === 16);
    expect(stage.replica(1).log.start).toBeLessThan(16);
    await stop(stage, 1);
    removeSnapshots(stage, 1);
    stage.bucket.inject({ outage: "fail" });
    await start(stage, 1);
    await stage.leads(1);
    await stage.sim.sleep(AWAY_MS);
    expect(retry(stage)).toMatchObject({ error: "NOT_ENOUGH_REPLICAS" });
    expect(await statusText(stage)).toContain("waiting for the bucket");
    stage.bucket.heal();
    await repaired(stage);
    expect(retry(stage)).toMatchObject({ duplicate: true, base: 0 });
  });
});

describe("an elected replica with a hole after a power loss", () => {
  /**
   * Each replica lacks a different committed batch. One replica is elected, and the other fails before it has supplied
   * any batch.
   */
  async function elected() {
    const stage = await TieredStage.make(UNTIERED, [1, 2]);
    await stage.write(4);
    for (const id of [1, 2]) await suspect(stage, id, "1");
    await stage.stop();
    for (const id of [1, 2]) removeSnapshots(stage, id);
    for (const id of [1, 2]) flip(stage, id, 0, id);
    const slow = vi.spyOn(RepairSources.prototype, "canImprove").mockResolvedValue(false);
    onTestFinished(() => slow.mockRestore());
    await stage.start();
    const leader = await stage.until("one is elected", () => stage.leaderOf("t", 0));
    const other = 3 - leader;
    stage.down(other);
    slow.mockRestore();
    await stage.sim.sleep(AWAY_MS);
    return { stage, leader, other };
  }

  test("waits for the replica that has the records", async () => {
    const { stage, leader, other } = await elected();
    expect(await statusText(stage)).toContain(`no other replica is in sync; broker ${other} is down`);
    await start(stage, other);
    await stage.leads(leader);
    await stage.inSync(2);
    await repaired(stage, leader);
    expect(await stage.read()).toEqual([0, 1, 2, 3]);
  });

  test("keeps the batches after a hole that only the bucket has", async () => {
    const stage = await TieredStage.make({ "local.retention.bytes": "1000000" }, [1, 2]);
    await stage.write(10);
    await stage.until("segments are uploaded", () => stage.row.end === 8);
    for (const id of [1, 2]) await suspect(stage, id, "1");
    await stage.stop();
    for (const id of [1, 2]) removeSnapshots(stage, id);
    for (const id of [1, 2]) flip(stage, id, 0, 1);
    await stage.start();
    await stage.leads(await stage.until("one is elected", () => stage.leaderOf("t", 0)));
    await stage.inSync(2);
    await repaired(stage, stage.leaderOf("t", 0) ?? 1);
    expect(stage.replica().log.start).toBeGreaterThan(1);
    expect(await stage.read()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test("does not wait for a lost broker if an eligible replica ends before the hole", async () => {
    const stage = await TieredStage.make({ ...UNTIERED, "min.insync.replicas": "2" });
    await stage.write(1);
    await stop(stage, 3);
    await stage.inSync(2);
    stage.down(2);
    const { log, epoch } = stage.replica(1);
    const record = { key: null, value: Buffer.from("uncommitted"), timestamp: stage.wallMs };
    for (let i = 0; i < 3; i++)
      log.appendAsLeader(buildBatch([record]), { epoch: epoch as Epoch, nowMs: stage.wallMs, origin: "client" });
    await suspect(stage, 1, "2");
    await stop(stage, 1);
    removeSnapshots(stage, 1);
    flip(stage, 1, 0, 2);
    for (const id of [1, 2]) stage.cluster.node(id).start();
    await stage.until("both are ready", () => stage.isReady(1) && stage.isReady(2));
    await stage.leads(1);
    await stage.inSync(2);
    expect(await stage.write(1)).toBe(2);
  });

  test("truncates once unclean elections are enabled, and quarantines the batches after the hole", async () => {
    const { stage, leader } = await elected();
    expect(stage.replica(leader).log.end).toBe(4);
    await stage.alter({ "unclean.leader.election.enable": "true" });
    await stage.leads(leader);
    expect(await stage.write(1)).toBe(leader);
    expect(quarantinedOn(stage, leader)).not.toEqual([]);
  });

  test("keeps the batches after a committed hole once that replica is unregistered", async () => {
    const { stage, leader, other } = await elected();
    await stage.withClient(3, (client) => unregisterBroker(client, other));
    await stage.leads(leader);
    expect([stage.replica(leader).log.end, stage.replica(leader).corruptFrom]).toEqual([4, leader]);
  });

  test("that is the only eligible replica does not wait for the one that is down", async () => {
    const stage = await TieredStage.make({ ...UNTIERED, "min.insync.replicas": "1" }, [1, 2]);
    await stage.write(1);
    await stop(stage, 2);
    await stage.inSync(1);
    await stage.write(3);
    await suspect(stage, 1, "2");
    await stop(stage, 1);
    removeSnapshots(stage, 1);
    const { disk } = stage.cluster.node(1).machine;
    for (const path of disk.durablePaths()) if (path.endsWith("/replication-offset-checkpoint")) disk.tree.unlink(path);
    flip(stage, 1, 0, 2);
    await start(stage, 1);
    const readyMs = stage.sim.nowMs;
    await stage.leads(1);
    expect(stage.sim.nowMs - readyMs).toBeLessThan(3_000);
    expect(await stage.write(1)).toBe(2);
  });

  const quarantinedOn = (stage: TieredStage, id: number) =>
    stage.cluster
      .node(id)
      .machine.disk.durablePaths()
      .filter((path) => path.endsWith(".damaged"));
});
