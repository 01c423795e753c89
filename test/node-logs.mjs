/**
 * Keeps the logs of nodes when a test fails. Logs go straight to a directory outside the test's own, which is removed
 * only after success, so they also survive a timeout or a killed harness.
 *
 *   TEST_KONTIKI_LOGS       parent of these directories; `.ci/run` points it into its reports (default: the temp directory)
 *   TEST_KONTIKI_LOG_DIR    the directory of the running test, inherited by its child processes
 *
 *   node test/node-logs.mjs DIRECTORY...    prints the path and the last lines of the logs there
 */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";

const TAIL = { files: 8, lines: 8, columns: 300 };

const safeName = (name) => name.replaceAll(/[^\w.-]+/g, "-").slice(0, 100);

/** Starts collecting for a test. @returns a function that ends it: it reports the logs of a failure, or removes them */
export function collectLogs(name) {
  const parent = process.env.TEST_KONTIKI_LOGS ?? tmpdir();
  fs.mkdirSync(parent, { recursive: true });
  const directory = fs.mkdtempSync(join(parent, `logs-${safeName(name)}-`));
  process.env.TEST_KONTIKI_LOG_DIR = directory;
  return (hasFailed) => {
    if (process.env.TEST_KONTIKI_LOG_DIR === directory) delete process.env.TEST_KONTIKI_LOG_DIR;
    const report = hasFailed ? logReport(directory) : "";
    if (report === "") fs.rmSync(directory, { recursive: true, force: true });
    else console.error(report);
  };
}

/** Collects for a whole script, whose exit code tells whether it failed. */
export function collectLogsUntilExit(name) {
  const end = collectLogs(name);
  process.on("exit", (code) => end(code !== 0));
}

/** @returns null if no test is collecting */
export function logPath(name) {
  const directory = process.env.TEST_KONTIKI_LOG_DIR;
  return directory === undefined ? null : join(directory, `${safeName(name)}.log`);
}

/** @returns a function that appends to the named log */
export function logWriter(name) {
  const path = logPath(name);
  return (text) => {
    // A node may still write after its test has passed and the directory is gone.
    if (path !== null && fs.existsSync(dirname(path))) fs.appendFileSync(path, text);
  };
}

/** Opens a log for appending. `path` becomes a link to the collected file, so the harness may read and remove it. */
export function openLogFile(path) {
  const kept = logPath(`${basename(dirname(path))}-${basename(path, ".log")}`);
  if (kept !== null && !fs.existsSync(path)) fs.symlinkSync(kept, path);
  return fs.openSync(path, "a");
}

/** Copies a child's piped output. A "data" listener would start the flow and take output from later readers. */
export function recordOutput(name, child) {
  const write = logWriter(`${child.pid}-${name}`);
  for (const stream of [child.stdout, child.stderr].filter(Boolean)) {
    const push = stream.push.bind(stream);
    stream.push = (chunk, encoding) => {
      if (chunk !== null) write(chunk);
      return push(chunk, encoding);
    };
  }
}

/** The path, and the last lines of the most recently written logs. Empty if there are no logs. */
export function logReport(directory) {
  const paths = fs.readdirSync(directory).flatMap((name) => (name.endsWith(".log") ? join(directory, name) : []));
  if (paths.length === 0) return "";
  const newest = paths.sort((a, b) => fs.statSync(a).mtimeMs - fs.statSync(b).mtimeMs).slice(-TAIL.files);
  const tails = newest.flatMap((path) => {
    const lines = fs.readFileSync(path, "utf8").trimEnd().split("\n").slice(-TAIL.lines);
    return [`  ${basename(path)}:`, ...lines.map((line) => `    ${line.slice(0, TAIL.columns)}`)];
  });
  return [`node logs are kept in ${directory}`, ...tails].join("\n");
}

if (process.argv[1] === import.meta.filename)
  for (const directory of process.argv.slice(2)) console.log(logReport(directory));
