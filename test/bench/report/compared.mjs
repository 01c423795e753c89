/**
 * The measured part of docs/concepts/raft-or-zookeeper.md, from the results of a comparison:
 *
 *     kontiki compare --zookeeper auto --full --out results.json
 *     node test/bench/report/compared.mjs results.json | node test/bench/report/into-page.mjs docs/concepts/raft-or-zookeeper.md measured
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { table } from "./table.mjs";

const require = createRequire(import.meta.url);
const { wrapped } = require("../../../dist/platform/base/word-wrap.js");
const { measuredDurationText: durationText } = require("../../../dist/platform/format/durations.js");
const { listed } = require("../../../dist/platform/format/lists.js");
const { readResults } = require("../../../dist/testing/lab/compare/report/read-results.js");
const { DECIDING_ROUNDS, summarize } = require("../../../dist/testing/lab/compare/summarize-measurements.js");
const { outcomeNotes } = require("../../../dist/testing/lab/compare/terminal-report.js");
const { conclusionsOf } = require("../../../dist/testing/lab/compare/summary/conclusions.js");
const { faultArms } = require("../../../dist/testing/lab/compare/summary/worst-fault-outcome.js");
const {
  ARM_NAMES,
  caseText,
  digits,
  rangeText,
  valueText,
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
  return one === undefined ? "-" : versusText(one);
};
const metrics = table([
  ["", ...names, ...compared.map((arm) => `${ARM_NAMES[arm]} is`)],
  ...rows.map((row) => [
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
  `Measured on ${day} with \`kontiki compare --full\`, using ${listed(software)}. The machine had ${machine.cores} cores, of which other programs used ${digits(othersCores)}. A write with fsync took ${durationText(disk.p50Ms)}, and the session timeout was ${listed(waits)}.${arms.includes("zookeeper-design") ? ` "${ARM_NAMES["zookeeper-design"]}" is ZooKeeper mode with Kontiki's built-in ZooKeeper server.` : ""}`,
  `Values are medians of up to ${rounds} rounds, with the minimum and maximum in parentheses. A tie is reported only if the ranges overlap. Ranges that do not overlap count as a difference after at least ${DECIDING_ROUNDS} rounds.`,
  metrics,
  conclusionsOf(results, summary).join(" "),
  faults.some(({ round }) => round > 1)
    ? "The next table shows the longest write pause during each fault, as the median and the worst result of all rounds. Counts of lost records are totals over all rounds."
    : "The next table shows the longest write pause during each fault. Each fault was measured once.",
  table(outcomes, false),
  '"Cut off" means isolated by a network partition. "Ends with the fault" means that at least one partition remained unavailable for writes until the fault ended. "Administration stops" means that admin requests did not succeed during the fault.',
];
const WIDTH = 115;
const laidOut = paragraphs.map((one) => (one.startsWith("|") ? one : wrapped(one, WIDTH).join("\n")));
process.stdout.write(`${laidOut.join("\n\n")}\n`);
