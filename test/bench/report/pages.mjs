/** Generates the figures of the README and the manual from the committed results. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { markdown, plural, ratioText, roundsText } from "./markdown.mjs";
import { plot } from "./plot.mjs";
import { byScenario, entriesOf, parseResults, systemsOf, unique } from "./results.mjs";
import { table } from "./table.mjs";

export const ROOT = join(import.meta.dirname, "../../..");
export const RESULTS = join(ROOT, "test/bench/results");
const PAGE = "docs/concepts/performance.md";
/** These scenarios have their own section in the page. All others share the last one. */
const SECTIONS = ["steady", "wire", "consume", "failover-kill", "footprint"];
/** The README's rows: title, scenario, case, metric. */
const HEADLINE = [
  ["throughput, 12 partitions", "steady", "full speed, 12 partitions", "throughput"],
  ["throughput, 100 partitions", "steady", "full speed, 100 partitions", "throughput"],
  ["CPU at 10,000 records/s", "steady", "10,000 records/s", "CPU of the nodes"],
  ["p99 latency at 10,000 records/s", "steady", "10,000 records/s", "end-to-end p99"],
  ["median latency at 500 records/s", "steady", "500 records/s", "end-to-end p50"],
  ["memory when idle", "footprint", "idle, 1 partition", "memory"],
];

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
  const available = HEADLINE.filter(([, scenario]) => scenarios.has(scenario));
  if (available.length === 0) return "No results are committed.";
  const rows = available.map(([title, scenario, name, metric]) => {
    const entry = entriesOf(scenarios.get(scenario)).find((entry) => entry.case === name && entry.metric === metric);
    if (entry === undefined) throw new Error(`the results of ${scenario} lack "${name}: ${metric}"`);
    return [title, ratioText(entry.ratios("kontiki", "kafka"))];
  });
  const notes = unique(available.map(([, scenario]) => scenario)).map((scenario) => {
    const results = scenarios.get(scenario);
    const subject = scenario === "steady" ? "Load" : "Memory";
    return `${subject}: ${roundsText(results).toLowerCase()} on ${plural(results.conditions.hardware.cores, "core")}.`;
  });
  return `${table([["", "Kontiki / Kafka"], ...rows])}\n\n${notes.join(" ")}`;
}

/** Returns the content of each generated file by path. Null means that the file must not exist. */
export function generatedFiles(scenarios) {
  const read = (path) => readFileSync(join(ROOT, path), "utf8");
  const section = (name) => {
    const command = `\`npm run bench -- kafka ${name}\``;
    if (!scenarios.has(name)) return `No results are committed for this scenario. ${command} measures it.`;
    const image = name === "steady" ? "![The following table as bar charts](../images/performance.svg)\n\n" : "";
    return `${image}${markdown(scenarios.get(name))}\nRepeat it with ${command}.`;
  };
  const page = SECTIONS.reduce((text, name) => replaceBlock(text, name, section(name)), read(PAGE));
  const others = [...scenarios.keys()].filter((name) => !SECTIONS.includes(name)).sort();
  const steady = scenarios.get("steady");
  return {
    "README.md": replaceBlock(read("README.md"), "headline", headline(scenarios)),
    [PAGE]: replaceBlock(page, "others", others.map((name) => `## Scenario ${name}\n\n${section(name)}`).join("\n\n")),
    "docs/images/performance.svg": steady === undefined ? null : plot(new Map([["steady", steady]])),
  };
}
