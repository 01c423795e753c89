/** Replicas repair each other, in a whole cluster in simulated time. */
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { BrokerSessionClient } from "../../../../src/controller/coordination/broker-session-client.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { createTopic } from "../../../../src/tools/cluster/topics.js";
import { electLeaders } from "../../../../src/tools/reassign/elect-leaders.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { HEADER_BYTES, splitBatches } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import { DamagedCluster } from "../damaged-cluster.js";

/** Two records fill a segment. */
const VALUE = "x".repeat(400);
const ALL = [0, 1, 2, 3, 4, 5, 6, 7, 8];
const IN_RECORD = { byte: 100, bit: 1 } as const;
const SETTINGS = { "kontiki.log.scrub.interval.ms": "2000" };

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const offsets = async () => (await stage.read()).map((record) => parseInt(record));
const brokerOf = (id: number) => stage.cluster.node(id).current?.broker?.services.replicas;
const replicaOn = (id: number) => brokerOf(id)?.replica(stage.partition().topicId, 0);
const eventsOf = (id: number, kind: string) =>
  (brokerOf(id)?.world.events.partitionEntries() ?? [])
    .map(({ facts }) => facts)
    .filter((facts) => facts.kind === kind);

/** @returns the replicas, leader first, and the bytes of their identical logs */
async function written(
  configs: readonly (readonly [string, string])[] = [],
  segmentBytes = 1024,
  settings = {},
  keyPrefix = "",
) {
  stage = await DamagedCluster.make(7, { ...SETTINGS, ...settings });
  const all = [["internal.segment.bytes", `${segmentBytes}`], ["min.insync.replicas", "2"], ...configs] as const;
  const ids = await stage.create(3, all);
  stage.keySeparator = keyPrefix === "" ? null : ":";
  await stage.write(...ALL.map((i) => (keyPrefix === "" ? VALUE : `${keyPrefix}${i}:${VALUE}`)));
  await stage.until("all replicas are synced", () => ids.every((id) => stage.bytesOf(id).length > 9 * 460));
  const [a = 0, b = 0, c = 0] = ids;
  return { a, b, c, ids, bytes: stage.bytesOf(a) };
}

function remove(id: number, ...bases: readonly number[]): void {
  const { tree } = stage.cluster.node(id).machine.disk;
  for (const base of bases) for (const path of stage.files(id, new RegExp(`/t-0/0*${base}\\.log$`))) tree.unlink(path);
  tree.makeDurable();
}

async function whileStopped(id: number, damage: () => void): Promise<void> {
  await stage.stopNode(id, "clean");
  damage();
  await stage.startNode(id);
}

async function expectIdentical(ids: readonly number[], bytes: Buffer): Promise<void> {
  await stage.until("all replicas are as written", () => ids.every((id) => stage.bytesOf(id).equals(bytes)));
  await stage.until("no marker is left", () => ids.every((id) => stage.files(id, /\/suspect$/).length === 0));
  await stage.inSync(ids.length);
}

const discard = () =>
  stage.run((client) =>
    giveUp(client, [{ topic: "t", partition: 0 }], { firstOffset: null, ask: () => Promise.resolve(true) }),
  );

