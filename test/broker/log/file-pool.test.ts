import { expect, test } from "vitest";
import { WriteBuffer } from "../../../src/broker/log/files/write-buffer.js";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { FilePool } from "../../../src/broker/log/files/file-pool.js";
import { MemoryDisk } from "./memory-disk.js";
import { drawsFrom, Incarnation } from "./world.js";

test("the file pool stays within its limit, and closes half of its files when descriptors run out", async () => {
  const owners: (() => void)[] = [];
  const disk = Object.assign(new Incarnation(new MemoryDisk()).view, {
    openFilesMax: 40,
    onCrowded: (closeSome: () => void) => void owners.push(closeSome),
  });
  const pool = new FilePool(disk, { openFilesMax: 2_048 });
  await disk.makeDirectory("logs");
  const files = Array.from({ length: 60 }, (_, i) => pool.existing(`logs/${i}`, 0));
  for (const file of files) {
    pool.create(file);
    file.writeAt(0, [Uint8Array.of(1)]);
    await file.sync();
  }
  expect(pool.openFiles).toBe(40);
  for (const closeSome of owners) closeSome();
  expect(pool.openFiles).toBeLessThanOrEqual(20);
  for (const file of files) expect(file.readAt(0, new Uint8Array(1))).toBe(1);
  expect(pool.openFiles).toBeLessThanOrEqual(20);
});

test("buffered bytes are read correctly from any position, across their chunks", () => {
  const draw = drawsFrom(1);
  const all = Buffer.from(Uint8Array.from({ length: 300_000 }, () => draw(256)));
  const held = new WriteBuffer(new BufferPool({ keepMaxBytes: 0, largestBytes: 1 << 20 }), 1000);
  let end = 1000;
  for (const bytes of [1, 4095, 1, 10_000, 0, 140_000, 65_536, 7]) {
    held.append([all.subarray(end, (end += bytes))]);
    expect(Buffer.concat(held.parts).equals(all.subarray(1000, end))).toBe(true);
    for (const position of [0, 999, 1000, 5096, end - 1, end, draw(end), draw(end)]) {
      const into = Buffer.alloc(1 + draw(end));
      const expected = Buffer.alloc(into.length);
      const from = Math.max(position, 1000);
      const count = all.subarray(from, end).copy(expected, from - position);
      expect([held.copyInto(position, into), into.equals(expected)]).toEqual([count, true]);
    }
  }
});

test("a file takes placeholder bytes in linear time, and a new placeholder replaces one at its position", async () => {
  const { view } = new Incarnation(new MemoryDisk());
  await view.makeDirectory("logs");
  const file = new FilePool(view, { openFilesMax: 8 }).existing("logs/missing", 1000);
  let comparisons = 0;
  const at = (position: number, byte: number) => ({
    get position() {
      comparisons++;
      return position;
    },
    bytes: Buffer.of(byte),
  });
  for (let position = 1; position < 1000; position++) file.addPlaceholder(at(position, 1));
  expect(comparisons).toBeLessThan(5000);
  file.addPlaceholder(at(2, 2));
  file.addPlaceholder(at(0, 3));
  const shown = new Uint8Array(4);
  expect([file.readAt(0, shown), ...shown]).toEqual([4, 3, 1, 2, 1]);
});
