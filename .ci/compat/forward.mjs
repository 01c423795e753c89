// `exports` lets people import any file of dist/. So a module of a released build that has moved leaves a file at its old path, which forwards to the new one.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix, resolve } from "node:path";
import { movedTo } from "./moves.mjs";

const root = resolve(import.meta.dirname, "../..");
const hasSource = (module) => existsSync(join(root, "src", `${module}.ts`));

/** The modules of commit bcfcd22, the last build that did not call its paths internal. `to` is null for one that was merged away. */
export function releasedModules() {
  return readFileSync(join(root, ".ci/compat/released-modules.txt"), "utf8")
    .trimEnd()
    .split(/\r?\n/)
    .map((from) => ({ from, to: hasSource(movedTo(from)) ? movedTo(from) : null }));
}

/** Modules that were first released after bcfcd22 and have been renamed since. */
const RENAMED = [
  { from: "broker/log/journal/held-room", to: "broker/log/journal/space-reservation" },
  { from: "controller/raft/core/patience", to: "controller/raft/core/timeouts" },
];

export function writeForwarders() {
  for (const { from, to } of [...releasedModules(), ...RENAMED.filter(({ to }) => hasSource(to))]) {
    if (to === from) continue;
    if (hasSource(from))
      throw new Error(`src/${from}.ts has the path of another module of a released build: rename it`);
    if (to === null) continue;
    const target = JSON.stringify(`./${posix.relative(posix.dirname(from), to)}.js`.replace("./../", "../"));
    write(`${from}.js`, `module.exports = require(${target});\n`);
    write(`${from}.d.ts`, `export * from ${target};\n`);
  }
}

function write(name, text) {
  const file = join(root, "dist", name);
  if (existsSync(file) && readFileSync(file, "utf8") === text) return;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
