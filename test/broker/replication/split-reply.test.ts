/** How a follower divides a large fetch response. */
import { expect, test } from "vitest";
import type { PartitionReply } from "../../../src/broker/replication/follower/fetch-messages.js";
import { positionOf, splitReply } from "../../../src/broker/replication/follower/split-reply.js";
import { splitBatches, stampBase } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";

/** The smallest slice, whose pieces have 16 batches. */
const SLICE_STEPS = 1;
const RECORD = { key: null, value: null, timestamp: 1 };

/** Builds a batch of two records. */
function batch(offset: number, epoch = 1): Uint8Array {
  const bytes = buildBatch([RECORD, RECORD]);
  stampBase(bytes, 0, { offset, epoch });
  return bytes;
}

const batches = (count: number) => Array.from({ length: count }, (_, i) => batch(2 * i));

function split(all: readonly Uint8Array[], more: Partial<PartitionReply> = {}) {
  const records = Buffer.concat(all);
  const whole: PartitionReply = {
    ...{ key: "t/0", error: "NONE", diverging: null, logStart: 0, highWatermark: 900, expiredBelow: 7 },
    ...{ records, first: 0, firstEpoch: 1, ...more },
  };
  const pieces = [...splitReply({ error: "NONE", sessionId: 1, partitions: [whole] }, SLICE_STEPS)];
  const parts = pieces.map(({ reply }) => reply.records ?? new Uint8Array(0));
  expect(Buffer.concat(parts).equals(records)).toBe(true);
  return { pieces, sizes: parts.map((part) => splitBatches(part).spans.length) };
}

test.each([
  [0, [0]],
  [15, [15]],
  [16, [16]],
  [17, [16, 1]],
  [33, [16, 16, 1]],
])("%i batches are split into %j", (count, sizes) => {
  expect(split(batches(count)).sizes).toEqual(sizes);
});

test("each piece of a split fetch response continues the previous one, and has its own first epoch", () => {
  const shared = { key: "t/0", highWatermark: 900, logStart: 0, expiredBelow: 7 };
  expect(split([...batches(16), batch(50, 3)]).pieces).toMatchObject([
    { continues: null, reply: { ...shared, first: 0, firstEpoch: 1 } },
    { continues: 32, reply: { ...shared, first: 50, firstEpoch: 3 } },
  ]);
});

test.each([
  ["partial", batch(32).subarray(0, -1)],
  ["malformed", new Uint8Array(100)],
])("splitting a fetch response never puts a %s batch into a piece of its own", (_, last) => {
  expect(split([...batches(16), last]).sizes).toEqual([16]);
});

test.each([
  ["base offset", batch(31)],
  ["leader epoch", batch(30, 2)],
])("a batch with a raised %s stays with the batch that contradicts it", (_, raised) => {
  expect(split([...batches(15), raised, batch(32), batch(34)]).sizes).toEqual([17, 1]);
});

test("the payload of an error is not split", () => {
  expect(split(batches(17), { error: "OFFSET_MOVED_TO_TIERED_STORAGE" }).sizes).toEqual([17]);
});

test("a later piece of a split fetch response is only appended, and only while its request is current", () => {
  const sent = { offset: 0, epoch: 4, lastEpoch: 1, logStart: 0 };
  expect(positionOf(null, sent)).toBe(sent);
  expect(positionOf(32, sent)).toEqual({ ...sent, offset: 32, isUnsynced: true });
  expect(positionOf(32, undefined)).toBeUndefined();
});