describe("corruption that is found while running", () => {
  test("is repaired on all replicas, without a change of the leader or the ISR", async () => {
    const { a, b, c, ids, bytes } = await written();
    const { partitionEpoch } = stage.partition();
    for (const [id, batch] of [
      [a, 1],
      [a, 8],
      [b, 1],
      [b, 4],
      [c, 4],
      [c, 8],
    ] as const)
      stage.flip(id, { batch, ...IN_RECORD });
    await expectIdentical(ids, bytes);
    expect(await offsets()).toEqual(ALL);
    expect(stage.partition().partitionEpoch).toBe(partitionEpoch);
    // The first repair of a batch copies the only intact one. The second has the choice of two.
    const repairs = ids
      .flatMap((id) => brokerOf(id)?.world.events.partitionEntries() ?? [])
      .sort((one, other) => one.atMs - other.atMs)
      .flatMap(({ facts }) => (facts.kind === "damage-repaired" ? [facts] : []));
    for (const [from, source] of [
      [1, c],
      [4, a],
      [8, b],
    ] as const)
      expect(repairs.filter((repair) => repair.from === from)).toMatchObject([
        { to: from + 1, sources: [source] },
        { to: from + 1 },
      ]);
    expect(ids.flatMap((id) => stage.files(id, /damaged/))).toEqual([]);
  });

  test("is repaired as soon as a full disk has space again", async () => {
    const { b, ids, bytes } = await written();
    const volume = stage.cluster.node(b).machine.disk.volume("/data");
    volume.leaveFree(0);
    await stage.until("the disk is full", () => replicaOn(b)?.log.space.level === "none");
    stage.flip(b, { batch: 1, ...IN_RECORD });
    await stage.until("the repair has failed", () => (brokerOf(b)?.repairs.counts.failed ?? 0) > 0);
    await stage.sim.sleep(7_000);
    volume.leaveFree(Infinity);
    await stage.sim.sleep(2_000);
    expect(stage.bytesOf(b)).toEqual(bytes);
    await expectIdentical(ids, bytes);
  });

  test("takes the batches of one range from several replicas", async () => {
    const { a, b, c, ids, bytes } = await written([], 1 << 20);
    for (const [id, batches] of [
      [a, [2, 3, 4, 5]],
      [b, [2, 4]],
      [c, [3, 5]],
    ] as const)
      for (const batch of batches) stage.flip(id, { batch, ...IN_RECORD });
    await expectIdentical(ids, bytes);
  });

  test.each([[[2]], [[2, 4, 6]], [[0]], [[8]], [[0, 2, 4, 6, 8]]])(
    "is repaired from other replicas if the segment files at offsets %j are removed",
    async (bases) => {
      const { a, ids, bytes } = await written();
      remove(a, ...bases);
      await expectIdentical(ids, bytes);
      await stage.write("next");
      expect(await offsets()).toEqual([...ALL, 9]);
    },
  );

  test("stays marked for a batch that is corrupt on every replica, while adjacent batches are repaired", async () => {
    const { a, ids } = await written([], 1 << 20);
    for (const id of ids) stage.flip(id, { batch: 4, ...IN_RECORD });
    for (const batch of [3, 5]) stage.flip(a, { batch, ...IN_RECORD });
    const isNarrowed = (id: number) => JSON.stringify(replicaOn(id)?.log.repair.ranges) === '[{"base":4,"next":5}]';
    await stage.until("only that batch is corrupt", () => ids.every(isNarrowed));
    await expect(offsets()).rejects.toThrow(/CORRUPT_MESSAGE|corrupt/);
    await stage.write("writes continue");
    expect(stage.partition().isr).toHaveLength(3);

    await discard();
    expect(await offsets()).toEqual([0, 1, 2, 3, 5, 6, 7, 8, 9]);
    await expectIdentical(ids, stage.bytesOf(a));
  });

  test("can be discarded once the replica with the only intact copy is unregistered", async () => {
    const { a, b, c } = await written();
    await stage.stopNode(c);
    for (const id of [a, b]) remove(id, 2);
    await stage.until("both have noticed", () => [a, b].every((id) => replicaOn(id)?.corruptFrom === 2));
    await stage.run((client) => unregisterBroker(client, c));
    await stage.until("no repair is expected", () => replicaOn(a)?.log.repair.isExpected === false);
    await discard();
    expect(await offsets()).toEqual([0, 1, 4, 5, 6, 7, 8]);
    await expectIdentical([a, b], stage.bytesOf(a));
  });

  test("waits for the replica that has the only intact copy", async () => {
    const { a, b, c, ids, bytes } = await written();
    await stage.stopNode(c);
    for (const id of [a, b]) stage.flip(id, { batch: 3, ...IN_RECORD });
    await stage.until("both have noticed", () => [a, b].every((id) => replicaOn(id)?.corruptFrom === 3));
    await expect(offsets()).rejects.toThrow("KAFKA_STORAGE_ERROR");
    await expect(discard()).rejects.toThrow(`broker ${c} is down`);
    expect(stage.partition().isr).toHaveLength(2);
    await stage.startNode(c);
    await expectIdentical(ids, bytes);
  });
});

