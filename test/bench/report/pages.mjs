/** Generates the figures of the README and the manual from the committed results. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as acksOne from "../acks-one/report.mjs";
import * as outages from "../outages/report.mts";
import { coldCases, markdown, plural, ratioOf, roundsText } from "./markdown.mjs";
import { plot } from "./plot.mjs";
import { ratioPlot } from "./ratio-plot.mjs";
import { byScenario, entriesOf, parseResults, systemsOf, unique } from "./results.mjs";
import { short, table } from "./table.mjs";

export const ROOT = join(import.meta.dirname, "../../..");
export const RESULTS = join(ROOT, "test/bench/results");
const PAGE = "docs/concepts/performance.md";
const GUARANTEES = "docs/concepts/guarantees.md";
/** These scenarios have a table in another page. */
const ELSEWHERE = new Map([
  [acksOne.SCENARIO, { path: GUARANTEES, report: acksOne }],
  [outages.SCENARIO, { path: "docs/reference/measurements.md", report: outages }],
]);
/** These scenarios have their own section in the page. All others share the last one. */
const SECTIONS = ["steady", "production", "workloads", "failover-kill", "footprint", "start"];
const PLOTS = { steady: "performance.svg", production: "performance-production.svg" };
const RATIO_PLOT = "docs/images/performance-ratios.svg";
/** The panels of the README's plot: title, scenario, prefix of the cases. */
const PANELS = [
  ["steady", "steady", ""],
  ["production, zstd", "production", "zstd, "],
  ["production, lz4", "production", "lz4, "],
];
const SYNCED = "500 records/s, both sync to disk";
/** The rows of the README's plot: title, case, metric. They cover every figure of the nodes. */
const PLOTTED = [
  ...["12 partitions", "100 partitions"].flatMap((size) => [
    [`${size}: throughput`, `full speed, ${size}`, "throughput"],
    [`${size}: CPU per byte`, `full speed, ${size}`, "CPU of the nodes"],
  ]),
  ...["10,000 records/s", "500 records/s", SYNCED].flatMap((name) => [
    [`${name}: p50`, name, "end-to-end p50"],
    [`${name}: p99`, name, "end-to-end p99"],
    [`${name}: CPU`, name, "CPU of the nodes"],
  ]),
];
const PRODUCING = ["steady", "production"];
/** The rows of the README's table: title, scenarios, cases, metric. Each covers all its cases, whoever is ahead. */
const HEADLINE = [
  ["Producer throughput", PRODUCING, /full speed/, "throughput"],
  ["Broker CPU at full speed", PRODUCING, /full speed/, "CPU of the nodes"],
  ["p50 latency at a fixed rate", PRODUCING, /records\/s$/, "end-to-end p50"],
  ["p99 latency at a fixed rate", PRODUCING, /records\/s$/, "end-to-end p99"],
  ["Broker CPU at a fixed rate", PRODUCING, /records\/s$/, "CPU of the nodes"],
  ["Broker CPU for consumers", ["workloads"], /^Consuming/, "CPU of the nodes"],
  ["Failover after `kill -9` of a leader", ["failover-kill"], /./, "gap, median"],
  ["Memory of an idle node", ["footprint"], /^idle/, "memory"],
  ["Startup", ["start"], /./, "first acknowledgement"],
];
/** Smaller ratios are noise, as docs/concepts/performance.md states. */
const NOISE = 4 / 3;

export function committedResults() {
  const files = readdirSync(RESULTS).filter((name) => name.endsWith(".jsonl"));
  return byScenario(files.sort().map((name) => parseResults(readFileSync(join(RESULTS, name), "utf8"))));
}

/** Returns why results must not be published, or null. */
export function whyUnpublishable(results) {
  const { quick, existing, commit, modified, only } = results.conditions;
  if (quick) return "a quick run is not warm";
  if (existing) return "the versions and hardware of existing clusters are unknown";
  if (commit === null || modified) return "the measured code was not committed";
  if (only) return "only some cases were measured";
  if (!results.complete) return "the run was interrupted";
  if (results.rows.some((row) => row.failed)) return "a case failed";
  if (!["kontiki", "kafka"].every((system) => systemsOf(results).includes(system)))
    return "it does not compare Kontiki with Kafka";
  if (ELSEWHERE.get(results.rows[0].scenario)?.report.isComplete(results) === false)
    return "only some cases were measured";
  return null;
}

export function replaceBlock(page, name, content) {
  const [begin, end] = [`<!-- ${name}: begin -->`, `<!-- ${name}: end -->`];
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`the page has no block "${name}"`);
  return `${page.slice(0, from + begin.length)}\n${content}\n${page.slice(to)}`;
}

/** Only the synced case may be missing from a measured scenario. Any other row would disappear unnoticed. */
function entryOf(scenarios, scenario, name, metric) {
  if (!scenarios.has(scenario)) return undefined;
  const entry = entriesOf(scenarios.get(scenario)).find((entry) => entry.case === name && entry.metric === metric);
  if (entry === undefined && !name.endsWith(SYNCED))
    throw new Error(`the results of ${scenario} lack "${name}: ${metric}"`);
  return entry;
}

