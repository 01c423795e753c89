/** Tests the build on a project of a few files. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const REPOSITORY = resolve(__dirname, "../../..");
const TOOLS = ["typescript", "@typescript", "@types", "rolldown", "preact", "@bokuweb"];
const FILES = {
  ".ci/compat/released-modules.txt": "base/assert\n",
  ".ci/compat/renamed-modules.txt": "",
  ".ci/compat/renamed-exports.txt": "",
  "src/platform/base/assert.ts": "export const answer = [42].map(String);\n",
  "src/testing.ts": 'export { answer } from "./platform/base/assert.js";\n',
  "src/queue.ts": "export const wrong: string = 1;\n",
  "src/console/page/main.tsx": 'console.log("page");\n',
  "src/console/page/failover/main.tsx": 'console.log("failover");\n',
  "src/console/page/icon.svg": "",
  "src/console/page/index.html": "",
};
const MODULES = ["base/assert", "platform/base/assert", "queue", "testing"].flatMap((m) => [`${m}.d.ts`, `${m}.js`]);
const PAGE = ["LICENSE.txt", "icon.svg", "index.html", "page.css", "page.js"].map((name) => `page/${name}`);

function project(tools: readonly string[]) {
  const root = fs.mkdtempSync(join(tmpdir(), "kontiki-small-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  const write = (path: string, text: string) => {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    fs.writeFileSync(at(path), text);
  };
  const configs = ["package.json", "tsconfig.json", "tsconfig.build.json", "src/console/page/tsconfig.json"];
  for (const path of [...configs, ".ci/build", ".ci/compat"])
    fs.cpSync(join(REPOSITORY, path), at(path), { recursive: true });
  for (const [path, text] of Object.entries(FILES)) write(path, text);
  fs.mkdirSync(at("node_modules"));
  for (const name of tools) fs.symlinkSync(join(REPOSITORY, "node_modules", name), at(`node_modules/${name}`), "dir");
  return {
    at,
    write,
    read: (path: string) => fs.readFileSync(at(path), "utf8"),
    build: () => spawnSync(process.execPath, [".ci/build/build.mjs"], { cwd: root, encoding: "utf8" }),
    built: () =>
      fs
        .readdirSync(at("dist"), { recursive: true, encoding: "utf8" })
        .filter((name) => fs.statSync(at(`dist/${name}`)).isFile())
        .sort(),
  };
}

test("dist/ follows the sources, and keeps nothing of an earlier build", () => {
  const { at, write, read, build, built } = project(TOOLS);
  const all = [...MODULES, ...PAGE, "failover-page.html", "zstd-wasm.js"].sort();
  expect(build()).toMatchObject({ status: 0, stdout: "", stderr: "" });
  expect(built()).toEqual(all);
  expect(read("dist/platform/base/assert.d.ts")).toContain("answer: string[]");
  expect(read("dist/testing.js")).toContain("[42]"); // the bundle

  const stampedMs = () => fs.statSync(at("node_modules/.cache/build-stamp")).mtimeMs;
  const before = stampedMs();
  expect(build().status).toBe(0);
  expect(stampedMs()).toBe(before);

  for (const name of [".tsbuildinfo", "queue.js.map", "_virtual/runtime.js", "queue.js"]) write(`dist/${name}`, "old");
  expect(build().status).toBe(0);
  expect(built()).toEqual(all);
  expect(fs.existsSync(at("dist/_virtual"))).toBe(false);
  expect(read("dist/queue.js")).toContain("wrong");

  fs.chmodSync(at("dist/queue.js"), 0o700);
  write("src/queue.ts", "export const changed = 1;\n");
  expect(build().status).toBe(0);
  expect(read("dist/queue.js")).toContain("changed");
  expect(fs.statSync(at("dist/queue.js")).mode & 0o777).toBe(0o700);

  write("src/queue.ts", "export const = 1;\n");
  expect(build()).toMatchObject({ status: 1, stdout: "", stderr: expect.stringContaining("src/queue.ts") as string });
  expect(read("dist/queue.js")).toContain("changed");
});

test("without compiler and bundler binaries, the build emits all modules and reports what is missing", () => {
  const { read, build, built } = project(["typescript", "@types"]);
  const { status, stderr } = build();
  expect(stderr).toMatch(/version 6 runs[^]*the console has no page/);
  expect(status).toBe(0);
  expect(built()).toEqual(MODULES);
  expect(read("dist/platform/base/assert.d.ts")).toContain("answer: string[]");
});

test("renamed modules, values and types keep their former names, which cannot be reused", () => {
  const { at, write, build } = project(TOOLS);
  const node = (...args: string[]) => spawnSync(process.execPath, args, { cwd: at("."), encoding: "utf8" });
  for (const module of ["platform/base/new", "unmoved"])
    write(`src/${module}.ts`, "export const third = 3;\nexport type New<T> = T[];\n");
  expect(build().status).toBe(0);

  const renames = ["first second", "second third", "Old New"];
  write(".ci/compat/released-modules.txt", "base/old\nunmoved\n");
  write(".ci/compat/renamed-modules.txt", "platform/base/old platform/base/new\n");
  write(".ci/compat/renamed-exports.txt", renames.map((r) => `platform/base/old ${r}\nunmoved ${r}\n`).join(""));
  expect(build().status).toBe(0);

  const program = ["base/old", "platform/base/old", "unmoved"].map(
    (path, i) => `import { first as value${i}, type Old as Type${i} } from "./dist/${path}.js";
      console.log(...([value${i}] satisfies Type${i}<3>));`,
  );
  for (const file of ["user.mts", "user.cts"]) write(file, program.join("\n"));
  const compiled = node(".ci/build/tsc.mjs", "--ignoreConfig", "--module", "node20", "user.mts", "user.cts");
  expect(compiled).toMatchObject({ status: 0, stdout: "" });
  for (const file of ["user.mjs", "user.cjs"]) expect(node(file).stdout).toBe("3\n3\n3\n");

  write("src/unmoved.ts", "export const third = 3;\nexport const first = 1;\n");
  expect(build().stderr).toContain("unmoved already exports first");
  write("src/platform/base/old.ts", "export {};\n");
  expect(build().stderr).toContain("src/platform/base/old.ts has the former path of another module");
});