describe("missing oldest files", () => {
  test("are fetched again, and the log start offset stays", async () => {
    const { b, ids, bytes } = await written();
    await whileStopped(b, () => remove(b, 0, 2, 4));
    await expectIdentical(ids, bytes);
    expect(ids.map((id) => replicaOn(id)?.log.start)).toEqual([0, 0, 0]);
    expect(stage.files(b, /\/t-0\/\d+\.log$/)).toHaveLength(5);
  });

  test("raise the log start offset only past the records that every replica lacks", async () => {
    const { a, b, c, ids } = await written();
    for (const id of ids) await stage.stopNode(id, "clean").catch(() => undefined);
    remove(a, 0, 2);
    remove(b, 0);
    remove(c, 0, 2, 4);
    for (const id of ids) stage.cluster.node(id).start();
    await stage.until("all start alike", () => ids.every((id) => replicaOn(id)?.log.start === 2));
    expect(await offsets()).toEqual(ALL.slice(2));
    expect(ids.flatMap((id) => eventsOf(id, "log-start-moved"))).toMatchObject([
      { from: 0, to: 2, cause: "missing-files" },
    ]);
  });

  test("are awaited while a replica is down, until an operator discards them", async () => {
    const { a, b, c } = await written();
    await stage.stopNode(c);
    for (const id of [a, b]) remove(id, 0);
    await stage.until("the leader has noticed", () => replicaOn(a)?.log.repair.missingOldestEnd === 2);
    await expect(offsets()).rejects.toThrow("KAFKA_STORAGE_ERROR");
    await discard();
    expect(await offsets()).toEqual(ALL.slice(2));
    await stage.until("the follower has followed", () => replicaOn(b)?.corruptFrom === null);
  });

  test("of the only replica are skipped, and are served again once they are restored", async () => {
    stage = await DamagedCluster.make(1);
    await stage.run((client) =>
      createTopic(client, "t", { partitions: 1, replicas: 1, configs: [["internal.segment.bytes", "1024"]] }),
    );
    await stage.write(...ALL.map(() => VALUE));
    const { tree } = stage.cluster.node(1).machine.disk;
    const [first = ""] = stage.files(1, /\/t-0\/0+\.log$/);
    await whileStopped(1, () => (tree.rename(first, "/data/away"), tree.makeDurable()));
    expect(await offsets()).toEqual(ALL.slice(2));
    await whileStopped(1, () => (tree.rename("/data/away", first), tree.makeDurable()));
    expect(await offsets()).toEqual(ALL);
  });
});

test("corruption that every replica finds at startup is repaired, and writes continue", async () => {
  const { ids, bytes } = await written([], 1 << 20);
  for (const id of ids) stage.down(id);
  ids.forEach((id, i) => stage.flip(id, { batch: 2 * i + 1, ...IN_RECORD }));
  for (const id of ids) stage.cluster.node(id).start();
  await expectIdentical(ids, bytes);
  await stage.write("next");
  expect(await offsets()).toEqual([...ALL, 9]);
});

test("a follower with a range that no replica can supply catches up, and rejoins the ISR", async () => {
  const { a, b, c } = await written([], 1024, { "replica.fetch.max.bytes": "1024" });
  await stage.stopNode(b, "clean");
  await stage.write(...Array.from({ length: 100 }, () => VALUE));
  await stage.stopNode(c, "clean");
  for (const id of [a, b]) stage.flip(id, { batch: 1, ...IN_RECORD });
  const old = replicaOn(b);
  stage.cluster.node(b).start();
  await stage.until("it is open", () => ![undefined, old].includes(replicaOn(b)));
  replicaOn(b)?.log.repair.mark(1);
  await stage.inSync(2);
  expect([replicaOn(b)?.log.end, replicaOn(b)?.corruptFrom]).toEqual([109, 1]);
});

test.each([
  "recovery-point-offset-checkpoint",
  "replication-offset-checkpoint",
  ".kafka_cleanshutdown",
  "t-0/partition.metadata",
  "t-0/leader-epoch-checkpoint",
])("a broker starts and rejoins although %s cannot be read", async (name) => {
  const { b, ids, bytes } = await written();
  await whileStopped(b, () => {
    const { disk } = stage.cluster.node(b).machine;
    const [admit, file] = [disk.admitRead.bind(disk), disk.tree.findFile(`/data/${name}`)];
    expect(file).not.toBeNull();
    vi.spyOn(disk, "admitRead").mockImplementation((...read) => {
      if (disk.tree.findFile(read[1]) === file) throw new DiskFault("failed", read[1], "input/output error");
      admit(...read);
    });
  });
  await expectIdentical(ids, bytes);
});

