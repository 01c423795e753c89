/** Each trap would silently lose or hide records if a node were simply started on Kafka's log directory. */
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { readSmallFile } from "../../../../src/broker/log/files/small-files.js";
import { OffsetIndex } from "../../../../src/broker/log/read/offset-index.js";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { FIRST_BROKER_EPOCH } from "../../../../src/tools/takeover/types.js";
import { headersOf, readAll } from "../../../broker/log/world.js";
import { batchAt, batches, checkpoint, DIRECTORY_ID, flipped, logName, OURS, Stage, stoppedAt } from "./stage.js";

const INTACT = { clean: true, cutBytes: 0, lostBelowDurable: false, damagedAt: null };

test("trap 4: a log without a topic id gets the id from the plan, and is not treated as a stray", async () => {
  const stage = new Stage({ ...stoppedAt(4), [logName(0)]: batches(0, 2), "t-0/partition.metadata": null });
  expect((await stage.takeOver()).survey.logs).toMatchObject([{ topicId: null, end: 4 }]);
  const { directory, log } = await stage.open();
  expect(readAll(log)).toEqual(batches(0, 2));
  expect(log.recovery).toEqual(INTACT);
  expect(log.parts.state.checkedFrom, "the start has read no batch").toBe(4);
  expect(directory).toMatchObject({ directoryId: DIRECTORY_ID, previousBrokerEpoch: FIRST_BROKER_EPOCH });
});

test("trap 5: gaps are not corruption, even for a start that reads every batch without a recovery point", async () => {
  const segments = { [logName(0)]: "", [logName(10)]: batches(12, 20), [logName(30)]: "", [logName(40)]: batches(44) };
  const stage = new Stage({ ...segments, [logName(50)]: "" });
  expect((await stage.takeOver()).notes).toEqual([expect.stringContaining("offsets are missing")]);
  for (const name of ["t-0/suspect", "recovery-point-offset-checkpoint"])
    stage.machine.disk.replaceFile(`${OURS}/${name}`, Buffer.from(""));
  const { log } = await stage.open();
  expect(log.recovery).toMatchObject({ cutBytes: 0, damagedAt: null });
  expect([log.start, log.end]).toEqual([0, 50]);
  const plan = log.plan(offset(0), { maxBytes: 1 << 20, upTo: log.end, wholeFirstBatch: true });
  expect(Buffer.concat(log.readNow(plan).parts).subarray(0, batches(12, 20).length)).toEqual(batches(12, 20));
  expect(readAll(log, 22).subarray(0, batches(44).length)).toEqual(batches(44));
});

test("trap 5: a follower of a compacted topic keeps its committed records when it truncates its tail", async () => {
  const stage = new Stage({ [logName(0)]: batches(4, 6, 8), "replication-offset-checkpoint": checkpoint(8) });
  stage.isCompacted = true;
  await stage.takeOver();
  const { log } = await stage.open({ cleanupCompact: true });
  expect(log.parts.state.compactedTo).toBe(8);
  await stage.run(() => log.truncateTo(offset(8)));
  expect(readAll(log)).toEqual(batches(4, 6));
});

function oldMessage(at: number, magic: 0 | 1): Buffer {
  const bytes = Buffer.alloc(26 + magic * 8);
  bytes.writeBigInt64BE(BigInt(at));
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes.writeInt8(magic, 16);
  bytes.writeUInt32BE(crc32(bytes.subarray(16)), 12);
  return bytes;
}

test.each([
  [
    "at the head, after an orderly stop",
    { ...stoppedAt(4), [logName(0)]: Buffer.concat([oldMessage(0, 0), batches(2)]) },
  ],
  ["at the tail, where they look torn", { [logName(0)]: Buffer.concat([batches(0), oldMessage(2, 1)]) }],
])("trap 6: messages of format 0 and 1 %s are rejected per topic, and nothing is built", async (_, files) => {
  const stage = new Stage(files);
  await expect(stage.takeOver()).rejects.toMatchObject({
    refusals: [{ code: "old-message-format", message: expect.stringContaining("topic t ") as string }],
  });
  expect(stage.checksums(OURS)).toEqual([]);
});

test("trap 7: a log that lost its tail is reported as not cleanly stopped, and ends where Kafka would end it", async () => {
  const stage = new Stage({
    "recovery-point-offset-checkpoint": checkpoint(2),
    "replication-offset-checkpoint": checkpoint(8),
    [logName(0)]: Buffer.concat([batches(0, 2), flipped(batches(4), 70), batches(6)]),
    [logName(8)]: batches(8),
    "t-0/leader-epoch-checkpoint": "0\n2\n0 0\n3 6\n",
  });
  const { survey } = await stage.takeOver();
  expect(survey).toMatchObject({ stoppedCleanly: false, logs: [{ end: 4, lastEpoch: 0, highestEpoch: 3 }] });
  expect(survey.notes).toEqual([expect.stringContaining("is truncated to offset 4")]);
  const { directory, log } = await stage.open();
  expect(readAll(log)).toEqual(batches(0, 2));
  expect(log.inspect().epochs).toEqual([{ epoch: 0, start: 0 }]);
  expect(await stage.run(() => directory.readHighWatermarks())).toEqual(new Map([["t-0", 4]]));
});

test("trap 7: data that Kafka had only in the page cache survives a power loss after the takeover", async () => {
  const stage = new Stage({ "replication-offset-checkpoint": checkpoint(4), [logName(0)]: batches(0) });
  stage.world.disk.open(`/kafka/${logName(0)}`).writeAt(batches(0).length, [batches(2)]);
  expect(await stage.takeOver()).toMatchObject({ copiedBytes: 0 });
  expect(readAll((await stage.open()).log)).toEqual(batches(0, 2));
});

test("trap 10: Kafka's index with one entry for many batches is replaced by one for every 4 KiB", async () => {
  const all = Array.from({ length: 10 }, (_, i) => batchAt(2 * i, {}, 2100));
  const sparse = new OffsetIndex(0);
  sparse.append(19, all[0]?.length ?? 0);
  const stage = new Stage({
    ...stoppedAt(20),
    [logName(0)]: Buffer.concat(all),
    [logName(0, "index")]: sparse.encode(),
  });
  await stage.takeOver();
  const { directory, log } = await stage.open();
  const bytes = readSmallFile(directory.disk, log.parts.files.path("00000000000000000000.index"));
  const index = bytes && OffsetIndex.decode(0, bytes);
  expect(Array.from({ length: index?.count ?? 0 }, (_, i) => index?.entry(i))).toEqual(
    all.slice(1).map((batch, i) => ({ offset: 2 * i + 3, position: (i + 1) * batch.length })),
  );
  expect(headersOf(readAll(log, 15))[0]?.base).toBe(14);
});
