// Ends `.ci/run`: reads what its steps have left in a folder, and prints their times, the slowest test files, what was
// skipped, what failed, and the counts. The exit code is that of the whole run.
//
//   node .ci/checks/summary.mjs FOLDER
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { logReport } from "../../test/node-logs.mjs";
import { SKIPS } from "./skips.mjs";

const SLOWEST = 20;
/** Failures per step whose last log lines are printed. The others only get their path. */
const LOG_TAILS = 2;
const folder = process.argv[2];
const read = (name) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), "utf8") : "");
const linesOf = (name) => read(name).split("\n").filter(Boolean);
const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
const shortName = (file) => file.name.slice(file.name.lastIndexOf("/test/") + 1);

/** A step that was killed has no end and no exit code, and so has failed. */
function readStep(name) {
  const [began, ended, code] = read(`${name}.step`).split(" ").map(Number);
  const counts = linesOf(`${name}.counts`).map((line) => line.split(" ").map(Number));
  const [passed, failed, skipped] = [0, 1, 2].map((column) => sum(counts.map((line) => line[column])));
  const files = JSON.parse(read(`${name}.json`) || "{}").testResults ?? [];
  return {
    name,
    began,
    ended,
    cpuSeconds: sum((linesOf(`${name}.cpu`).at(-1) ?? "0").split(" ").map(Number)),
    ok: code === 0,
    checks: { passed, failed, skipped },
    files,
    log: linesOf(`${name}.log`),
  };
}

/** A step counts its skipped checks and names them in lines, one of which may stand for several. */
function skippedChecks({ name, checks, log }) {
  const lines = log.filter((line) => /^skipped\b|nothing was tried/.test(line));
  return Array.from({ length: checks.skipped }, (_, i) => ({
    where: name,
    name: lines[i] ?? lines.at(-1) ?? "unnamed",
  }));
}

/** @returns how many of the skipped each entry of the list stands for, and those that none does */
function matchSkips(skipped) {
  const listed = new Map();
  const unlisted = [];
  for (const { where, name } of skipped) {
    const entry = SKIPS.find(
      (skip) => `/${where}`.endsWith(`/${skip.in}`) && skip.name.test(name) && (listed.get(skip) ?? 0) < skip.most,
    );
    if (entry === undefined) unlisted.push(`${where}: ${name}`);
    else listed.set(entry, (listed.get(entry) ?? 0) + 1);
  }
  return { listed, unlisted };
}

function printFailures({ log, files }) {
  const isNearFailure = (_, i) => log.slice(i, i + 13).some((line) => line.startsWith("FAILED"));
  for (const line of log.filter(isNearFailure).slice(-40)) console.log(line.slice(0, 300));
  const head = (text) => text.split("\n").slice(0, 12).join("\n");
  for (const file of files) {
    if (file.message) console.log(`FAILED ${shortName(file)}: ${head(file.message)}`);
    for (const { status, fullName, failureMessages } of file.assertionResults)
      if (status === "failed")
        console.log(`FAILED ${shortName(file)}: ${fullName}\n${head(failureMessages.join("\n"))}`);
  }
}

function printNodeLogs({ name }) {
  const parent = join(folder, `${name}.logs`);
  const reports = readdirSync(parent)
    .map((directory) => logReport(join(parent, directory)))
    .filter(Boolean);
  reports.forEach((report, i) => console.log(i < LOG_TAILS ? report : report.split("\n")[0]));
}

const steps = readdirSync(folder)
  .filter((name) => name.endsWith(".step"))
  .map((name) => readStep(name.slice(0, -".step".length)))
  .sort((a, b) => a.began - b.began);
for (const { name, began, ended, cpuSeconds } of steps)
  console.log(`  ${name}: from ${began} to ${ended ?? "?"} s, ${cpuSeconds} s of CPU`);

const files = steps.flatMap((step) => step.files);
const seconds = (file) => (file.endTime - file.startTime) / 1_000;
console.log("slowest test files:");
for (const file of files.toSorted((a, b) => seconds(b) - seconds(a)).slice(0, SLOWEST))
  console.log(`${seconds(file).toFixed(0).padStart(6)} s  ${shortName(file)}`);

const tests = files.flatMap((file) =>
  file.assertionResults.map(({ status, fullName }) => ({ status, where: shortName(file), name: fullName })),
);
const withStatus = (wanted) => tests.filter(({ status }) => status === wanted).length;
const skippedTests = tests.filter(({ status }) => status !== "passed" && status !== "failed");
const { listed, unlisted } = matchSkips([...skippedTests, ...steps.flatMap(skippedChecks)]);
console.log("skipped, as .ci/checks/skips.mjs lists:");
for (const [skip, count] of listed) console.log(`${String(count).padStart(6)} in ${skip.in}: ${skip.why}`);

// What is wrong stands at the end, where nobody has to look for it.
for (const line of unlisted) console.log(`FAILED: skipped, and not listed in .ci/checks/skips.mjs: ${line}`);
const broken = steps.filter((step) => !step.ok);
broken.forEach(printNodeLogs);
if (broken.length + unlisted.length > 0) console.log(`the reports are kept in ${folder}`);
if (broken.length > 0) console.log(`steps that failed: ${broken.map((step) => step.name).join(", ")}`);
broken.forEach(printFailures);

const checks = (kind) => sum(steps.map((step) => step.checks[kind]));
console.log(
  `tests: ${withStatus("passed")} passed, ${withStatus("failed")} failed, ${skippedTests.length} skipped; ` +
    `checks: ${checks("passed")} passed, ${checks("failed")} failed, ${checks("skipped")} skipped`,
);
// Failed steps without a count of their own, or unlisted skips, count as one failure.
const failed = withStatus("failed") + checks("failed") || Number(broken.length + unlisted.length > 0);
console.log(
  `${withStatus("passed") + checks("passed")} passed, ${failed} failed, ${skippedTests.length + checks("skipped")} skipped`,
);
process.exitCode = failed === 0 ? 0 : 1;
