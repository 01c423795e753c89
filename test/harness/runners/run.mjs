/**
 * The package as `npm pack` makes it, in the sample project of each test runner. Needs `npm run build`, and the npm registry.
 *
 *     node test/harness/runners/run.mjs [text...]   only the rows whose names have one of these texts
 *     --work FOLDER                         keeps the installation there, for the next run
 *     KONTIKI_CI_COUNTS=FILE                takes a line "passed failed skipped" at the end, for .ci/run
 *
 * A row passes if its runner ends by itself with the expected result, and leaves no folder of ours. A runner that cannot be installed is skipped.
 */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "../../bench/arguments.mjs";
import { collectLogsUntilExit, logPath, logWriter } from "../../node-logs.mjs";
import { ROWS } from "./rows.mjs";

const ROW_MAX_MS = 90_000;
const INSTALL_MAX_MS = 300_000;
/** For the removal of a folder whose process was killed. */
const CLEAN_MAX_MS = 3_000;
const AT_ONCE = 2;

const { values, positionals } = parseArgs({ allowPositionals: true, options: { work: { type: "string" } } });
const rows = ROWS.filter(({ name }) => positionals.length === 0 || positionals.some((text) => name.includes(text)));
for (const text of positionals)
  if (!rows.some(({ name }) => name.includes(text))) throw new Error(`no row has "${text}" in its name`);
const work = resolve(values.work ?? fs.mkdtempSync(join(tmpdir(), "kontiki-runners-")));
if (values.work === undefined) process.on("exit", () => fs.rmSync(work, { recursive: true, force: true }));

/** @returns its exit code, null if it had to be killed, and all that it has printed */
function run([command, ...given], { cwd, env = {}, maxMs }) {
  return new Promise((resolve) => {
    const quiet = { NO_COLOR: "1", KAFKAJS_NO_PARTITIONER_WARNING: "1", DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
    const options = { cwd, env: { ...process.env, ...quiet, ...env }, stdio: ["ignore", "pipe", "pipe"] };
    const child = spawn(command, given, { ...options, detached: true });
    const late = setTimeout(() => process.kill(-child.pid, "SIGKILL"), maxMs);
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
    child.on("error", (error) => (output += error.message));
    child.on("close", (code) => (clearTimeout(late), resolve({ code, output })));
  });
}

/** One installation for all samples, which are its workspaces. @returns false if the runners cannot be had */
async function install() {
  const npm = (cwd, ...given) => run(["npm", ...given, "--ignore-scripts"], { cwd, maxMs: INSTALL_MAX_MS });
  const must = ({ code, output }) => assertOk(code === 0, output) ?? output;
  fs.cpSync(import.meta.dirname, work, { recursive: true });
  for (const kind of ["mts", "cts"]) fs.copyFileSync(join(work, "types/shop.ts"), join(work, `types/shop.${kind}`));
  const packed = must(await npm(join(import.meta.dirname, "../../.."), "pack", "--silent", "--pack-destination", work));
  fs.rmSync(join(work, "node_modules/kontiki"), { recursive: true, force: true });
  const file = `./${packed.trim().split("\n").at(-1)}`;
  const installed = await npm(work, "install", "--no-save", "--no-audit", "--no-fund", "--prefer-offline", file);
  if (installed.code === 0) return true;
  assertOk(
    installed.code === null || /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ETIMEDOUT|E40[34]/.test(installed.output),
    installed.output,
  );
  console.log(installed.output);
  return false;
}

function assertOk(holds, output) {
  if (!holds) throw new Error(`the package cannot be packed or installed:\n${output}`);
}

/** @returns how to start a sample's runner, and its version; null if it is not installed */
function runnerOf({ sample, runner }) {
  if (runner === "node") return { command: [process.execPath], version: process.versions.node };
  const folders = createRequire(join(work, sample, "package.json")).resolve.paths(runner);
  const manifest = folders
    .map((folder) => join(folder, runner, "package.json"))
    .find((file) => file.startsWith(work) && fs.existsSync(file));
  if (manifest === undefined) return null;
  const { version, bin } = JSON.parse(fs.readFileSync(manifest, "utf8"));
  const scope = { bun: "@oven", deno: "@deno" }[runner]; // without install scripts, their programs stay in the package of the platform
  if (scope === undefined) {
    const script = typeof bin === "string" ? bin : Object.values(bin)[0];
    return { command: [process.execPath, join(dirname(manifest), script)], version };
  }
  const below = join(work, "node_modules", scope);
  const files = fs.existsSync(below) ? fs.readdirSync(below, { recursive: true }) : [];
  const program = files.sort().find((name) => name.endsWith(`/${runner}`));
  return program === undefined ? null : { command: [join(below, program)], version };
}

async function check(row, { command }) {
  const temporary = fs.mkdtempSync(join(work, "tmp-"));
  const env = {
    TMPDIR: temporary,
    DENO_DIR: join(work, "deno-cache"),
    TEST_KONTIKI_LOG_FILE: logPath(row.name),
    ...row.env,
  };
  const { code, output } = await run([...command, ...row.given], {
    cwd: join(work, row.sample),
    env,
    maxMs: ROW_MAX_MS,
  });
  const left = () => fs.readdirSync(temporary).filter((name) => name.startsWith("kontiki"));
  for (let waitedMs = 0; left().length > 0 && waitedMs < CLEAN_MAX_MS; waitedMs += 50) await sleep(50);
  const wrong = [
    code === null && "it did not end by itself",
    code !== null && (code === 0) !== (row.fails === undefined) && `exit code ${code}`,
    row.fails !== undefined && !output.includes(row.fails) && `it did not say "${row.fails}"`,
    /did not exit|open handle|after the Jest environment/.test(output) && "something was still running",
    left().length > 0 && `left behind: ${left()}`,
  ].filter(Boolean);
  if (wrong.length > 0) console.log(`${output.slice(-6_000)}\nFAILED: ${row.name}: ${wrong.join("; ")}\n`);
  if (wrong.length > 0) logWriter(`${row.name} output`)(output);
  else fs.rmSync(logPath(row.name), { force: true });
  return wrong.length === 0 ? "ok" : "FAILED";
}

collectLogsUntilExit("runners");
const began = performance.now();
const seconds = (since) => ((performance.now() - since) / 1_000).toFixed(1);
const isInstalled = await install();
console.log(`packed and installed in ${seconds(began)} s`);
const results = new Map();
const waiting = rows.values();
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (const row of waiting) {
      const [since, runner] = [performance.now(), isInstalled ? runnerOf(row) : null];
      const result = runner === null ? "skipped" : await check(row, runner);
      results.set(row, { result, version: runner?.version ?? "cannot be installed", took: seconds(since) });
    }
  }),
);

const width = Math.max(...rows.map(({ name }) => name.length));
for (const row of rows) {
  const { result, version, took } = results.get(row);
  console.log(`${result.padEnd(8)} ${row.name.padEnd(width)}  ${version.padEnd(8)} ${took.padStart(5)} s`);
}
const [passed, failed, skipped] = ["ok", "FAILED", "skipped"].map(
  (kind) => [...results.values()].filter(({ result }) => result === kind).length,
);
console.log(`test runners: ${passed} checks passed, ${failed} failed, ${skipped} skipped, in ${seconds(began)} s`);
if (process.env.KONTIKI_CI_COUNTS) fs.appendFileSync(process.env.KONTIKI_CI_COUNTS, `${passed} ${failed} ${skipped}\n`);
process.exitCode = failed === 0 ? 0 : 1;
