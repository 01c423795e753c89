/** No replica discards intact batches that may be the last copies, or repairs its log with diverged ones. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { LogRepair } from "../../../../src/broker/log/repair/log-repair.js";
import { PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { RepairSources } from "../../../../src/broker/replication/repair/repair-sources.js";
import { alterPartitionReassignments } from "../../../../src/client/admin/reassignments.js";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import { readBatchHeader, splitBatches, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { DamagedCluster } from "../damaged-cluster.js";

const VALUES = ["a", "b", "c", "d", "e", "f"].map((letter) => letter.repeat(200));
const SEGMENT = "/data/t-0/00000000000000000000.log";

let stage: DamagedCluster;
afterEach(async () => {
  vi.restoreAllMocks();
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const diskOf = (id: number) => stage.cluster.node(id).machine.disk;
const replicaOn = (id: number) =>
  stage.cluster.node(id).current?.broker?.services.replicas.replica(stage.partition().topicId, 0);
const values = async () => (await stage.read()).map((record) => record.split(":")[1]);
const torn = (batch: Buffer | undefined) => Buffer.from(batch ?? []).fill(0, 0, 100);

async function write(ids: readonly number[], ...more: readonly string[]): Promise<void> {
  await stage.write(...more);
  const end = Math.max(...ids.map((id) => replicaOn(id)?.log.end ?? 0));
  await stage.until("all are synced", () => ids.every((id) => splitBatches(stage.bytesOf(id)).spans.length === end));
}

async function written(minIsr = 2): Promise<readonly [number, number]> {
  stage = await DamagedCluster.make(5);
  const [a = 0, b = 0] = await stage.create(2, [["min.insync.replicas", `${minIsr}`]]);
  await write([a, b], ...VALUES);
  return [a, b];
}

/** Cuts the power, and replaces the batches of each replica. */
async function afterPowerLoss(
  ids: readonly number[],
  change: (id: number, batches: Buffer[]) => Buffer[],
): Promise<void> {
  for (const id of ids) Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
  for (const id of ids) {
    const bytes = stage.bytesOf(id);
    const batches = splitBatches(bytes).spans.map((span) => bytes.subarray(span.position, span.position + span.bytes));
    for (const path of stage.files(id, /\/(replication|recovery-point)-offset-checkpoint$/))
      diskOf(id).tree.unlink(path);
    diskOf(id).replaceFile(SEGMENT, Buffer.concat(change(id, batches)));
    diskOf(id).tree.makeDurable();
  }
  for (const id of ids) stage.cluster.node(id).start();
  await stage.until("all are ready", () => ids.every((id) => stage.isReady(id)));
}

describe("an elected replica that cannot rewrite its segment", () => {
  const failSplices = () =>
    vi.spyOn(LogRepair.prototype, "splice").mockRejectedValue(new DiskFault("full", SEGMENT, "no space"));

  test.each([
    ["ends before them", (batches: Buffer[]) => batches.slice(0, 3)],
    ["has a hole among them", (batches: Buffer[]) => batches.with(4, torn(batches[4]))],
  ])("keeps the batches after its hole if the other replica %s", async (_, other) => {
    const [a, b] = await written();
    const splice = failSplices();
    await afterPowerLoss([a, b], (id, batches) => (id === a ? batches.with(1, torn(batches[1])) : other(batches)));
    await stage.sim.sleep(20_000);
    expect(splice).toHaveBeenCalled();
    expect([a, b].flatMap((id) => stage.files(id, /\.damaged$/))).toEqual([]);
    splice.mockRestore();
    await stage.sim.sleep(30_000);
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });

  test("hands over to a replica that has verified its copy, and keeps its own", async () => {
    const [a, b] = await written();
    const splice = failSplices();
    const search = vi.spyOn(RepairSources.prototype, "findCopy");
    // The other replica reports a loss too, so that the preferred one is elected.
    await afterPowerLoss([a, b], (id, batches) => {
      if (id === b) diskOf(b).replaceFile("/data/t-0/lost", Buffer.alloc(0));
      return id === a ? batches.with(1, torn(batches[1])) : batches;
    });
    await stage.until("the other leads", () => replicaOn(b)?.role.name === "leader");
    expect(search).toHaveBeenCalled();
    expect([replicaOn(a)?.log.end, stage.files(a, /\.damaged$/)]).toEqual([VALUES.length, []]);
    splice.mockRestore();
    await stage.sim.sleep(30_000);
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });

  test("still beats a log that is one record shorter, if the verified copy goes down", async () => {
    stage = await DamagedCluster.make(7);
    const [a = 0, b = 0, c = 0] = await stage.create(3, [["min.insync.replicas", "2"]]);
    await write([a, b, c], ...VALUES);
    for (const id of [b, a, c]) await stage.stopNode(id);
    const splice = failSplices();
    const findCopy = Reflect.get(RepairSources.prototype, "findCopy");
    const search = vi.spyOn(RepairSources.prototype, "findCopy");
    search.mockImplementation(async function (this: RepairSources, from) {
      const isFound = await findCopy.call(this, from);
      if (isFound) Object.assign(stage.cluster.node(b), { wanted: false }).machine.crash();
      return isFound;
    });
    await afterPowerLoss([a, b], (id, batches) => (id === a ? batches.with(1, torn(batches[1])) : batches));
    await afterPowerLoss([c], (_, batches) => batches.slice(0, -1));
    await stage.until("the copy is down", () => !stage.cluster.node(b).isUp);
    await stage.sim.sleep(30_000);
    splice.mockRestore();
    search.mockRestore();
    await stage.sim.sleep(30_000);
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });
});

