// Bundles with esbuild's defaults, and runs the result where it finds no installed package.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";

const outfile = join(tmpdir(), "worker.cjs");
const { warnings } = buildSync({ entryPoints: ["worker.mjs"], bundle: true, platform: "node", outfile });
assert.deepEqual(warnings, []);

// The temporary directory is inside the installation. A script on standard input resolves packages from its working
// directory instead.
const run = `cd / && exec "$0" < "$1"`;
const output = execFileSync("sh", ["-c", run, process.execPath, outfile], { encoding: "utf8" });
assert.equal(output, "gzip\nsnappy\nlz4\nzstd\n");
