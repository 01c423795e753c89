/**
 * The picture and the six rows that docs/concepts/raft-or-zookeeper.md leads with, from the results of one comparison or of several:
 *
 *     node test/bench/report/compared-first.mjs docs/images/raft-or-zookeeper.svg results.json... |
 *       node test/bench/report/into-page.mjs docs/concepts/raft-or-zookeeper.md first
 */
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename } from "node:path";
import { table } from "./table.mjs";

const require = createRequire(import.meta.url);
const { wrapped } = require("../../../dist/platform/base/word-wrap.js");
const { measuredDurationText: durationText } = require("../../../dist/platform/format/durations.js");
const { listed } = require("../../../dist/platform/format/lists.js");
const { readResults } = require("../../../dist/testing/lab/compare/report/read-results.js");
const { FAULT_ARMS } = require("../../../dist/testing/lab/compare/benchmark-result-types.js");
const { median } = require("../../../dist/testing/lab/compare/summary/statistics.js");
const { ARM_NAMES, digits } = require("../../../dist/testing/lab/compare/summary/format-values-and-labels.js");
const { gapsMs } = require("../../../dist/testing/lab/compare/summary/worst-fault-outcome.js");

const [image, ...files] = process.argv.slice(2);
if (!image?.endsWith(".svg") || files.length === 0) throw new Error("usage: compared-first.mjs IMAGE.svg RESULTS...");
const runs = files.map((file) => {
  const results = readResults(readFileSync(file, "utf8"));
  if ("wrong" in results) throw new Error(`${file} ${results.wrong}`);
  return results;
});
const conditions = runs.map((run) => run.conditions);
if (new Set(conditions.map(({ profile }) => profile)).size > 1) throw new Error("the files differ in their profile");
const faults = runs.flatMap((run) => run.faults);
const measurements = runs.flatMap((run) => run.measurements).filter(({ without }) => without === null);

const gaps = (fault) => (arm) => gapsMs(faults, fault, arm);
const times = (metric, isWanted) => (arm) =>
  measurements.filter((one) => one.arm === arm && one.metric === metric && isWanted(one)).map(({ value }) => value);
const ROWS = [
  [
    "Write pause: the controller\u2019s machine is isolated",
    gaps("controller\u2019s machine cut off from all servers"),
  ],
  [
    "Write pause: the controller cannot reach the quorum or ZooKeeper",
    gaps("controller cut off from the coordination service, both ways"),
  ],
  ["Write pause: the controller is frozen", gaps("controller frozen")],
  ["Failover: the controller is killed, 100 partitions", times("controller-failover", (one) => one.partitions === 100)],
  ["Metadata propagation: one change", times("propagation", (one) => one.case === "one change")],
  ["Metadata propagation: 5,000 partitions", times("propagation", (one) => one.case.startsWith("burst"))],
];
const arms = FAULT_ARMS.filter((arm) => ROWS.some(([, of]) => of(arm).length > 0));
const rows = ROWS.map(([title, of]) => {
  const figures = arms.flatMap((arm) => {
    const values = of(arm);
    return values.length === 0
      ? []
      : [{ arm, middle: median(values), worst: Math.max(...values), count: values.length }];
  });
  if (figures.length === 0) throw new Error(`not measured: ${title}`);
  return { title, figures };
});

const COLOURS = { raft: "#0066b3", "raft-separate": "#6a4fc4", zookeeper: "#b84a00", "zookeeper-design": "#00775a" };
const PLOT = { width: 760, left: 190, right: 620, top: 28, line: 17, gap: 30 };

/** A line for each arm, named so that no colour is needed: a dot at the median, and a stroke to the worst. */
function picture() {
  const all = rows.flatMap(({ figures }) => figures.flatMap(({ middle, worst }) => [middle, worst]));
  const log = (ms) => Math.log10(Math.max(ms, 0.1));
  const [from, to] = [Math.floor(log(Math.min(...all))), Math.floor(log(Math.max(...all))) + 1];
  const x = (ms) => Math.round(PLOT.left + ((log(ms) - from) / (to - from)) * (PLOT.right - PLOT.left));
  const marks = [];
  let y = PLOT.top - 10;
  for (const { title, figures } of rows) {
    y += PLOT.gap;
    marks.push(
      `<text x="8" y="${y}" font-weight="600" stroke="#fff" stroke-width="4" paint-order="stroke">${title}</text>`,
    );
    for (const { arm, middle, worst } of figures) {
      y += PLOT.line;
      const label = `${durationText(middle)}${worst > middle ? `, worst ${durationText(worst)}` : ""}`;
      marks.push(
        `<g fill="${COLOURS[arm]}"><text x="20" y="${y}">${ARM_NAMES[arm]}</text>` +
          `<path d="M${x(middle)} ${y - 4}H${x(worst)}" stroke="${COLOURS[arm]}" stroke-width="2"/>` +
          `<circle cx="${x(middle)}" cy="${y - 4}" r="4"/><text x="${x(worst) + 9}" y="${y}">${label}</text></g>`,
      );
    }
  }
  const grid = Array.from({ length: to - from + 1 }, (_, i) => 10 ** (from + i)).map(
    (ms) =>
      `<path d="M${x(ms)} ${PLOT.top}V${y + 8}" stroke="#d5dae0"/><text x="${x(ms)}" y="${PLOT.top - 8}" text-anchor="middle" fill="#59636e">${durationText(ms)}</text>`,
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${PLOT.width} ${y + 16}" font-family="sans-serif" font-size="12" fill="#1c2128">`,
    `<rect width="100%" height="100%" fill="#fff"/>`,
    ...grid,
    ...marks,
    "</svg>\n",
  ].join("\n");
}

function cell(figures, arm) {
  const one = figures.find((each) => each.arm === arm);
  if (one === undefined) return "-";
  return `${durationText(one.middle)}${one.count > 1 ? ` (worst of ${one.count}: ${durationText(one.worst)})` : ""}`;
}

const distinct = (of) => listed([...new Set(conditions.flatMap(of))]);
const DAY = { day: "numeric", month: "long", year: "numeric", timeZone: "UTC" };
const days = distinct(({ startedAt }) => new Date(startedAt).toLocaleDateString("en-GB", DAY));
const software = distinct(({ versions }) => Object.entries(versions).map((one) => one.join(" ")));
const leases = distinct((one) => one.leases.map(({ negotiatedMs }) => durationText(negotiatedMs)));
const others = digits(Math.max(...conditions.map(({ othersCores }) => othersCores)));
const about = `Lower is better. Values with a worst result are medians, and the others are single measurements. The chart uses a logarithmic scale, and each line extends from the median to the worst result. "Write pause" is the longest time that a partition went without acknowledging a record. Measured on ${days} with ${software}, and a session timeout of ${leases}. The machine had ${distinct(({ machine }) => String(machine.cores))} cores, of which other programs used ${others}.`;

writeFileSync(image, picture());
const parts = [
  `![Chart of the following table](../images/${basename(image)})`,
  table([
    ["", ...arms.map((arm) => ARM_NAMES[arm])],
    ...rows.map(({ title, figures }) => [title, ...arms.map((arm) => cell(figures, arm))]),
  ]),
  wrapped(about, 115).join("\n"),
];
process.stdout.write(`${parts.join("\n\n")}\n`);
