/** The published figures match the committed raw results, and the comparison rejects plans that it cannot run. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

type Scenarios = Map<string, object>;

interface Bench {
  byScenario(runs: object[]): Scenarios;
  committedResults(): Scenarios;
  generatedFiles(scenarios: Scenarios): Record<string, string | null>;
  whyUnpublishable(results: object): string | null;
  planOf(options: object, names: string[]): object;
  turnOrder(systems: string[], round: number, caseIndex: number): string[];
  relayedMetric(relayedBytes: number, producedBytes: number): unknown[];
  usedTicks(stat: string): number;
}

async function load(): Promise<Bench> {
  const files = [
    "report/results.mjs",
    "report/pages.mjs",
    "comparison/plan.mjs",
    "comparison/load.mjs",
    "comparison/procfs.mjs",
  ];
  const modules = await Promise.all(files.map((file) => import(pathToFileURL(join(__dirname, file)).href)));
  return Object.assign({}, ...modules) as Bench;
}

const CONDITIONS = { date: "2000-01-01", commit: "abc", hardware: { cores: 2, cpu: "x", memoryGiB: 1 }, versions: {} };
const CASE = { scenario: "footprint", case: "idle, 1 partition", metric: "memory", unit: "MB", round: 1 };

const run = (kontiki: number, kafka: number, conditions = {}) => ({
  conditions: { ...CONDITIONS, ...conditions },
  complete: true,
  rows: [
    { ...CASE, system: "kafka", value: 1e6, warmUp: true },
    { ...CASE, system: "kafka", value: kafka },
    { ...CASE, system: "kontiki", value: kontiki },
  ],
});

test("the README, the manual and the plot show the committed results", async () => {
  const bench = await load();
  const scenarios = bench.committedResults();
  for (const results of scenarios.values()) expect(bench.whyUnpublishable(results)).toBeNull();
  for (const [path, content] of Object.entries(bench.generatedFiles(scenarios))) {
    const file = join(__dirname, "../..", path);
    expect(existsSync(file) ? readFileSync(file, "utf8") : null, `${path}: run npm run bench -- publish`).toBe(content);
  }
});

test("separate benchmark runs are reported as medians and their ratio, without the warm-up", async () => {
  const bench = await load();
  const files = bench.generatedFiles(bench.byScenario([run(10, 100), run(20, 40), run(90, 200)]));
  expect(files["README.md"]).toMatch(/idle node \| +20 MB \| 100 MB \| +Kontiki \|\n\nMedians of 3 rounds/);
  expect(files["docs/concepts/performance.md"]).toMatch(/memory, MB \| +20 \| +100 \| 0.20/);
  expect(files["docs/images/performance.svg"]).toBeNull();
  expect(files["docs/images/performance-ratios.svg"]).toBeNull();
  expect(() => bench.byScenario([run(1, 1), run(1, 1, { commit: "def" })])).toThrow("cannot combine");
});

/** Checks each table row that ends with Kontiki's figure, Kafka's figure and their ratio. Returns how many there are. */
function expectQuotients(page: string | null | undefined): number {
  const tables = page?.match(/^\|.* Kontiki \/ Kafka \|\n(\|.*\n)+/gm) ?? [];
  const rows = tables.flatMap((table) => table.trim().split("\n").slice(2));
  for (const row of rows) {
    const cells = row.split("|").slice(-4, -1);
    const [kontiki, kafka, ratio = ""] = cells.map((cell) => /[\d.]+/.exec(cell.replaceAll(",", ""))?.[0]);
    expect((Number(kontiki) / Number(kafka)).toFixed(ratio.split(".")[1]?.length), row).toBe(ratio);
  }
  return rows.length;
}

test("every published ratio is the quotient of the two figures next to it", async () => {
  const bench = await load();
  const files = bench.generatedFiles(bench.committedResults());
  expect(expectQuotients(files["docs/concepts/performance.md"])).toBeGreaterThan(30);
});

test.each([
  [10.049, 1.0051, "9.90"], // The unrounded figures would give 10.00.
  [1234.4, 100.49, "12.34"],
  [200.9, 9918.7, "0.020"],
])("a ratio divides the rounded figures: %d / %d is %s", async (kontiki, kafka, ratio) => {
  const bench = await load();
  const page = bench.generatedFiles(bench.byScenario([run(kontiki, kafka)]))["docs/concepts/performance.md"];
  expect(expectQuotients(page)).toBe(1);
  expect(page).toContain(` ${ratio} |`);
});

test.each([
  [5, false],
  [6, true],
])("with %i percent of Kafka's CPU in the JIT compiler, the pages warn: %s", async (value, warns) => {
  const bench = await load();
  const results = run(1, 1);
  const jit = { ...CASE, system: "kafka", metric: "JVM compiler threads", unit: "%" };
  results.rows.push({ ...jit, value: 50, warmUp: true }, { ...jit, value });
  const files = bench.generatedFiles(bench.byScenario([results]));
  expect(files["docs/concepts/performance.md"]).toMatch(new RegExp(`JVM compiler threads, % +\\| +- \\| +${value} `));
  expect(files["docs/concepts/performance.md"]?.includes("not fully warm")).toBe(warns);
  expect(files["README.md"]?.includes("JIT compilation still took")).toBe(warns);
});

const SYNCED = "500 records/s, both sync to disk";

