// `kontiki/testing` and `kontiki/queue` as a few files, in place of hundreds. Each test file of a user loads them anew,
// and most of that time goes into finding and compiling modules one by one. Nodes and `kontiki` itself run on the
// compiler's files, so that their stack traces and deep imports stay.
//
// Users bundle these files again, for example with esbuild, so they must not need a .node or .wasm file.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { build } from "rolldown";

const require = createRequire(import.meta.url);
const NATIVE_PACKAGES = Object.keys(require("../../package.json").optionalDependencies);
const ZSTD_PACKAGE = "@bokuweb/zstd-wasm";
const ZSTD_FILE = "zstd-wasm.js";

/** Bundlers only follow literal names. A native package is then used if it is installed, and otherwise its fallback. */
function withPortableImports(code, fileName) {
  const zstd = `${fileName.includes("/") ? ".." : "."}/${ZSTD_FILE}`;
  return NATIVE_PACKAGES.reduce(
    (text, name) => text.replaceAll(`require("${name}")`, `require(["${name}"].join())`),
    code.replaceAll(`require("${ZSTD_PACKAGE}")`, `require("${zstd}")`),
  );
}

/** The zstd package as one file, with its WebAssembly embedded. */
async function embeddedZstd() {
  const input = require.resolve(ZSTD_PACKAGE);
  const { output } = await build({ input, platform: "node", write: false, output: { format: "cjs", comments: false } });
  const parts = output[0].code.split('readFile(resolve(__dirname, "./zstd.wasm"))');
  if (parts.length !== 2)
    throw new Error(`${ZSTD_PACKAGE} has changed how it loads zstd.wasm: update .ci/build/bundle.mjs`);
  const notice = `/*! ${ZSTD_PACKAGE}: (c) bokuweb, MIT. Zstandard: (c) Meta Platforms, Inc. and affiliates, BSD-3-Clause. */`;
  const wasm = readFileSync(join(dirname(input), "zstd.wasm"), "base64");
  return `${notice}\n${parts.join(`Buffer.from("${wasm}", "base64")`)}`;
}

/** @returns a map from the path in dist/ to the text */
export async function bundles() {
  const files = new Map([[ZSTD_FILE, await embeddedZstd()]]);
  for (const entry of ["testing", "queue"]) {
    const { output } = await build({
      cwd: resolve(import.meta.dirname, "../.."),
      input: `src/${entry}.ts`,
      platform: "node",
      external: (name, importer) => importer !== undefined && !name.startsWith(".") && !isAbsolute(name),
      write: false,
      output: {
        format: "cjs",
        strict: true,
        comments: false,
        dynamicImportInCjs: false, // Jest refuses import() in CommonJS
        entryFileNames: `${entry}.js`,
        chunkFileNames: `${entry}-bundle/[name].js`,
      },
    });
    for (const { fileName, code } of output) files.set(fileName, withPortableImports(code, fileName));
  }
  return files;
}
