import { expect, test } from "vitest";
import { FilePool } from "../../../src/broker/log/files/file-pool.js";
import { MemoryDisk } from "./memory-disk.js";
import { Incarnation } from "./world.js";

test("a pool keeps no more files open than its share, and gives half of them back when the process can open no more", async () => {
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