/** Returns a run with every row of the README, in which each figure is `ratio` for Kontiki and 1 for Kafka. */
function completeRun(bench: Bench, ratio: number) {
  const committed = [...bench.committedResults().values()] as ReturnType<typeof run>[];
  const rows = committed.flatMap((results) => results.rows);
  const added = [
    ...rows.filter((row) => row.case === "500 records/s").map((row) => ({ ...row, case: SYNCED })),
    ...run(1, 1).rows.map((row) => ({
      ...row,
      scenario: "start",
      case: "three empty nodes",
      metric: "first acknowledgement",
      unit: "ms",
    })),
  ];
  return {
    ...run(1, 1),
    rows: [...rows, ...added].map((row) => ({ ...row, value: row.system === "kafka" ? 1 : ratio })),
  };
}

test.each([
  ["0.50", "Kafka in 6 of 6", "Kontiki in 6 of 6"],
  ["0.76", "neither", "neither"],
  ["1.33", "neither", "neither"],
  ["3.00", "Kontiki in 6 of 6", "Kafka in 6 of 6"],
])("at a ratio of %s, the README says of throughput: %s, and of latency: %s", async (ratio, throughput, latency) => {
  const bench = await load();
  const files = bench.generatedFiles(bench.byScenario([completeRun(bench, Number(ratio))]));
  expect(files["README.md"]).toMatch(new RegExp(`^\\| Producer throughput .* ${throughput} \\|$`, "m"));
  expect(files["README.md"]).toMatch(new RegExp(`^\\| p50 latency .* ${latency} \\|$`, "m"));
  expect(files["docs/images/performance-ratios.svg"]?.split(`>${ratio}<`)).toHaveLength(33 + 1);
  expect(files["docs/images/performance-production.svg"]).toContain("lz4, 500 records/s");
});

test("the README gives the range over all cases", async () => {
  const bench = await load();
  const results = completeRun(bench, 2);
  const isSlow = (row: { case: string; system: string }) =>
    row.case === "lz4, full speed, 100 partitions" && row.system === "kontiki";
  const rows = results.rows.map((row) => (isSlow(row) ? { ...row, value: 0.5 } : row));
  expect(bench.generatedFiles(bench.byScenario([{ ...results, rows }]))["README.md"]).toMatch(
    /Producer throughput +\| +0.5 to 2 MB\/s \| +1 MB\/s \| Kontiki in 5 of 6, Kafka in 1 of 6 \|/,
  );
});

test("the README omits the synced case and the startup time if they were not measured, but no other case", async () => {
  const bench = await load();
  const results = completeRun(bench, 2);
  const readmeWithout = (...cases: string[]) => {
    const rows = results.rows.filter((row) => row.scenario !== "start" && !cases.includes(row.case));
    return bench.generatedFiles(bench.byScenario([{ ...results, rows }]))["README.md"];
  };
  expect(readmeWithout(SYNCED)).not.toContain("| Startup");
  expect(() => readmeWithout("10,000 records/s")).toThrow('the results of steady lack "10,000 records/s');
});

test("a benchmark fails unless its network relays carry about two bytes per produced byte", async () => {
  const bench = await load();
  expect(bench.relayedMetric(205, 100)).toContain(2.05);
  for (const bytes of [0, 100, 300]) expect(() => bench.relayedMetric(bytes, 100)).toThrow("replication needs 2");
});

test.each([
  ["not warm", run(1, 1, { quick: true })],
  ["not committed", run(1, 1, { modified: true })],
  ["only some cases", run(1, 1, { only: "idle" })],
  ["existing clusters", run(1, 1, { existing: { replicas: 3 } })],
  ["interrupted", { ...run(1, 1), complete: false }],
  ["a case failed", { ...run(1, 1), rows: [{ failed: true }] }],
  ["does not compare", { ...run(1, 1), rows: [{ system: "kontiki" }] }],
])("results are not published: %s", async (reason, results) => {
  expect((await load()).whyUnpublishable(results)).toContain(reason);
});

test("the system that goes first changes with every case and with every round", async () => {
  const bench = await load();
  const round = (systems: string[], number: number) =>
    [0, 1, 2].map((i) => bench.turnOrder(systems, number, i).join("")).join(" ");
  expect([round(["A", "B"], 1), round(["A", "B"], 2)]).toEqual(["BA AB BA", "AB BA AB"]);
  expect(round(["A", "B", "C"], 1)).toBe("BCA CAB ABC");
});

const cluster = ["a=127.0.0.1:1"];

test.each([
  ["needs brokers that the benchmark starts", { cluster }, ["failover"]],
  ["takes NAME=HOST:PORT", { cluster: ["a="] }, []],
  ["must be HOST:PORT", { cluster: ["a=:9092"] }, []],
  ["no --cluster does", { cluster, "client-config": ["b=file"] }, []],
  ["need --cluster", { "client-config": ["a=file"] }, []],
  ["cannot be combined", { cluster, systems: "kafka" }, []],
  ["only the scenario steady", { systems: "floor" }, ["wire"]],
  ["positive integer", { rounds: "0" }, []],
  ["unknown scenario", {}, ["constructor"]],
])("a plan is rejected: %s", async (message, options, names) => {
  const bench = await load();
  expect(() => bench.planOf(options, names)).toThrow(message);
});

test("CPU time that a hypervisor withholds counts as used, and idle time does not", async () => {
  const bench = await load();
  expect(bench.usedTicks("cpu  1 2 4 8 16 32 64 128 256 512\ncpu0 1 2 4 8 16 32 64 128 256 512\n")).toBe(135);
});
