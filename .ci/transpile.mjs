// The build of `npm start` in a clone without the tools: a file in dist for each source, as tsc writes them, but without checking or declaring types.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve, sep } from "node:path";
import { build } from "rolldown";
import { writeForwarders } from "./forward.mjs";
import { buildPage } from "./page.mjs";

const root = resolve(import.meta.dirname, "..");

const files = readdirSync(join(root, "src"), { recursive: true }).filter(
  (name) => /(?<!\.d)\.(tsx?|css|html|svg|json)$/.test(name) && !basename(name).startsWith("."),
);
const sources = files.filter((name) => name.endsWith(".ts") && !name.startsWith(join("console", "page", sep)));
const inputs = [...files.map((name) => `src/${name}`), "package-lock.json", ".ci/transpile.mjs", ".ci/page.mjs"];
const stamp = createHash("sha256")
  .update(inputs.map((name) => `${name} ${statSync(join(root, name)).ctimeMs}`).join())
  .digest("hex");
/** Beside the bundler's helpers, which the full build removes. */
const STAMP_FILE = join(root, "dist/_virtual/stamp");

export const isBuilt = () => existsSync(STAMP_FILE) && readFileSync(STAMP_FILE, "utf8") === stamp;

export async function transpile() {
  const { output } = await build({
    cwd: root,
    input: sources.map((name) => join(root, "src", name)),
    platform: "node",
    plugins: [eachFileAlone()],
    makeAbsoluteExternalsRelative: false,
    treeshake: false,
    logLevel: "silent",
    write: false,
    output: {
      format: "cjs",
      strict: true,
      preserveModules: true,
      preserveModulesRoot: "src",
      dynamicImportInCjs: false,
      paths: (id) => id.replace(/#\d+$/, ""),
    },
  });
  rmSync(STAMP_FILE, { force: true });
  rmSync(join(root, "dist/.tsbuildinfo"), { force: true }); // or tsc would take these files for its own
  for (const { fileName, code } of output) {
    const file = join(root, "dist", fileName);
    if (existsSync(file) && readFileSync(file, "utf8") === code) continue; // a cluster may be reading it
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, code);
  }
  writeForwarders();
  await buildPage();
  mkdirSync(dirname(STAMP_FILE), { recursive: true });
  writeFileSync(STAMP_FILE, stamp);
}

/**
 * Follows no import, so that each file works beside those of tsc: the full build replaces them one by one, perhaps under a running cluster. Each import gets a
 * number, or the bundler would sort a file's imports by where it first saw them.
 */
function eachFileAlone() {
  let count = 0;
  return {
    name: "each-file-alone",
    resolveId: (name, importer) => (importer === undefined ? null : { id: `${name}#${count++}`, external: true }),
  };
}
