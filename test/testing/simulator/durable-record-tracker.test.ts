import { expect, test } from "vitest";
import { FileContent } from "../../../src/testing/sim-host/file-content.js";
import { Volume } from "../../../src/testing/sim-host/volume.js";
import { RecordFile, recordsOf } from "../../../src/testing/simulator/probes/record-file.js";

const IGNORED = { added: () => undefined, cut: () => undefined, becameDurable: () => undefined };

/** Each letter is a record, and "-" is a corrupt byte. The last record is journaled. */
test.each([
  ["a", "b", "ab"],
  ["--", "b", "b"],
  ["a--", "b", "ab"],
  ["a", "--b", "a"],
  ["--", "ab", ""],
])("with %s synced and %s written, the journal makes the records '%s' durable", (synced, written, durable) => {
  const content = new FileContent(new Volume("", Infinity));
  const read = (bytes: Buffer, from: number) => {
    const at = bytes.findIndex((byte, i) => i >= from && byte !== "-".charCodeAt(0));
    return at < 0 ? null : { record: bytes.toString("latin1", at, at + 1), at, end: at + 1 };
  };
  const file = new RecordFile(content, 0, 0, read, IGNORED);
  content.write(0, [Buffer.from(synced)]);
  content.completeSync(content.beginSync());
  content.write(synced.length, [Buffer.from(written)]);
  file.reread();
  file.journaled({ path: "", position: content.size - 1, bytes: Buffer.from(written.slice(-1)) });
  expect(recordsOf(file.durable).join("")).toBe(durable);
});