test("a torn ineligible log is not elected to wait for a dead broker that is not fenced yet", async () => {
  stage = await DamagedCluster.make(7, { "broker.session.timeout.ms": "18000" });
  const [a = 0, b = 0, c = 0] = await stage.create(3);
  await write([a, b, c], ...VALUES);
  for (const id of [c, b, a]) await stage.stopNode(id);
  await afterPowerLoss([b, c], (id, batches) => (id === b ? batches.with(3, torn(batches[3])) : batches.slice(0, 3)));
  stage.cluster.node(c).wanted = false;
  stage.cluster.node(c).machine.powerLoss("none");
  await afterPowerLoss([a], (_, batches) => batches.slice(0, 3));
  await stage.sim.sleep(40_000);
  expect([a, b].map((id) => replicaOn(id)?.role.name)).toEqual(["leader", "follower"]);
});

describe("while the third broker is down, a torn ineligible log keeps the records after a shortened eligible log", () => {
  async function afterOutage(tear: (batches: Buffer[]) => Buffer[]) {
    stage = await DamagedCluster.make(7);
    const [a = 0, b = 0, c = 0] = await stage.create(3);
    await write([a, b, c], ...VALUES);
    for (const id of [c, b, a]) await stage.stopNode(id);
    await afterPowerLoss([b], (_, batches) => tear(batches));
    await afterPowerLoss([a], (_, batches) => batches.slice(0, 3));
    return { a, b, c };
  }

  test.each([[[1]], [[2]], [[0, 2]]])("if that log can fill its holes %j", async (holes) => {
    await afterOutage((batches) => batches.map((batch, i) => (holes.includes(i) ? torn(batch) : batch)));
    await stage.sim.sleep(15_000);
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });

  test("up to a hole that only that ineligible broker could fill", async () => {
    await afterOutage((batches) => batches.with(1, torn(batches[1])).with(4, torn(batches[4])));
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES.slice(0, 4));
  });
});

test("a hole that hides a new leader epoch is not filled with a diverged batch that was retried", async () => {
  const [a, b] = await written();
  await stage.stopNode(a, "clean");
  await stage.startNode(a);
  await stage.inSync(2);
  await write([a, b], "y".repeat(200), "retried");
  // `b` has the first attempt in the old epoch. `a` has another batch there, which is torn, and then the retry.
  await afterPowerLoss([a, b], (id, batches) => {
    diskOf(id).tree.unlink("/data/t-0/leader-epoch-checkpoint");
    if (id === a) return batches.with(6, torn(batches[6]));
    const first = Buffer.from(batches[7] ?? []);
    stampBase(first, 0, { offset: 6, epoch: readBatchHeader(batches[5] as Buffer, 0).leaderEpoch });
    return [...batches.slice(0, 6), first];
  });
  await stage.inSync(2);
  // the record appears only once: the election is repeated, and `b` wins
  expect(await values()).toEqual([...VALUES, "retried"]);
});

