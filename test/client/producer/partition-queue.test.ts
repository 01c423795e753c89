/** How one partition's batches are split and resent as the leader responds, and how outcomes map to input lines. */
import { expect, test } from "vitest";
import { PartitionQueue, type BatchError } from "../../../src/client/producer/partition-queue.js";
import { WrittenLines } from "../../../src/tools/records/written-lines.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";

const lineOf = (number: number) => ({ number, record: { key: null, value: Buffer.alloc(96), timestamp: 0 } });
type Line = ReturnType<typeof lineOf>;
const numbers = (lines: readonly Line[]) => lines.map(({ number }) => number);
const laneOf = (lines: number, first = 1) => {
  const lane = new PartitionQueue<Line>(0, { id: 7n, epoch: 0 });
  for (let i = 0; i < lines; i++) lane.add(lineOf(first + i));
  return lane;
};
const next = (lane: PartitionQueue<Line>, maxBytes = Infinity) => {
  const { recordCount, baseSequence } = readBatchHeader(lane.next(maxBytes));
  return { records: recordCount, sequence: baseSequence };
};
const tooLarge: BatchError = { error: "MESSAGE_TOO_LARGE", message: "no", wrong: [] };

test("a batch is unchanged until it is acknowledged, and the next batch continues its sequence", () => {
  const lane = laneOf(10);
  expect(next(lane, 600)).toEqual({ records: 4, sequence: 0 });
  expect(lane.next(100_000)).toBe(lane.next(1)); // a retry sends the same bytes
  expect(numbers(lane.acknowledged())).toEqual([1, 2, 3, 4]);
  expect(next(lane)).toEqual({ records: 6, sequence: 4 });
  lane.acknowledged();
  expect(lane.isEmpty).toBe(true);
});

test("a rejected batch uses no sequence numbers, and is halved until the offending line is isolated", () => {
  const lane = laneOf(4);
  expect(next(lane)).toEqual({ records: 4, sequence: 0 });
  expect(lane.rejected(tooLarge)).toEqual([]);
  expect(next(lane)).toEqual({ records: 2, sequence: 0 });
  lane.rejected(tooLarge);
  expect(next(lane)).toEqual({ records: 1, sequence: 0 });
  expect(lane.rejected(tooLarge)).toEqual([{ entry: lineOf(1), reason: "no (MESSAGE_TOO_LARGE)" }]);
  expect(next(lane)).toEqual({ records: 1, sequence: 0 });
  expect(numbers(lane.acknowledged())).toEqual([2]);
});

test("if the leader identifies the invalid records, the other records are resent without them", () => {
  const lane = laneOf(5, 11);
  next(lane);
  expect(
    lane.rejected({
      error: "INVALID_RECORD",
      message: "some",
      wrong: [
        { index: 1, message: "late" },
        { index: 3, message: null },
      ],
    }),
  ).toEqual([
    { entry: lineOf(12), reason: "late (INVALID_RECORD)" },
    { entry: lineOf(14), reason: "some (INVALID_RECORD)" },
  ]);
  expect(next(lane)).toEqual({ records: 3, sequence: 0 });
  expect(numbers(lane.acknowledged())).toEqual([11, 13, 15]);
});

test("a batch is halved, not resent forever, if the leader blames a record that it does not contain", () => {
  const lane = laneOf(4);
  next(lane);
  expect(lane.rejected({ error: "INVALID_RECORD", message: "no", wrong: [{ index: 9, message: null }] })).toEqual([]);
  expect(next(lane)).toEqual({ records: 2, sequence: 0 });
});

test("an error that is not about records goes to the caller, and its input lines count as not written", () => {
  const lane = laneOf(2);
  next(lane);
  expect(lane.rejected({ error: "TOPIC_AUTHORIZATION_FAILED", message: null, wrong: [] })).toBeNull();
  expect(numbers(lane.abandon().inDoubt)).toEqual([]);
});

test("a resent batch that is rejected has an unknown outcome, since its first attempt may have succeeded", () => {
  const lane = laneOf(2);
  next(lane);
  next(lane);
  expect(lane.rejected({ error: "TOPIC_AUTHORIZATION_FAILED", message: null, wrong: [] })).toBeNull();
  expect(numbers(lane.abandon().inDoubt)).toEqual([1, 2]);
});

test("after a batch is abandoned, later records get a new epoch and are not treated as duplicates", () => {
  const lane = laneOf(3);
  next(lane, 200);
  expect(lane.restart()).toBe(false);
  expect(lane.abandon()).toEqual({ inDoubt: [lineOf(1)], unsent: [lineOf(2), lineOf(3)] });
  lane.add(lineOf(4));
  expect(readBatchHeader(lane.next(200))).toMatchObject({ producerEpoch: 1, baseSequence: 0 });
});

test("headers count towards the size of a batch", () => {
  const lane = new PartitionQueue(0, { id: 7n, epoch: 0 });
  const headers = [{ key: "é".repeat(100), value: Buffer.alloc(100) }];
  for (let i = 0; i < 10; i++) lane.add({ record: { key: null, value: null, timestamp: 0, headers } });
  expect(lane.next(1_000).length).toBeLessThanOrEqual(1_000);
});

test("the summary says which lines are in the log", () => {
  const told = (through: number, acknowledged: readonly number[], unknown: readonly number[]) => {
    const tally = new WrittenLines();
    tally.passed(through);
    for (const line of acknowledged) tally.acknowledged.add(line);
    for (const line of unknown) tally.unknown.add(line);
    return tally.text();
  };
  expect(told(0, [], [])).toBe("no line was written");
  expect(told(1, [], [])).toBe("line 1 was written, nothing from line 2 on");
  expect(told(10, [12, 11], [])).toBe("lines 1-12 were written, nothing from line 13 on");
  expect(told(10, [12, 13, 20], [])).toBe("lines 1-10, 12-13, 20 were written, no other line was");
  expect(told(10, [], [11, 12])).toBe(
    "lines 1-10 were written, lines 11-12 may or may not have been, no other line was",
  );
  expect(told(0, [], [1])).toBe("line 1 may or may not have been written, no other line was");
});
