/** A clone is all that a contributor has, so no file may depend on a directory named "shared" next to it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { filesIn, ROOT, text } from "./docs/files.js";

const SIBLING = /\.\.(\/|["'], ["'])shared(?![\w-]|\.\w)/;

test("no file refers to a shared directory outside the repository", () => {
  const directories = [".ci", ".github", "deploy", "docs", "proto", "src", "test"];
  const files = directories.filter((name) => existsSync(join(ROOT, name))).flatMap(filesIn);
  files.push("README.md", "package.json", "eslint.config.mjs", "tsconfig.json", "tsconfig.build.json");
  expect(files.filter((file) => SIBLING.test(text(file)))).toEqual([]);
});

test("the check finds paths and path segments, but not a module of that name", () => {
  const samples = ["/shared/bench", '", "shared"', "/shared.", "/shared.js", "/shared-state"];
  expect(samples.map((rest) => SIBLING.test(`..${rest}`))).toEqual([true, true, true, false, false]);
});
