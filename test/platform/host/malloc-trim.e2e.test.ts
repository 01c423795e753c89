import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { buildHost } from "./built.js";

/**
 * Allocates 200 MiB below glibc's mmap threshold and keeps every 50th buffer, so that the heap cannot shrink. Prints the
 * growth of resident memory once the others are freed, and ends once most of it is returned.
 */
const SCRIPT = `
const MIB = 2 ** 20;
const before = process.memoryUsage.rss();
const growthMiB = () => (process.memoryUsage.rss() - before) / MIB;
let buffers = Array.from({ length: 3200 }, () => Buffer.alloc(65536, 1));
buffers = buffers.filter((_, i) => i % 50 === 49);
while (process.memoryUsage().arrayBuffers > 10 * MIB) gc();
console.log(growthMiB());
require("./host/process/malloc-trim.js").trimMallocHeaps(50);
setInterval(() => growthMiB() < 50 && process.exit(buffers.length === 64 ? 0 : 1), 50);
`;

test.runIf(process.platform === "linux")(
  "free pages between live buffers are returned to the kernel",
  async () => {
    const built = buildHost();
    onTestFinished(() => built.remove());
    const command = ["--expose-gc", built.script("malloc-trim.cjs", SCRIPT)];
    const { stdout } = await promisify(execFile)(process.execPath, command, { timeout: 20_000 });
    expect(parseFloat(stdout)).toBeGreaterThan(150);
  },
  60_000,
);
