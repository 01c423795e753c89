import { expect, test } from "vitest";
import { readAhead } from "../../../src/tools/records/read-ahead.js";

const KIB = 1024;

test("chunks that arrive while the consumer is busy are merged in order, up to a limit", async () => {
  let read = 0;
  async function* input() {
    for (let i = 0; i < 200; i++) {
      await Promise.resolve();
      read++;
      yield new Uint8Array(64 * KIB).fill(i);
    }
  }
  const first: number[] = [];
  let pieces = 0;
  for await (const piece of readAhead(input())) {
    pieces++;
    for (let at = 0; at < piece.length; at += 64 * KIB) first.push(piece[at] as number);
    await new Promise((resolve) => setTimeout(resolve, 1));
    expect(read - first.length).toBeLessThanOrEqual(17);
  }
  expect(first).toEqual(Array.from({ length: 200 }, (_, i) => i));
  expect(pieces).toBeLessThan(20);
});

test("a typed line is delivered without waiting for the next, and an error follows the data before it", async () => {
  let type: (line: string | null) => void = () => undefined;
  const typed = () => new Promise<string | null>((resolve) => (type = resolve));
  async function* input() {
    for (let line = await typed(); line !== null; line = await typed()) yield Buffer.from(line);
    throw new Error("gone");
  }
  const pieces = readAhead(input());
  for (const line of ["one", "two"]) {
    const next = pieces.next();
    await new Promise((resolve) => setImmediate(resolve));
    type(line);
    expect(String((await next).value)).toBe(line);
  }
  const last = pieces.next();
  await new Promise((resolve) => setImmediate(resolve));
  type(null);
  await expect(last).rejects.toThrow("gone");
});

test("nothing more is read once the consumer has stopped", async () => {
  let read = 0;
  let ended = false;
  async function* input() {
    try {
      for (;;) {
        await Promise.resolve();
        read++;
        yield new Uint8Array(64 * KIB);
      }
    } finally {
      ended = true;
    }
  }
  for await (const piece of readAhead(input())) if (piece.length > 0) break;
  await new Promise((resolve) => setTimeout(resolve, 5));
  expect([read <= 18, ended]).toEqual([true, true]);
});