test("a missing segment of a compacted log is noticed, and the log is fetched again", async () => {
  const { b, ids } = await written([["cleanup.policy", "compact"]], 1024, {}, "key");
  await stage.until("the follower has compacted", () => (replicaOn(b)?.log.compactedTo ?? 0) > 0);
  const before = await stage.read();
  await whileStopped(b, () => remove(b, 2));
  await stage.until("it is fetched again", () => eventsOf(b, "damage-refetched").length > 0);
  await stage.inSync(ids.length);
  expect(replicaOn(b)?.corruptFrom).toBeNull();
  expect(stage.bytesOf(b).toString("latin1").split(VALUE)).toHaveLength(before.length + 1);
});

test("a follower discards no records before its report is committed, because it may be joining the ISR", async () => {
  const { b, ids } = await written([["cleanup.policy", "compact"]], 1024, {}, "key");
  await stage.until("the follower has compacted", () => (replicaOn(b)?.log.compactedTo ?? 0) > 0);
  const reporting = vi.spyOn(BrokerSessionClient.prototype, "isReportingLoss", "get").mockReturnValue(true);
  onTestFinished(() => reporting.mockRestore());
  await whileStopped(b, () => remove(b, 2));
  await stage.until("it wants to fetch again", () => replicaOn(b)?.isRefetching);
  await stage.sim.sleep(5_000);
  expect(eventsOf(b, "damage-refetched")).toEqual([]);
  reporting.mockRestore();
  await stage.inSync(ids.length);
});

test("records after a segment that was shortened to less than a batch header survive a power loss", async () => {
  stage = await DamagedCluster.make(7, SETTINGS);
  const [id = 0] = await stage.create(1, []);
  await stage.write(VALUE);
  await whileStopped(id, () => {
    const { disk } = stage.cluster.node(id).machine;
    const [path = ""] = stage.files(id, /\/t-0\/0+\.log$/);
    disk.replaceFile(path, Buffer.from(disk.durable(path) ?? []).subarray(0, 9));
  });
  await stage.until("it leads", () => replicaOn(id)?.role.name === "leader");
  expect(replicaOn(id)?.corruptFrom).toBe(0);
  expect(stage.bytesOf(id)).toHaveLength(HEADER_BYTES);
  await stage.write(VALUE, VALUE);
  Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
  await stage.startNode(id);
  await stage.until("it leads again", () => replicaOn(id)?.role.name === "leader");
  expect(replicaOn(id)?.log).toMatchObject({ end: 3, repair: { ranges: [{ base: 0, next: 1 }] } });
});

test("a raised base offset is repaired in place, even if the next batch is corrupt too", async () => {
  const { b, ids, bytes } = await written([], 1 << 20);
  await whileStopped(b, () => {
    stage.flip(b, { batch: 2, byte: 7, bit: 0 });
    stage.flip(b, { batch: 3, ...IN_RECORD });
  });
  await expectIdentical(ids, bytes);
  expect(eventsOf(b, "damage-repaired")).toMatchObject([{ from: 2, to: 4 }]);
});

test("two adjacent raised base offsets are never served", async () => {
  const { a, ids, bytes } = await written([], 1 << 20, { "kontiki.log.scrub.interval.ms": "86400000" });
  await whileStopped(a, () => {
    for (const batch of [0, 1]) stage.flip(a, { batch, byte: 7, bit: 1 });
  });
  await stage.inSync(ids.length);
  await stage.run((client) => electLeaders(client));
  await stage.until("it leads", () => replicaOn(a)?.role.name === "leader");
  expect(await offsets()).toEqual(ALL);
  await expectIdentical(ids, bytes);
});

