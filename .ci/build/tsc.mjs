// Runs the TypeScript compiler: `node .ci/build/tsc.mjs -p tsconfig.json`. Version 7 is native, and takes a fifth of
// the time. Version 6 stands in where 7 has no binary. The linter and some tests need its API anyway.
import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

const require = createRequire(import.meta.url);

/** @returns the path of version 7's command, or null if this machine has no binary for it */
function nativeCompiler() {
  try {
    const manifest = require.resolve("@typescript/native/package.json");
    createRequire(manifest).resolve(`@typescript/typescript-${process.platform}-${process.arch}/package.json`);
    return join(dirname(manifest), "bin/tsc");
  } catch {
    return null;
  }
}

const native = nativeCompiler();
if (native === null) console.error("TypeScript 7 has no binary for this machine: version 6 runs, which is slower");
// Each further checker would infer the same types again, and Go collects garbage too eagerly for so short a run.
const command = native === null ? [require.resolve("typescript/bin/tsc")] : [native, "--checkers", "1"];
const { status } = spawnSync(process.execPath, [...command, ...process.argv.slice(2)], {
  stdio: "inherit",
  env: { GOGC: "300", ...process.env },
});
process.exitCode = status ?? 1;
