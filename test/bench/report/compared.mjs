/**
 * Writes the results of a comparison into docs/concepts/raft-or-zookeeper.md. docs/internals/benchmarks.md has the commands.
 *
 *     node test/bench/report/compared.mjs results.json
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { replaceBlock, ROOT } from "./pages.mjs";
import { createRequire } from "node:module";
import { table } from "./table.mjs";

const require = createRequire(import.meta.url);
const { wrapped } = require("../../../dist/platform/base/word-wrap.js");
const { measuredDurationText: durationText } = require("../../../dist/platform/format/durations.js");
const { listed } = require("../../../dist/platform/format/lists.js");
const { readResults } = require("../../../dist/testing/lab/compare/report/read-results.js");
const { summarize } = require("../../../dist/testing/lab/compare/summarize-measurements.js");
const { outcomeNotes } = require("../../../dist/testing/lab/compare/terminal-report.js");
const { failoverTables } = require("../../../dist/testing/lab/compare/summary/failover-tables.js");
const { faultArms } = require("../../../dist/testing/lab/compare/summary/worst-fault-outcome.js");
const {
  ARM_NAMES,
  caseText,
  digits,
  rangeText,
  valueText,
  VERSUS_LEGEND,
  versusText,
} = require("../../../dist/testing/lab/compare/summary/format-values-and-labels.js");

const [file] = process.argv.slice(2);
const results = readResults(readFileSync(file, "utf8"));
if ("wrong" in results) throw new Error(`${file} ${results.wrong}`);
const { conditions, faults } = results;
const summary = summarize(results);
const { arms, compared, rows } = summary;

const names = arms.map((arm) => ARM_NAMES[arm]);

const figure = (row, arm) => {
  const one = row.figures.find((each) => each.arm === arm);
  if (one === undefined) return "-";
  const range = rangeText(one, row.metric.unit);
  return `${valueText(one.median, row.metric.unit)}${range === "" ? "" : ` (${range})`}`;
};
const versus = (row, arm) => {
  const one = row.versus.find((each) => each.arm === arm);
  return one === undefined ? "-" : versusText(one, row.metric);
};
const PUBLISHED = [
  "controller-failover",
  "leader-failover",
  "controlled-shutdown",
  "broker-restart",
  "create-topics",
].concat(["propagation", "bytes", "memory", "idle-cpu", "processes", "effort", "stale-commands"]);
const metrics = table([
  ["", ...names, ...compared.map((arm) => `${ARM_NAMES[arm]} is`)],
  ...rows
    .filter((row) => PUBLISHED.includes(row.metric.id))
    .map((row) => [
      [row.metric.title, caseText(row)].filter((one) => one !== "").join(", "),
      ...arms.map((arm) => figure(row, arm)),
      ...compared.map((arm) => versus(row, arm)),
    ]),
]);
const outcomes = [
  ["Fault", ...faultArms(faults).map((arm) => ARM_NAMES[arm])],
  ...[...new Set(faults.map(({ fault }) => fault))].map((fault) => [
    fault,
    ...faultArms(faults).map((arm) => outcomeNotes(faults, fault, arm).join(", ")),
  ]),
];

const { machine, disk, versions, leases, othersCores, rounds } = conditions;
const day = new Date(conditions.startedAt).toLocaleDateString("en-GB", {
  ...{ day: "numeric", month: "long", year: "numeric", timeZone: "UTC" },
});
const software = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
const waits = [...new Set(leases.map(({ negotiatedMs }) => durationText(negotiatedMs)))];
const paragraphs = [
  `Measured on ${day} with ${listed(software)}. The machine had ${machine.cores} cores, of which other programs used ${digits(othersCores)}. An fsync took ${durationText(disk.p50Ms)}, and the session timeout was ${listed(waits)}. Values are medians of ${rounds} rounds, with the minimum and maximum in parentheses. ${VERSUS_LEGEND}`,
  metrics,
  "The next table shows the longest time without an acknowledged record during each fault, measured once. The coordination service is ZooKeeper, or the other voters. Where administration stops, no admin request succeeded during the fault.",
  table(outcomes, false),
];
const WIDTH = 115;
const laidOut = paragraphs.map((one) => (one.startsWith("|") ? one : wrapped(one, WIDTH).join("\n")));
const [design, probe] = failoverTables(summary, conditions).map(({ head, rows }) => table([head, ...rows]));
const page = join(ROOT, "docs/concepts/raft-or-zookeeper.md");
const blocks = Object.entries({ design, probe, measured: laidOut.join("\n\n") });
writeFileSync(
  page,
  blocks.reduce((text, [name, content]) => replaceBlock(text, name, content), readFileSync(page, "utf8")),
);