describe.each([0x00, 0x01, 0xff])("a raised base offset before a header that is overwritten with %i", (byte) => {
  function damage(id: number): void {
    const { disk } = stage.cluster.node(id).machine;
    const [path = ""] = stage.files(id, /\/t-0\/0+\.log$/);
    const bytes = Buffer.from(disk.durable(path) ?? []);
    const position = splitBatches(bytes).spans[3]?.position ?? 0;
    stage.flip(id, { batch: 2, byte: 7, bit: 0 });
    for (let at = position; at < position + HEADER_BYTES; at++)
      for (let bit = 0; bit < 8; bit++) if (((bytes.readUInt8(at) ^ byte) >> bit) & 1) disk.flipBit(path, at, bit);
  }

  test("is repaired after a restart", async () => {
    const { b, ids, bytes } = await written([], 1 << 20);
    await whileStopped(b, () => damage(b));
    await expectIdentical(ids, bytes);
  });

  test("is never served by a leader", async () => {
    const { a, ids, bytes } = await written([], 1 << 20, { "kontiki.log.scrub.interval.ms": "86400000" });
    await whileStopped(a, () => damage(a));
    await stage.inSync(ids.length);
    await stage.run((client) => electLeaders(client));
    await stage.until("it leads", () => replicaOn(a)?.role.name === "leader");
    expect(await offsets()).toEqual(ALL);
    await expectIdentical(ids, bytes);
  });
});

test.each([1024, 1 << 20])(
  "a leader without its oldest files and leader epochs takes the records from the others; segments of %i bytes",
  async (segmentBytes) => {
    const { a, ids } = await written([["min.insync.replicas", "1"]], segmentBytes);
    await whileStopped(a, () => undefined);
    await stage.inSync(ids.length);
    await stage.write(VALUE, VALUE);
    const leader = stage.partition().leader ?? a;
    const others = ids.filter((id) => id !== leader);
    await stage.until("all are synced", () => ids.every((id) => stage.bytesOf(id).length > 11 * 460));
    const bytes = stage.bytesOf(leader);
    const log = replicaOn(leader)?.log;
    const bases = log?.segments.map(({ base }) => base) ?? [];
    log?.repair.parts.appender.roll(); // so that no later batch reveals an epoch, and a snapshot has the producer state
    for (const id of [...others, leader]) await stage.stopNode(id, "clean");
    stage.cluster.node(leader).machine.disk.tree.unlink("/data/t-0/leader-epoch-checkpoint");
    remove(leader, ...bases);
    for (const id of [...others, leader]) await stage.startNode(id);
    await expectIdentical(ids, bytes);
    expect(await offsets()).toEqual([...ALL, 9, 10]);
  },
);

describe("a hole that is found after a power loss", () => {
  async function afterPowerLoss(ids: readonly number[], holeAt: (index: number) => number): Promise<void> {
    for (const id of ids) Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
    ids.forEach((id, index) => {
      const { disk } = stage.cluster.node(id).machine;
      const [path = ""] = stage.files(id, /\/t-0\/0+\.log$/);
      const bytes = Buffer.from(disk.durable(path) ?? []);
      const position = (holeAt(index) * bytes.length) / ALL.length;
      disk.replaceFile(path, bytes.fill(0, position, position + 100));
    });
    for (const id of ids) stage.cluster.node(id).start();
    await stage.until("all are ready", () => ids.every((id) => stage.isReady(id)));
  }

  test("is filled from the others, although every replica has one", async () => {
    const { ids, bytes } = await written([], 1 << 20);
    await afterPowerLoss(ids, (index) => 2 * index + 1);
    await expectIdentical(ids, bytes);
    expect(await offsets()).toEqual(ALL);
  });

  test.each(["delete", "compact"])("is a torn write if no replica has its records: %s", async (policy) => {
    const { a, ids } = await written([["cleanup.policy", policy]], 1 << 20, {}, "key");
    await afterPowerLoss(ids, () => 6);
    await stage.write(`next:${VALUE}`);
    expect(await offsets()).toEqual(ALL.slice(0, 7));
    await stage.until("it is synced", () => stage.bytesOf(a).length > 7 * 460);
    await expectIdentical(ids, stage.bytesOf(a));
  });

  test.each([7, 9])("blocks no leader if it is below the log start offset %i", async (start) => {
    const { ids } = await written([], 1 << 20);
    await stage.until("all are committed", () => ids.every((id) => replicaOn(id)?.highWatermark === 9));
    // Without a roll, as for a log without producers: the segment stays, although all its records are deleted.
    for (const id of ids.toReversed())
      await stage.run(async () => replicaOn(id)?.log.repair.parts.logStart.raise(start));
    await afterPowerLoss(ids, () => 6);
    await stage.write("next");
    expect(await offsets()).toEqual([...ALL, 9].slice(start));
    await stage.inSync(ids.length);
  });

  test("is truncated by the only replica", async () => {
    stage = await DamagedCluster.make(1);
    const [id = 0] = await stage.create(1, [["internal.segment.bytes", `${1 << 20}`]]);
    await stage.write(...ALL.map(() => VALUE));
    await stage.until("it is synced", () => stage.bytesOf(id).length > 9 * 460);
    await afterPowerLoss([id], () => 6);
    await stage.write("next");
    expect(await offsets()).toEqual(ALL.slice(0, 7));
  });
});

