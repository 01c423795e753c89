/**
 * Line files as editors, Windows and spreadsheets save them all yield the same records, and non-text bytes are
 * preserved.
 */
import { expect, test } from "vitest";
import { isLegacyEncoding, linesOf, asUtf8Lines } from "../../../src/tools/records/split-input-lines.js";

/** Yields chunks of the given size, since the result must not depend on chunk boundaries. */
async function* chunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += size) yield await Promise.resolve(bytes.subarray(at, at + size));
}

async function read(
  bytes: Uint8Array,
  size = 1 << 16,
): Promise<{ readonly lines: readonly string[]; readonly notes: readonly string[] }> {
  const lines: string[] = [];
  const notes: string[] = [];
  for await (const some of linesOf(asUtf8Lines(chunks(bytes, size), (text) => notes.push(text))))
    lines.push(...some.map((line) => Buffer.from(line).toString("latin1")));
  return { lines, notes };
}

const TEXT = "paris\t3 books\n\nköln\t1 map\n";
const RIGHT = ["paris\t3 books", "", "köln\t1 map"].map((line) => Buffer.from(line).toString("latin1"));
const utf16 = (text: string, bigEndian = false) =>
  bigEndian ? Buffer.from(text, "utf16le").swap16() : Buffer.from(text, "utf16le");
const crlf = TEXT.replaceAll("\n", "\r\n");

test.each([
  ["unchanged", Buffer.from(TEXT)],
  ["without a last line end", Buffer.from(TEXT.slice(0, -1))],
  ["with a byte-order mark", Buffer.from(`\ufeff${TEXT}`)],
  ["with Windows' line ends", Buffer.from(crlf)],
  ["with both, and without a last line end", Buffer.from(`\ufeff${crlf}`.slice(0, -2))],
  ["as UTF-16", utf16(`\ufeff${crlf}`)],
  ["as UTF-16, the large end first", utf16(`\ufeff${TEXT}`, true)],
  ["as UTF-16 without a mark", utf16(crlf)],
  ["as UTF-16 without a mark, the large end first", utf16(crlf, true)],
])("text that was saved %s is split into the same lines", async (how, bytes) => {
  for (const size of [1, 2, 3, 7, 1 << 16]) {
    const { lines, notes } = await read(bytes, size);
    expect(lines).toEqual(RIGHT);
    expect(notes).toEqual(how.includes("UTF-16") ? ["the input is UTF-16: its records are sent as UTF-8"] : []);
  }
});

test.each([
  ["Latin-1", [0x67, 0x72, 0xfc, 0xdf, 0x65]],
  ["numbers of two bytes", [1, 0, 2, 0, 3, 0]],
  ["a CR before the end of a line that is no text", [0, 1, 13]],
  ["a CR within a line", [65, 13, 66]],
])("%s is preserved", async (_, line) => {
  expect((await read(Buffer.from([...line, 10, ...line, 10]))).lines).toEqual(
    [line, line].map((one) => Buffer.from(one).toString("latin1")),
  );
});

test("in old exports with CR-only line endings, each line is a record, and a note says so", async () => {
  const notes = ["the input uses CR line endings: each line becomes a record"];
  const old = TEXT.replaceAll("\n", "\r");
  for (const size of [1, 3, 1 << 16]) {
    for (const text of [old, old.slice(0, -1), `\ufeff${old}`])
      expect(await read(Buffer.from(text), size)).toEqual({ lines: RIGHT, notes });
    expect((await read(utf16(`\ufeff${old}`), size)).lines).toEqual(RIGHT);
  }
  const long = "x".repeat(700_000);
  expect((await read(Buffer.from(`${long}\r${long}\rend`))).lines).toEqual([long, long, "end"]);
  expect(await read(Buffer.from("10%\r20%\rdone\nnext\r\n"), 2)).toEqual({
    lines: ["10%\r20%\rdone", "next\r"],
    notes: [],
  });
});

test("if the first line ends in LF alone, a CR is part of its record", async () => {
  expect((await read(Buffer.from("a\nb\r\nc\r"))).lines).toEqual(["a", "b\r", "c\r"]);
  expect((await read(Buffer.from("only\r"))).lines).toEqual(["only\r"]);
});

test("empty input has no record, and a single line ending is one empty record", async () => {
  expect((await read(Buffer.alloc(0))).lines).toEqual([]);
  expect((await read(Buffer.from("\ufeff"))).lines).toEqual([]);
  expect((await read(Buffer.from("\n"))).lines).toEqual([""]);
});

test("UTF-16 input that is truncated within a character is rejected with a specific error", async () => {
  await expect(read(utf16("\ufeffab\n").subarray(0, -1))).rejects.toThrow(
    "begins as UTF-16 but is not valid UTF-16: save it as UTF-8",
  );
});

test("an input that cannot be read further is reported in one line", async () => {
  const broken: AsyncIterable<Uint8Array> = {
    [Symbol.asyncIterator]: () => ({
      next: () => Promise.reject(Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" })),
    }),
  };
  const reading = async () => {
    for await (const _ of asUtf8Lines(broken, () => undefined)) expect.unreachable();
  };
  await expect(reading()).rejects.toThrow(/^the input cannot be read: EIO: i\/o error, read$/);
});

test("lines can span chunks, a long line is yielded alone, and an endless line is rejected", async () => {
  const long = "y".repeat(70_000);
  const pieces = async function* (...texts: readonly string[]) {
    for (const text of texts) yield await Promise.resolve(Buffer.from(text));
  };
  const found: string[][] = [];
  for await (const some of linesOf(pieces("a\nb", "c\n\n", long, "\nd\ne")))
    found.push(some.map((line) => Buffer.from(line).toString()));
  expect(found).toEqual([["a"], ["bc", ""], [long], ["d"], ["e"]]);
  const seen: number[] = [];
  const endless = async () => {
    for await (const some of linesOf(pieces("one\ntwo\n", "x".repeat(60), "x".repeat(60), "never read"), 100))
      seen.push(some.length);
  };
  await expect(endless()).rejects.toThrow("more than 100 bytes");
  expect(seen).toEqual([2]);
});

test("text in a legacy code page is detected, and other bytes are not mistaken for it", () => {
  const lines = [
    Buffer.from("größe"),
    Buffer.from("größe", "latin1"),
    Buffer.from("plain"),
    Buffer.from([0xff, 0, 1]),
    Buffer.from("\tcafé\r", "latin1"),
  ];
  expect(lines.map(isLegacyEncoding)).toEqual([false, true, false, false, true]);
});
