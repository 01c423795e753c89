/** Generates the figures of the README and the manual from the committed results. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { coldCases, markdown, plural, ratioOf, ratioText, roundsText } from "./markdown.mjs";
import { plot } from "./plot.mjs";
import { byScenario, entriesOf, parseResults, systemsOf } from "./results.mjs";
import { table } from "./table.mjs";

export const ROOT = join(import.meta.dirname, "../../..");
export const RESULTS = join(ROOT, "test/bench/results");
const PAGE = "docs/concepts/performance.md";
/** These scenarios have their own section in the page. All others share the last one. */
const SECTIONS = ["steady", "production", "failover-kill", "footprint"];
const PLOTS = { steady: "performance.svg", production: "performance-production.svg" };
/** The README's columns: title, scenario, prefix of the cases. */
const COLUMNS = [
  ["steady", "steady", ""],
  ["production, zstd", "production", "zstd, "],
  ["production, lz4", "production", "lz4, "],
];
/** The README's rows: title, case, metric. They cover every figure of the nodes, whichever system is ahead. */
const HEADLINE = [
  ...["12 partitions", "100 partitions"].flatMap((size) => [
    [`throughput, ${size}`, `full speed, ${size}`, "throughput"],
    [`CPU per byte, ${size}`, `full speed, ${size}`, "CPU of the nodes"],
  ]),
  ...["10,000 records/s", "500 records/s"].flatMap((rate) => [
    [`median latency at ${rate}`, rate, "end-to-end p50"],
    [`p99 latency at ${rate}`, rate, "end-to-end p99"],
    [`CPU at ${rate}`, rate, "CPU of the nodes"],
  ]),
];
const SUBJECTS = { steady: "Steady", production: "Production", footprint: "Memory" };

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
  return null;
}

export function replaceBlock(page, name, content) {
  const [begin, end] = [`<!-- ${name}: begin -->`, `<!-- ${name}: end -->`];
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`the page has no block "${name}"`);
  return `${page.slice(0, from + begin.length)}\n${content}\n${page.slice(to)}`;
}

function headline(scenarios) {
  const ratio = (scenario, name, metric) => {
    const entry = entriesOf(scenarios.get(scenario)).find((entry) => entry.case === name && entry.metric === metric);
    if (entry === undefined) throw new Error(`the results of ${scenario} lack "${name}: ${metric}"`);
    return ratioText(ratioOf(entry, "kontiki", "kafka"));
  };
  const columns = COLUMNS.filter(([, scenario]) => scenario === "steady" || scenarios.has(scenario));
  const cells = (name, metric) =>
    columns.map(([, scenario, prefix]) => (scenarios.has(scenario) ? ratio(scenario, prefix + name, metric) : ""));
  const memory = scenarios.has("footprint") ? ratio("footprint", "idle, 1 partition", "memory") : "";
  const rows = [
    ...HEADLINE.map(([title, name, metric]) => [title, ...cells(name, metric)]),
    ["memory when idle", ...columns.map((_, i) => (i === 0 ? memory : ""))],
  ].filter((row) => row.slice(1).some(Boolean));
  if (rows.length === 0) return "No results are committed.";
  const notes = Object.entries(SUBJECTS).flatMap(([scenario, subject]) => {
    const results = scenarios.get(scenario);
    if (results === undefined) return [];
    const jit = Math.max(0, ...coldCases(results).map(({ percent }) => Math.round(percent)));
    const cold = jit > 0 ? `; JIT compilation still took up to ${jit} % of Kafka's CPU` : "";
    return `${subject} benchmark: ${roundsText(results).toLowerCase()} on ${plural(results.conditions.hardware.cores, "core")}${cold}.`;
  });
  return `${table([["Kontiki / Kafka", ...columns.map(([title]) => title)], ...rows])}\n\n${notes.join("\n")}`;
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
  const others = [...scenarios.keys()].filter((name) => !SECTIONS.includes(name)).sort();
  const plotOf = (name) => (scenarios.has(name) ? plot(new Map([[name, scenarios.get(name)]])) : null);
  return {
    "README.md": replaceBlock(read("README.md"), "headline", headline(scenarios)),
    [PAGE]: replaceBlock(page, "others", others.map((name) => `## Scenario ${name}\n\n${section(name)}`).join("\n\n")),
    ...Object.fromEntries(Object.entries(PLOTS).map(([name, file]) => [`docs/images/${file}`, plotOf(name)])),
  };
}