test.each([false, true])(
  "the third replica leads if both eligible ones have lost their last batch; new epoch: %s",
  async (isNewEpoch) => {
    const { a, ids } = await written([], 1 << 20);
    if (isNewEpoch) {
      await whileStopped(a, () => undefined);
      await stage.inSync(3);
    }
    await stage.write(VALUE);
    await stage.until("all are synced", () => ids.every((id) => stage.bytesOf(id).length > 10 * 460));
    const cutPower = (id: number) => Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
    const third = ids.find((id) => id !== stage.partition().leader) ?? 0;
    cutPower(third);
    await stage.inSync(2);
    await stage.sim.sleep(5_000); // the leader accepts the smaller ISR
    ids.filter((id) => id !== third).forEach(cutPower);
    await stage.until("all are fenced", () => ids.every((id) => stage.image.broker(id as never)?.fenced));
    const eligible: number[] = [...stage.partition().isr, ...stage.partition().elr];
    expect(eligible).toHaveLength(2);
    for (const id of eligible) stage.flip(id, { batch: -1, ...IN_RECORD });
    for (const id of [...eligible, ...ids.filter((one) => !eligible.includes(one))]) await stage.startNode(id);
    await stage.inSync(3);
    expect(await offsets()).toEqual([...ALL, 9]);
  },
);

