/**
 * `exports` allowed users to import any file in dist/, so every path from the bcfcd22 build must still resolve to its
 * module.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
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
