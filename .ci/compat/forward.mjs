// The package lets programs import any file in dist/, so the build keeps released paths and export names working.
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { movedTo } from "./moves.mjs";

const hasSource = (module) => existsSync(join(import.meta.dirname, `../../src/${module}.ts`));

function readTable(name) {
  const lines = readFileSync(join(import.meta.dirname, name), "utf8").match(/^[^#\s].*/gm) ?? [];
  return lines.map((line) => line.split(" "));
}

const RENAMED_MODULES = readTable("renamed-modules.txt");
const currentPath = (module) => RENAMED_MODULES.reduce((path, [from, to]) => (path === from ? to : path), module);

/** The modules of 0.2.0, the last release whose paths were not internal. `to` is null if a module no longer exists. */
export function releasedModules() {
  return readTable("released-modules.txt").map(([from]) => {
    const to = currentPath(movedTo(from));
    return { from, to: hasSource(to) ? to : null };
  });
}

/** Adds forwarding files and former export names to a build. @param files a map from the path in dist/ to the text */
export function addForwarders(files) {
  const renamed = RENAMED_MODULES.map(([from]) => ({ from, to: currentPath(from) }));
  for (const { from, to } of [...releasedModules(), ...renamed]) {
    if (to === from) continue;
    if (hasSource(from)) throw new Error(`src/${from}.ts has the former path of another module: rename it`);
    if (!files.has(`${to}.js`)) continue;
    const target = JSON.stringify(`./${posix.relative(posix.dirname(from), to)}.js`.replace("./../", "../"));
    files.set(`${from}.js`, `module.exports = require(${target});\n`);
    files.set(`${from}.d.ts`, `export * from ${target};\n`);
  }
  // Newest first, so that an export can be renamed twice.
  for (const [module, from, to] of readTable("renamed-exports.txt").reverse())
    addAlias(files, currentPath(module), from, to);
}

/** The alias goes into the compiled module itself, because a module that has not moved has no forwarding file. */
function addAlias(files, module, from, to) {
  const existingExport = new RegExp(`(exports\\.|\\(exports, "|^export (type|interface) )${from}\\b`, "m");
  for (const [file, alias] of [
    // A type has no value, and `export *` may already have supplied the alias, as a read-only property.
    [`${module}.js`, `if ("${to}" in exports && !("${from}" in exports)) exports.${from} = exports.${to};`],
    [`${module}.d.ts`, `export { ${to} as ${from} } from "./${posix.basename(module)}.js";`],
  ]) {
    if (!files.has(file)) continue;
    if (existingExport.test(files.get(file)))
      throw new Error(`${module} already exports ${from}, which renamed-exports.txt lists as the former name of ${to}`);
    files.set(file, `${files.get(file).trimEnd()}\n${alias}\n`);
  }
}
