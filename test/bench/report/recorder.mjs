/** Writes a result file while a benchmark runs, and its tables and plot at the end. */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem, type } from "node:os";
import { dirname, join } from "node:path";
import { markdown } from "./markdown.mjs";
import { plot } from "./plot.mjs";
import { byScenario, parseResults } from "./results.mjs";

const ROOT = join(import.meta.dirname, "../../..");
const MEASURED_CODE = ["src", "proto", "package-lock.json", "test/bench", ":!test/bench/results"];
const git = (...args) => spawnSync("git", args, { cwd: ROOT, encoding: "utf8" }).stdout?.trim() || null;

export class Recorder {
  /** @param options `out` is the result file. The others are stored, and must not contain addresses or paths. */
  constructor(name, { out, versions, ...options } = {}) {
    const now = new Date().toISOString();
    this.name = name;
    this.file = out ?? join(ROOT, "bench-results", `${name}-${now.slice(0, 23).replaceAll(":", "")}.jsonl`);
    const conditions = {
      date: now.slice(0, 10),
      commit: git("rev-parse", "HEAD"),
      modified: git("status", "--porcelain", "--", ...MEASURED_CODE) !== null,
      hardware: {
        cpu: cpus()[0]?.model.trim() ?? "unknown",
        architecture: process.arch,
        cores: availableParallelism(),
        memoryGiB: Math.round(totalmem() / 2 ** 30),
      },
      versions: { [type()]: /^[\d.]*/.exec(release())[0], Node: process.versions.node, ...versions },
      ...options,
    };
    mkdirSync(dirname(this.file), { recursive: true });
    writeFileSync(this.file, `${JSON.stringify({ conditions })}\n`, { flag: "wx" });
  }

  add(row) {
    appendFileSync(this.file, `${JSON.stringify(row)}\n`);
  }

  /** @param values by metric, whose name includes the unit */
  addAll(place, values) {
    for (const [metric, value] of Object.entries(values))
      if (Number.isFinite(value)) this.add({ scenario: this.name, round: 1, ...place, metric, value });
  }

  /** Returns the tables. */
  finish() {
    this.add({ complete: true });
    return writeReport([this.file]);
  }
}

export const readResults = (file) => parseResults(readFileSync(file, "utf8"));

/** Writes tables and a plot next to the first result file, and returns the tables. */
export function writeReport(files) {
  const scenarios = byScenario(files.map(readResults));
  const tables = [...scenarios].map(([name, results]) => `## ${name}\n\n${markdown(results)}\n`).join("\n");
  const base = files[0].replace(/\.jsonl$/, "");
  writeFileSync(`${base}.md`, tables);
  writeFileSync(`${base}.svg`, plot(scenarios));
  console.error(`\nResults: ${files.join(" ")}\nTables:  ${base}.md\nPlot:    ${base}.svg\n`);
  return tables;
}
