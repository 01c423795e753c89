/**
 * Another tenant of the machine, as a process of its own.
 *
 *   node neighbour.mjs memory MEGABYTES MS               takes memory, and writes to all of it again and again
 *   node neighbour.mjs deletion MEGABYTES FILES FOLDER   writes a large file and many small ones, and deletes them
 */
import { randomBytes } from "node:crypto";
import { closeSync, fsyncSync, mkdirSync, openSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";

const MEGABYTE = 2 ** 20;
const [kind, megabytes, amount, folder] = process.argv.slice(2);

if (kind === "memory") {
  writeFileSync("/proc/self/oom_score_adj", "1000"); // If memory does run out, the kernel ends this process first.
  const blocks = Array.from({ length: Number(megabytes) }, () => Buffer.allocUnsafeSlow(MEGABYTE));
  const endMs = Date.now() + Number(amount);
  for (let i = 0; Date.now() < endMs; i++) blocks[i % blocks.length].fill(i % 256);
} else {
  mkdirSync(folder);
  const block = randomBytes(MEGABYTE);
  for (let i = 0; i < Number(amount); i++) writeFileSync(join(folder, String(i)), block.subarray(0, 4_096));
  const large = openSync(join(folder, "large"), "w");
  for (let i = 0; i < Number(megabytes); i++) writeSync(large, block);
  fsyncSync(large); // Deleting what has never reached the disk costs nothing.
  closeSync(large);
  rmSync(folder, { recursive: true });
}