test("removed files are restored without the scrub or a read, and the log survives the next restart", async () => {
  const settings = { "kontiki.log.scrub.bytes.per.second": "0", "log.retention.check.interval.ms": "1000" };
  const { b, ids, bytes } = await written([], 1024, settings);
  const { tree } = stage.cluster.node(b).machine.disk;
  for (const path of stage.files(b, /\/t-0\//)) tree.unlink(path);
  tree.makeDurable();
  await expectIdentical(ids, bytes);
  await whileStopped(b, () => remove(b, 4));
  await expectIdentical(ids, bytes);
  expect(stage.files(b, /stray/)).toEqual([]);
});

test("the scrub rebuilds a transaction index that was removed together with its checksum", async () => {
  const { a, b } = await written([], 2048);
  const leader = brokerOf(a)?.leaderLog("t", 0, stage.partition().leaderEpoch);
  const producer = { producerId: 7n, producerEpoch: 0, epochRises: false };
  const guard = replicaOn(a)?.log.producers.beginVerification(producer);
  const record = { key: null, value: Buffer.from("aborted"), timestamp: stage.wallMs };
  leader?.append(buildBatch([record], { transactional: true, producer: { id: 7n, epoch: 0, sequence: 0 } }), guard);
  leader?.appendEnd({ ...producer, commit: false, coordinatorEpoch: 0 });
  await stage.write(...ALL.map(() => VALUE));
  const aborted = () => {
    const log = replicaOn(b)?.log;
    return log === undefined || log.repair.isNeeded ? [] : log.producers.abortedIn(log.start, log.end);
  };
  await whileStopped(b, () => {
    const { tree } = stage.cluster.node(b).machine.disk;
    const files = stage.files(b, /\/t-0\/\d+\.txn(index|sum)$/);
    expect(files.length).toBeGreaterThan(0);
    for (const path of files) tree.unlink(path);
    tree.makeDurable();
  });
  expect(aborted()).toEqual([]);
  await stage.until("the index is rebuilt", () => aborted().length > 0);
  expect(aborted()).toMatchObject([{ firstOffset: 9, lastOffset: 10 }]);
});

describe("the producer states of deleted batches", () => {
  const batch = () => {
    const record = { key: null, value: Buffer.from("once"), timestamp: stage.wallMs };
    return buildBatch([record], { producer: { id: 7_000n, epoch: 0, sequence: 0 } });
  };
  const send = (id: number) => brokerOf(id)?.leaderLog("t", 0, stage.partition().leaderEpoch)?.append(batch());
  const retry = (id: number) => {
    const at = { epoch: stage.partition().leaderEpoch, nowMs: stage.wallMs, origin: "client" } as const;
    return replicaOn(id)?.log.appendAsLeader(batch(), at);
  };
  const knows = (id: number) => replicaOn(id)?.log.parts.state.producers.has(7_000n) === true;

  /** Leaves one segment on each replica, so only its snapshot has the producer. */
  async function deleted() {
    const { a, b, c, ids } = await written([["file.delete.delay.ms", "0"]]);
    expect(send(a)).toMatchObject({ ok: true });
    await stage.write(VALUE, VALUE, VALUE);
    const start = offset(replicaOn(a)?.log.segments.at(-1)?.base ?? 0);
    await stage.until("all replicas have the records", () => ids.every((id) => replicaOn(id)?.highWatermark === 13));
    for (const id of ids) await stage.run(async () => replicaOn(id)?.log.raiseStart(start));
    await stage.until("the files are deleted", () => ids.every((id) => stage.files(id, /t-0\/\d+\.log$/).length === 1));
    return { a, b, c, ids, start };
  }

  function removeSnapshots(id: number, kind = /\/t-0\/\d+\.(snapshot|producers)$/): void {
    const { tree } = stage.cluster.node(id).machine.disk;
    for (const path of stage.files(id, kind)) tree.unlink(path);
    tree.makeDurable();
  }

  test.each([/\.snapshot$/, /\.producers$/, undefined])("are restored from a replica without %s", async (kind) => {
    const { b } = await deleted();
    await whileStopped(b, () => removeSnapshots(b, kind && new RegExp(`/t-0/\\d+${kind.source}`)));
    await stage.until("the producer is known", () => knows(b));
  });

  test("are restored on a leader before it accepts a retry", async () => {
    const { a, b, c, ids } = await deleted();
    for (const id of [c, b, a]) await stage.stopNode(id, "kill");
    for (const id of [a, b]) removeSnapshots(id);
    for (const id of [a, b]) await stage.startNode(id);
    const leader = () => stage.partition().leader ?? c;
    await stage.until("a replica leads", () => replicaOn(leader())?.role.name === "leader");
    expect(retry(leader())).toMatchObject({ error: "NOT_ENOUGH_REPLICAS" });
    await stage.startNode(c);
    await stage.until("the producer is known", () => ids.every(knows));
    expect(retry(leader())).toMatchObject({ duplicate: true, base: 9 });
  });

  test("do not block writes if no replica has them", async () => {
    const { ids } = await deleted();
    for (const id of ids) await stage.stopNode(id, "kill");
    for (const id of ids) removeSnapshots(id);
    for (const id of ids) await stage.startNode(id);
    await stage.inSync(3);
    await stage.write("next");
    expect((await offsets()).at(-1)).toBe(13);
  });

  test("are replaced on a follower that has diverged below the leader's log start", async () => {
    const { a, b, c } = await written();
    for (const id of [b, c]) await stage.stopNode(id, "clean");
    expect(retry(a)).toMatchObject({ ok: true });
    replicaOn(a)?.log.requestSync();
    await stage.until("the batch is synced", () => replicaOn(a)?.log.durableEnd === 10);
    await stage.stopNode(a, "clean");
    for (const id of [b, c]) await stage.startNode(id);
    await stage.inSync(2);
    await stage.write("other", "kept");
    const leader = stage.partition().leader ?? c;
    await stage.run(async () => replicaOn(leader)?.log.raiseStart(offset(10)));
    await stage.startNode(a);
    await stage.inSync(3);
    expect(knows(a)).toBe(false);
  });

  test("survive a truncation that finds no snapshot", async () => {
    const { b, start } = await deleted();
    removeSnapshots(b);
    const replica = replicaOn(b);
    await stage.run(async () => replica?.exclusively(() => replica.log.truncateTo(start)));
    expect(knows(b)).toBe(true);
  });
});