test("a hole is not filled by a guess if two replicas have different batches for it", async () => {
  stage = await DamagedCluster.make(7);
  const ids = await stage.create(3, [["min.insync.replicas", "2"]]);
  const [a, b] = ids;
  await write(ids, ...VALUES);
  const oldEpoch = stage.partition().leaderEpoch;
  while (stage.partition().leaderEpoch < oldEpoch + 2) {
    const leader = stage.partition().leader ?? expect.fail("there is no leader");
    await stage.stopNode(leader, "clean");
    await stage.startNode(leader);
    await stage.inSync(3);
  }
  await stage.stopNode(b ?? 0, "clean"); // an eligible replica cannot have diverged
  await stage.inSync(2);
  await write(
    ids.filter((id) => id !== b),
    "newest",
  );
  // `b` led the intermediate epoch without offset 5, and wrote a different batch there. The third replica has the
  // correct batch.
  await afterPowerLoss(ids, (id, batches) => {
    if (id === a) return batches.with(5, torn(batches[5]));
    diskOf(id).tree.unlink("/data/t-0/leader-epoch-checkpoint");
    if (id !== b) return batches.slice(0, 6);
    const other = buildBatch([{ key: null, value: Buffer.from("diverged"), timestamp: 0 }]);
    stampBase(other, 0, { offset: 5, epoch: oldEpoch + 1 });
    return [...batches.slice(0, 5), Buffer.from(other)];
  });
  await stage.sim.sleep(30_000);
  expect(ids.map((id) => stage.bytesOf(id).includes("diverged"))).toEqual([false, true, false]);
  expect(stage.bytesOf(ids[2] ?? 0).includes(VALUES[5] ?? "")).toBe(true);
  await stage.stopNode(b ?? 0, "clean");
  await stage.run((client) => unregisterBroker(client, b ?? 0));
  await stage.inSync(2);
  expect(await values()).toEqual([...VALUES, "newest"]);
});

test("a follower with a wrong leader epoch keeps its batches until the leader has verified its own", async () => {
  const [, b] = await written(1);
  const verify = vi.spyOn(RepairSources.prototype, "verify").mockResolvedValue(false);
  const truncate = vi.spyOn(PartitionLog.prototype, "truncateTo");
  const { state } = replicaOn(b)?.log.repair.parts ?? expect.fail("the follower is down");
  state.beginEpoch(64, 2); // saved in the checkpoint at shutdown
  await stage.stopNode(b, "clean");
  await stage.startNode(b);
  await stage.sim.sleep(60_000);
  expect(truncate).not.toHaveBeenCalled();
  expect(verify).toHaveBeenCalled();
  verify.mockRestore();
  await stage.inSync(2);
  expect(await values()).toEqual(VALUES);
});

test("a follower whose refetch was delayed has the leader verify its copy again", async () => {
  const [, b] = await written(1);
  const { machine } = stage.cluster.node(b);
  const verify = vi.spyOn(RepairSources.prototype, "verify").mockResolvedValue(false);
  const truncate = vi.spyOn(PartitionLog.prototype, "truncateTo");
  void replicaOn(b)?.reportCorruption(offset(2));
  await stage.until("it asks the leader", () => verify.mock.calls.length > 0);
  replicaOn(b)?.refetch(); // as after a successful verification
  machine.freeze();
  await stage.sim.sleep(5_000);
  machine.resume();
  await stage.sim.sleep(20_000);
  expect(truncate).not.toHaveBeenCalled();
  verify.mockRestore();
  await stage.inSync(2);
  expect(await values()).toEqual(VALUES);
});

describe("a flipped bit that raises the leader epoch before a torn batch", () => {
  const raised = (batch: Buffer | undefined) => {
    const copy = Buffer.from(batch ?? []);
    stampBase(copy, 0, { offset: readBatchHeader(copy, 0).baseOffset, epoch: 1 });
    return copy;
  };
  const damaged = (batches: Buffer[]) => batches.with(4, raised(batches[4])).with(5, torn(batches[5]));

  test("does not elect the shorter log", async () => {
    const [a, b] = await written();
    await afterPowerLoss([a, b], (id, batches) => (id === a ? damaged(batches) : batches));
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });

  test("does not make a replica discard a batch that is corrupt on the newly elected leader", async () => {
    const [a, b] = await written();
    await restart(a);
    await write([a, b], "uncommitted");
    await afterPowerLoss([a, b], (id, batches) => {
      diskOf(id).tree.unlink("/data/t-0/leader-epoch-checkpoint");
      return id === a ? damaged(batches) : batches.slice(0, 6);
    });
    await stage.inSync(2);
    expect(await values()).toEqual(VALUES);
  });
});

test("a newly elected leader repairs a batch from an ISR member, even above that member's high watermark", async () => {
  const [a, b] = await written();
  await restart(a);
  await write([a, b], "newest");
  // An election after a power loss leaves no other replica in the ISR, so the test gives the repair a full ISR.
  const batches = Reflect.get(RepairSources.prototype, "batches");
  vi.spyOn(RepairSources.prototype, "batches").mockImplementation(function (this: RepairSources, ...args) {
    const { partition } = this.parts;
    Object.assign(this.parts, { partition: { ...partition, isr: partition.replicas } });
    return batches.apply(this, args);
  });
  await afterPowerLoss([a, b], (id, all) => (id === a ? all.with(5, torn(all[5])) : all.slice(0, 6)));
  await stage.inSync(2);
  expect(await values()).toEqual([...VALUES, "newest"]);
});