function headlinePlot(scenarios) {
  const panels = PANELS.filter(([, scenario]) => scenarios.has(scenario));
  if (panels.length === 0) return null;
  const rows = PLOTTED.map(([title, name, metric]) => ({
    title,
    isHigherBetter: metric === "throughput",
    ratios: panels.map(([, scenario, prefix]) => {
      const entry = entryOf(scenarios, scenario, prefix + name, metric);
      return entry && ratioOf(entry, "kontiki", "kafka");
    }),
  }));
  return ratioPlot(
    panels.map(([title]) => title),
    rows.filter(({ ratios }) => ratios.some(Boolean)),
  );
}

/** Counts the cases in which each system is ahead by more than the noise. */
function differenceText(entries) {
  const gains = entries.map((entry) => {
    const { value } = ratioOf(entry, "kontiki", "kafka");
    return entry.metric === "throughput" ? value : 1 / value;
  });
  const wins = [
    ["Kontiki", gains.filter((gain) => gain > NOISE).length],
    ["Kafka", gains.filter((gain) => gain < 1 / NOISE).length],
  ].filter(([, count]) => count > 0);
  const texts = wins.map(([name, count]) => (gains.length === 1 ? name : `${name} in ${count} of ${gains.length}`));
  return texts.join(", ") || "neither";
}

function headline(scenarios, hasPlot) {
  const rows = HEADLINE.flatMap(([title, names, cases, metric]) => {
    const entries = names
      .flatMap((name) => (scenarios.has(name) ? entriesOf(scenarios.get(name)) : []))
      .filter((entry) => cases.test(entry.case) && entry.metric === metric);
    if (entries.length === 0) return [];
    const figure = (system) => {
      const medians = entries.map((entry) => entry.values(system).median);
      return `${unique([Math.min(...medians), Math.max(...medians)].map(short)).join(" to ")} ${entries[0].unit}`;
    };
    return [[title, figure("kontiki"), figure("kafka"), differenceText(entries)]];
  });
  if (rows.length === 0) return "No results are committed.";
  const shown = unique(HEADLINE.flatMap(([, names]) => names)).filter((scenario) => scenarios.has(scenario));
  const conditionsOf = (scenario) => {
    const results = scenarios.get(scenario);
    const jit = Math.max(0, ...coldCases(results).map(({ percent }) => Math.round(percent)));
    const cold = jit > 0 ? `, while JIT compilation still took up to ${jit} % of Kafka's CPU` : "";
    return `${roundsText(results)} on ${plural(results.conditions.hardware.cores, "core")}${cold}`;
  };
  const notes = unique(shown.map(conditionsOf)).map((conditions) => {
    const names = shown.filter((scenario) => conditionsOf(scenario) === conditions);
    return `${conditions}: ${names.map((name) => `\`${name}\``).join(", ")}.`;
  });
  return [
    table([["", "Kontiki", "Kafka", "Better by over a third"], ...rows]),
    hasPlot && `![Ratios of Kontiki to Kafka for throughput, CPU and latency in steady and production](${RATIO_PLOT})`,
    notes.join("\n"),
  ]
    .filter(Boolean)
    .join("\n\n");
}

/** Returns the content of each generated file by path. Null means that the file must not exist. */
export function generatedFiles(scenarios) {
  const read = (path) => readFileSync(join(ROOT, path), "utf8");
  const section = (name) => {
    const command = `\`npm run bench -- kafka ${name}\``;
    if (!scenarios.has(name)) return `No results are committed for this scenario. ${command} measures it.`;
    const image = name in PLOTS ? `![The following table as bar charts](../images/${PLOTS[name]})\n\n` : "";
    return `${image}${markdown(scenarios.get(name))}\nRepeat it with ${command}.`;
  };
  const page = SECTIONS.reduce((text, name) => replaceBlock(text, name, section(name)), read(PAGE));
  const others = [...scenarios.keys()].filter((name) => ![...SECTIONS, ...ELSEWHERE.keys()].includes(name)).sort();
  const plotOf = (name) => (scenarios.has(name) ? plot(new Map([[name, scenarios.get(name)]])) : null);
  const ratios = headlinePlot(scenarios);
  const tables = [...ELSEWHERE]
    .filter(([name]) => scenarios.has(name))
    .map(([name, { path, report }]) => [path, replaceBlock(read(path), name, report.markdown(scenarios.get(name)))]);
  return {
    ...Object.fromEntries(tables),
    "README.md": replaceBlock(read("README.md"), "headline", headline(scenarios, ratios !== null)),
    [RATIO_PLOT]: ratios,
    [PAGE]: replaceBlock(page, "others", others.map((name) => `## Scenario ${name}\n\n${section(name)}`).join("\n\n")),
    ...Object.fromEntries(Object.entries(PLOTS).map(([name, file]) => [`docs/images/${file}`, plotOf(name)])),
  };
}
