/**
 * `exports` allowed users to import any file in dist/, so every path from the bcfcd22 build must still resolve to its
 * module.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";

const ROOT = resolve(__dirname, "../../..");
/** Entry points: loading one of these modules starts a process's or a thread's work. */
const PROGRAMS = [
  "app/controller-thread",
  "console/thread",
  "cli/image/main",
  "lab/nodes/cold-standby",
  "lab/nodes/metadata-process",
];

const run = (program: string): unknown =>
  JSON.parse(execFileSync(process.execPath, ["--input-type=module"], { input: program, cwd: ROOT, encoding: "utf8" }));

const modules = run(`
  import { releasedModules } from "./.ci/compat/forward.mjs";
  console.log(JSON.stringify(releasedModules()));
`) as readonly { readonly from: string; readonly to: string | null }[];
const kept = modules.filter(({ to }) => to !== null);

test("an old path resolves to the same module as the new path, with both require and import", () => {
  const wrong = run(`
    import { createRequire } from "node:module";
    import { releasedModules } from "./.ci/compat/forward.mjs";
    const require = createRequire(import.meta.url);
    const wrong = [];
    for (const { from, to } of releasedModules()) {
      if (to === null || ${JSON.stringify(PROGRAMS)}.includes(from)) continue;
      const [now, imported] = [require("./dist/" + to + ".js"), await import("kontiki/dist/" + from + ".js")];
      const hasAllNames = Object.keys(now).every((name) => name in imported);
      if (require("kontiki/dist/" + from) !== now || !hasAllNames) wrong.push(from);
    }
    console.log(JSON.stringify(wrong));
    process.exit();
  `);
  expect(kept.length).toBeGreaterThan(1_400);
  expect(wrong).toEqual([]);
});

test("an old path has type declarations that forward to the new path", () => {
  const leadsThere = ({ from, to }: (typeof kept)[number]) => {
    const [, target = ""] =
      /^export \* from "(.*)\.js";\n$/.exec(readFileSync(join(ROOT, `dist/${from}.d.ts`), "utf8")) ?? [];
    return (
      resolve(ROOT, "dist", from, "..", target) === join(ROOT, `dist/${to}`) &&
      existsSync(join(ROOT, `dist/${to}.d.ts`))
    );
  };
  expect(kept.filter((module) => module.from !== module.to && !leadsThere(module))).toEqual([]);
});

test("scripts that run as child processes still exist at their released paths in dist", () => {
  expect(PROGRAMS.filter((name) => !existsSync(join(ROOT, `dist/${name}.js`)))).toEqual([]);
});

const released = readFileSync(join(__dirname, "released-exports.txt"), "utf8")
  .split("\n")
  .filter((line) => /^\w/.test(line))
  .map((line) => {
    const [path = "", ...names] = line.split(" ");
    return { path, names };
  });

test("each value that 0.2.0 exported is still available through require and import", () => {
  const missing = run(`
    import { createRequire } from "node:module";
    const require = createRequire(import.meta.url);
    const missing = [];
    for (const { path, names } of ${JSON.stringify(released.filter(({ path }) => !PROGRAMS.includes(path)))}) {
      const [required, imported] = [require("kontiki/dist/" + path), await import("kontiki/dist/" + path)];
      for (const name of names.filter((name) => !name.startsWith("type:")))
        if (required[name] === undefined || imported[name] === undefined) missing.push(path + " " + name);
    }
    console.log(JSON.stringify(missing));
    process.exit();
  `);
  expect(released.length).toBeGreaterThan(1_400);
  expect(missing).toEqual([]);
});

test("each value and type that 0.2.0 exported still has a type declaration", () => {
  const fileOf = (path: string) => join(ROOT, `dist/${path}.d.ts`);
  const files = released.map(({ path }) => fileOf(path));
  const program = ts.createProgram(files, { module: ts.ModuleKind.Node20, noLib: true, types: [] });
  const checker = program.getTypeChecker();
  const resolves = (symbol: ts.Symbol) =>
    (symbol.flags & ts.SymbolFlags.Alias) === 0 || !checker.isUnknownSymbol(checker.getAliasedSymbol(symbol));
  const missing = released.flatMap(({ path, names }) => {
    const file = program.getSourceFile(fileOf(path));
    const module = file && checker.getSymbolAtLocation(file);
    if (module === undefined) return [path];
    const declared = checker.getExportsOfModule(module).flatMap((symbol) => (resolves(symbol) ? [symbol.name] : []));
    return names.filter((name) => !declared.includes(name.replace("type:", ""))).map((name) => `${path} ${name}`);
  });
  expect(missing).toEqual([]);
});
