/**
 * The transaction index: no reader may see aborted records as committed after a restart, a truncation or a power loss.
 */
import { expect, test } from "vitest";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { decodeAborted } from "../../../src/broker/log/producers/aborted-transaction-index-format.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, batch, drawsFrom, Incarnation, NOW, openLog, readAll, synced, turns } from "./world.js";

const INDEX = "data/t-0/00000000000000000000.txnindex";

/** Appends one transactional record and its marker. @returns the record's offset */
function transact(log: PartitionLog, id: number, commit: boolean, reign = 1): number {
  const producer = { id: BigInt(id), epoch: 0, sequence: 0 };
  const asked = { producerId: producer.id, producerEpoch: 0, epochRises: false };
  const guard = log.producers.beginVerification(asked);
  const at = { epoch: epoch(reign), nowMs: NOW };
  const written = log.appendAsLeader(batch({ producer, transactional: true }), { ...at, origin: "client", guard });
  const ended = log.appendEnd({ ...asked, commit, coordinatorEpoch: 0 }, at);
  if (!written.ok || !ended.ok) throw new Error("refused");
  return written.base;
}

const aborted = (log: PartitionLog) =>
  log.producers.abortedIn(log.start, log.end).map(({ firstOffset }) => Number(firstOffset));

async function opened(disk: MemoryDisk, settings = {}) {
  const life = new Incarnation(disk);
  const directory = await life.open();
  return { life, directory, log: await openLog(directory, settings) };
}

test("a clean restart knows which transactions were aborted, and waits for markers that were not committed", async () => {
  const disk = new MemoryDisk();
  const { directory, log } = await opened(disk);
  transact(log, 1, false);
  transact(log, 2, true);
  expect(log.producers.unstableFrom(offset(3))).toBe(2);
  await log.close();
  await directory.close(1n);
  const { log: again } = await opened(disk);
  expect(again.recovery.clean).toBe(true);
  expect(aborted(again)).toEqual([0]);
  expect([again.producers.unstableFrom(offset(3)), again.producers.unstableFrom(offset(4))]).toEqual([2, null]);
});

test("truncation removes aborted transactions from the index, even after new appends and a restart", async () => {
  const disk = new MemoryDisk();
  const { directory, log } = await opened(disk);
  transact(log, 1, false);
  transact(log, 2, false);
  await log.truncateTo(offset(3)); // removes the second transaction's marker
  expect([aborted(log), log.producers.unstableFrom(log.end)]).toEqual([[0], 2]);
  expect(decodeAborted(disk.file(INDEX)).map(({ firstOffset }) => firstOffset)).toEqual([0]);
  expect(log.appendEnd({ producerId: 2n, producerEpoch: 0, commit: true, coordinatorEpoch: 0, epochRises: false }, { epoch: epoch(2), nowMs: NOW }).ok).toBe(true); // prettier-ignore
  expect(transact(log, 3, false, 2)).toBe(4);
  await synced(log);
  await log.close();
  await directory.close(1n);
  const { log: again } = await opened(disk);
  expect(aborted(again)).toEqual([0, 4]);
});

test("a bit that has flipped in the index hides no aborted transaction", async () => {
  for (let byte = 0; byte < 3 * 34; byte += 5) {
    const disk = new MemoryDisk();
    const { life, directory, log } = await opened(disk);
    for (let i = 0; i < 5; i++) transact(log, i, i % 2 === 1);
    await log.close();
    await directory.close(1n);
    life.kill();
    const index = new Incarnation(disk).world.disk.open(INDEX);
    const before = Buffer.alloc(1);
    index.readAt(byte, before);
    index.writeAt(byte, [Buffer.of((before[0] ?? 0) ^ 4)]);
    index.close();
    const { log: again } = await opened(disk);
    expect(aborted(again), `byte ${byte}`).toEqual([0, 4, 8]);
  }
});

test("a follower has the same index as its leader, byte for byte", async () => {
  const [disk, copy] = [new MemoryDisk(), new MemoryDisk()];
  const { log } = await opened(disk);
  for (let i = 0; i < 9; i++) transact(log, i, i % 3 === 0);
  await synced(log);
  const batches = readAll(log);
  await log.close();
  const { log: follower } = await opened(copy);
  follower.appendAsFollower(batches, { fetchEpoch: epoch(1), nowMs: NOW, highWatermark: 0 });
  await follower.close();
  expect(decodeAborted(disk.file(INDEX))).toHaveLength(6);
  expect(copy.file(INDEX).equals(disk.file(INDEX))).toBe(true);
});

async function dieWhileOpening(disk: MemoryDisk, draw: (end: number) => number): Promise<void> {
  const victim = new Incarnation(disk);
  void victim
    .open()
    .then((directory) => openLog(directory))
    .catch(() => undefined);
  await turns(draw(60));
  victim.kill();
  disk.powerLoss(draw);
}

test.each(Array.from({ length: 100 }, (_, i) => i))(
  "no power loss makes aborted records look committed, seed %i",
  async (seed) => {
    const draw = drawsFrom(seed);
    const disk = new MemoryDisk();
    const settings = { segmentBytes: 2_000 + draw(20_000), indexIntervalBytes: 500 };
    const expected = new Set<number>();
    let end = 0;
    for (let life = 0; life < 4; life++) {
      if (draw(2) === 0) await dieWhileOpening(disk, draw);
      const { life: incarnation, directory, log } = await opened(disk, settings);
      end = log.end;
      expect(aborted(log), `life ${life}`).toEqual([...expected].filter((one) => one + 1 < end));
      for (const one of expected) if (one + 1 >= end) expected.delete(one);
      const count = 5 + draw(30);
      for (let i = 0; i < count; i++) {
        const abort = draw(2) === 0;
        const at = transact(log, 1_000 * life + i, !abort);
        if (abort) expected.add(at);
        if (draw(4) === 0) append(log, { valueBytes: 60_000 / 100 });
        if (draw(8) === 0) await synced(log);
        if (draw(8) === 0) await incarnation.pass(10_000); // lets a checkpoint run
      }
      if (draw(3) === 0) {
        await log.close();
        await directory.close(1n);
      }
      incarnation.kill();
      if (draw(4) > 0) disk.powerLoss(draw);
    }
  },
);
