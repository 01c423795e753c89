// Runs the test script of an example against this copy of Kontiki. It works in a temporary directory, so nothing is
// installed next to the manual.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join, relative } from "node:path";

const examples = import.meta.dirname;
const kontiki = join(examples, "../..");
const names = readdirSync(examples).filter((name) => existsSync(join(examples, name, "package.json")));
const [name, ...extra] = process.argv.slice(2);
if (!names.includes(name) || extra.length > 0) {
  console.error(`usage: node docs/examples/run.mjs ${names.join("|")}`);
  process.exit(2);
}

const project = mkdtempSync(join(tmpdir(), "kontiki-example-"));
process.on("exit", () => rmSync(project, { recursive: true, force: true, maxRetries: 3 }));

// After a signal, this process waits for the current command to clean up.
let child, interruptedBy;
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(signal, () => {
    interruptedBy = signal;
    child?.kill(signal);
  });
}

async function run(command, args, options) {
  child = spawn(command, args, { cwd: project, stdio: "inherit", ...options });
  const [code] = await once(child, "exit");
  if (interruptedBy) process.exit(128 + constants.signals[interruptedBy]);
  if (code !== 0) process.exit(code ?? 1);
}

// A clone must be built first. An installed package is already built, and lacks this script.
const prepare = join(kontiki, ".ci/build/prepare.mjs");
if (existsSync(prepare)) await run(process.execPath, [prepare, "--to-run"]);

const source = join(examples, name);
cpSync(source, project, { recursive: true, filter: (path) => relative(source, path) !== "node_modules" });
const { dependencies, scripts } = JSON.parse(readFileSync(join(project, "package.json"), "utf8"));
if (dependencies) {
  console.log(`installing ${Object.keys(dependencies).join(", ")}`);
  const flags = ["--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund", "--loglevel=error"];
  await run("npm", ["ci", ...flags], { shell: process.platform === "win32" });
}
mkdirSync(join(project, "node_modules"), { recursive: true });
symlinkSync(kontiki, join(project, "node_modules/kontiki"), "junction");

// Each test script is "node ARGUMENTS". It runs without npm, whose shell would not forward signals.
await run(process.execPath, scripts.test.split(" ").slice(1));