async function restart(id: number): Promise<void> {
  await stage.stopNode(id, "clean");
  await stage.startNode(id);
  await stage.inSync(2);
}

describe("removing a replica", () => {
  const keepOnly = async (id: number) => {
    const target = { topic: "t", partition: 0, replicas: [id] };
    return (await stage.run((client) => alterPartitionReassignments(client, [target]))).partitions[0];
  };
  const corrupt = (id: number) => {
    stage.flip(id, { batch: 2, byte: 100, bit: 1 });
    replicaOn(id)?.log.repair.mark(offset(2));
  };
  const REJECTED = { error: "REQUEST_TIMED_OUT", message: expect.stringContaining("repair corrupt records") as string };

  test("is rejected while the leader waits for the replica that is down", async () => {
    const [a, b] = await written(1);
    await stage.stopNode(b, "clean");
    corrupt(a);
    expect(await keepOnly(a)).toMatchObject(REJECTED);
    await stage.startNode(b);
    await keepOnly(a);
    expect(stage.partition().replicas).toEqual([a]);
    expect(await values()).toEqual(VALUES);
  });

  test("is accepted once that broker is unregistered", async () => {
    const [a, b] = await written(1);
    await stage.stopNode(b, "clean");
    corrupt(a);
    await stage.run((client) => unregisterBroker(client, b));
    await keepOnly(a);
    expect(stage.partition().replicas).toEqual([a]);
  });

  test("is rejected while the remaining follower is being repaired from the leader", async () => {
    const [a, b] = await written(1);
    const slow = vi.spyOn(RepairSources.prototype, "canImprove").mockResolvedValue(false);
    corrupt(b);
    expect(await keepOnly(b)).toMatchObject(REJECTED);
    expect(stage.partition().replicas).toEqual([a, b]);
    slow.mockRestore();
    await stage.until("it is repaired", () => replicaOn(b)?.log.repair.isNeeded === false);
    await keepOnly(b);
    expect(stage.partition().replicas).toEqual([b]);
    expect(await values()).toEqual(VALUES);
  });

  const reassign = async (replicas: readonly number[] | null) => {
    const target = { topic: "t", partition: 0, replicas };
    return (await stage.run((client) => alterPartitionReassignments(client, [target]))).partitions[0];
  };

  /** Broker `b` has copied the log of `a`, and is down. The reassignment waits for a third broker. */
  async function halfReassigned() {
    stage = await DamagedCluster.make(7);
    const [a = 0] = await stage.create(1, [["min.insync.replicas", "1"]]);
    await write([a], ...VALUES);
    const [b = 0, absent = 0, other = 0] = [1, 2, 3, 4, 5].filter((id) => id !== a && id !== stage.entry);
    await stage.stopNode(absent, "clean");
    await reassign([a, b, absent]);
    await stage.inSync(2);
    await stage.stopNode(b, "clean");
    await stage.until("it has left the ISR", () => stage.partition().isr.length === 1);
    return { a, b, absent, other };
  }

  test("waits for a leader if a reassignment is cancelled without one", async () => {
    const { a, b, absent } = await halfReassigned();
    await stage.stopNode(a, "clean");
    stage.flip(a, { batch: 2, byte: 100, bit: 1 });
    expect(await reassign(null)).toMatchObject({ error: "NONE" });
    expect(stage.partition().replicas).toContain(b);
    for (const id of [a, b, absent]) await stage.startNode(id);
    await stage.until("it is complete", () => stage.partition().replicas.length === 1);
    expect(await values()).toEqual(VALUES);
  });

  test.each([
    ["cancels", () => null],
    ["replaces", (ids: readonly number[]) => ids],
  ])("is rejected if it %s a reassignment whose added replica may have the last copy", async (_, targetOf) => {
    const { a, b, other } = await halfReassigned();
    corrupt(a);
    expect(await reassign(targetOf([a, other]))).toMatchObject(REJECTED);
    await stage.startNode(b);
    await stage.until("it is repaired", () => replicaOn(a)?.log.repair.isNeeded === false);
    await reassign(targetOf([a, other]));
    await stage.until("it is removed", () => !stage.partition().replicas.some((id) => id === b));
    expect(await values()).toEqual(VALUES);
  });

  test("completes only after the repair if it was requested without a leader", async () => {
    const [a, b] = await written(1);
    for (const id of [b, a]) await stage.stopNode(id, "clean");
    stage.flip(a, { batch: 2, byte: 100, bit: 1 });
    await stage.startNode(a);
    await keepOnly(a);
    await stage.startNode(b);
    await stage.until("it is complete", () => stage.partition().replicas.length === 1);
    expect(await values()).toEqual(VALUES);
  });
});
