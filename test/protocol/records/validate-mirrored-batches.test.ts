/** Which mirrored batches a leader accepts. */
import { expect, test } from "vitest";
import { pieceOf, skip } from "../../../src/tools/copy/convert-fetched-batches.js";
import { buildBatch, type BatchOptions } from "../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../src/protocol/records/control-records.js";
import { checkCopied } from "../../../src/protocol/records/validate-mirrored-batches.js";

const record = (offsetDelta: number) => ({ key: null, value: Buffer.from("v"), timestamp: 1, offsetDelta });
const batch = (options: BatchOptions, deltas = [0]) => buildBatch(deltas.map(record), options);
const marker = (commit: boolean) => buildMarker({ producerId: -1n, producerEpoch: -1, commit, coordinatorEpoch: 0 }, 1);
const producer = { id: 7n, epoch: 0, sequence: 0 };

test("batches mirrored from a compacted log are accepted", () => {
  const fetched = [batch({ baseOffset: 3, producer, lastOffsetDelta: 9 }, [2, 5]), batch({ baseOffset: 2 ** 33 })];
  const piece = pieceOf(Buffer.concat(fetched), [], { from: 0, origin: 1 })!;
  expect(piece).toMatchObject({ end: 2 ** 33 + 1, records: 3 });
  expect(checkCopied(piece.batches, 100)).toBeNull();
  expect(checkCopied(skip({ from: 5, to: 9 }, 1).batches, 100)).toBeNull();
});

test.each([
  ["does not follow offset 0", Buffer.concat([batch({}), batch({ baseOffset: 2 })])],
  ["has a producer", batch({ producer })],
  ["has a producer", batch({ transactional: true })],
  ["is not a commit marker", marker(false)],
  ["has offsets out of order", batch({ lastOffsetDelta: 3 }, [1, 1])],
  ["has invalid offsets", batch({ baseOffset: Number.MAX_SAFE_INTEGER })],
  ["has an invalid checksum", Buffer.from(batch({})).fill(9, 65, 66)],
  ["max.message.bytes allows 100", batch({}, [0, 1, 2, 3, 4])],
  ["not complete batches", batch({}).subarray(0, 62)],
  ["not complete batches", new Uint8Array(0)],
])("rejected: %s", (why, bytes) => expect(checkCopied(bytes, 100)?.message).toContain(why));

test("mirroring stops at a message in an old format, and at a corrupt batch", () => {
  const at = { from: 0, origin: 1 };
  expect(() => pieceOf(Buffer.from(batch({})).fill(1, 16, 17), [], at)).toThrow("use MirrorMaker to copy");
  expect(() => pieceOf(Buffer.from(batch({})).fill(9, 65, 66), [], at)).toThrow("the batch at offset 0 is corrupt");
  expect(pieceOf(batch({}).subarray(0, 62), [], at)).toBeNull();
});
