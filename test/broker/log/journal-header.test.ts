import { expect, test } from "vitest";
import * as format from "../../../src/broker/log/journal/journal-format.js";

const [OLD, NEW] = [
  format.generationId(33, "01010101", Buffer.alloc(16, 1)),
  format.generationId(35, "01010101", Buffer.alloc(16, 2)),
];

/** One frame under the old header, of which the new one has overwritten the first bytes. */
function overwritten(bytes: number): Buffer {
  const range = { directory: "t-0", base: 0, position: 0, bytes: 10 };
  const frame = Buffer.alloc(format.HEAD_BYTES + format.entryBytes(range));
  format.beginEntry(frame, format.HEAD_BYTES, range);
  format.sealFrame(frame, OLD);
  const file = Buffer.concat([format.encodeHeader(OLD, 2), frame]);
  format.encodeHeader(NEW, 2).copy(file, 0, 0, bytes);
  return file;
}

test("a journal header that is torn at any byte reads as the old one or the new one", () => {
  for (let bytes = 0; bytes <= format.HEAD_BYTES; bytes++) {
    const { isCorrupt, generationNumber, redos } = format.decodeJournal(overwritten(bytes));
    expect([isCorrupt, generationNumber, redos.length], `${bytes}`).toEqual(
      bytes <= 16 ? [false, 33, 1] : [false, 35, 0],
    );
  }
});

test("corruption of a complete header does not resurrect the frames that it invalidated", () => {
  expect(format.decodeJournal(overwritten(format.HEAD_BYTES).fill(9, 8, 12))).toMatchObject({
    isCorrupt: true,
    redos: [],
  });
});
