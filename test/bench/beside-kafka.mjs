/**
 * A table of docs/concepts/performance.md, from results of the benchmark that runs Kontiki and Apache Kafka in turn: a line of JSON for each measurement, with `scenario`,
 * `case`, `metric`, `system`, `round` and `value`. `node test/bench/beside-kafka.mjs beside RESULT.jsonl... | node test/bench/into-page.mjs docs/concepts/performance.md beside`, or `wire` or `steady` in both places.
 */
import { readFileSync } from "node:fs";
import { short, table } from "./table.mjs";

/** A row: title, scenario, case, metric, unit. */
const ROWS = [
  ...consumed("hot", 1),
  ...consumed("hot", 4),
  ...consumed("cold", 1),
  ...consumed("cold", 4),
  ["Gap after `kill -9` of a leader, median", "failover-kill", "any leader", "gap, median", "ms"],
  ["… longest", "failover-kill", "any leader", "gap, longest", "ms"],
  ["Memory at rest", "footprint", "idle after start", "PSS", "MB"],
  ["Memory at rest, 1,000 partitions", "footprint", "idle, 1,000 partitions", "PSS", "MB"],
  ["CPU at rest", "footprint", "idle, 1 topic", "idle CPU", "% of a core"],
  ["CPU at rest, 1,000 partitions", "footprint", "idle, 1,000 partitions", "idle CPU", "% of a core"],
];

const WIRE_ROWS = [...wire(1024, 64, 2), ...wire(1024, 4, 4), ...wire(100, 64, 2), ...wire(100, 4, 4)];

const STEADY_ROWS = [
  ...paced("500 records/s", ", linger 0"),
  ...paced("10,000 records/s", ""),
  ...work("full speed, 12 partitions", "steady", "full speed, 12 partitions"),
  ...work("full speed, 100 partitions", "steady", "full speed, 100 partitions"),
];

function paced(rate, linger) {
  const name = `${rate} with a consumer${linger}`;
  return [
    [`${rate}: end to end p50`, "steady", name, "end to end p50", "ms"],
    ["… p99", "steady", name, "end to end p99", "ms"],
    ["… CPU of the nodes", "steady", name, "server CPU", "% of a core"],
  ];
}

function wire(bytes, kiB, connections) {
  const name = `${bytes} B records in batches of ${kiB} KiB, ${connections} connections a leader`;
  return work(`${bytes === 1024 ? "1 KiB" : `${bytes} B`} records in batches of ${kiB} KiB`, "wire", name);
}

function consumed(from, consumers) {
  const some = `${consumers} consumer${consumers > 1 ? "s" : ""}`;
  const source = from === "hot" ? "the page cache" : "the disk";
  return work(`Consume from ${source}, ${some}`, "consume", `${from}, ${some}`);
}

function work(title, scenario, name) {
  return [
    [title, scenario, name, "throughput", "MB/s"],
    ["… CPU of the nodes", scenario, name, "server CPU", "s/GiB"],
  ];
}

/** Rounds of a second file go on where those of the first end. */
function readRounds(files) {
  const all = [];
  for (const file of files) {
    const before = all.reduce((most, { round }) => Math.max(most, round), 0);
    const lines = readFileSync(file, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    all.push(...lines.filter(({ metric }) => metric).map((one) => ({ ...one, round: one.round + before })));
  }
  return all;
}

const sorted = (values) => [...values].sort((a, b) => a - b);
const median = (values) => (sorted(values)[(values.length - 1) >> 1] + sorted(values)[values.length >> 1]) / 2;

const [which, ...files] = process.argv.slice(2);
const results = readRounds(files);
/** The floor is the least that a Node program has to do for the same guarantee. */
const others = which === "steady" ? { kafka: "Kafka", floor: "floor" } : { kafka: "Kafka" };
const rows = { wire: WIRE_ROWS, steady: STEADY_ROWS }[which] ?? ROWS;
const cells = rows.map(([title, scenario, name, metric, unit]) => {
  const isOfRow = (one) =>
    one.scenario === scenario && one.case.replace(/, lap \d+$/, "") === name && one.metric === metric;
  /** The laps of a round are taken together. */
  const rounds = (system) => {
    const own = results.filter((one) => isOfRow(one) && one.system === system);
    const valuesOf = (round) => own.filter((one) => one.round === round).map(({ value }) => value);
    return new Map(own.map(({ round }) => [round, median(valuesOf(round))]));
  };
  const ours = rounds("kontiki");
  const of = (found) => (found.size === 0 ? "-" : short(median([...found.values()])));
  const beside = (theirs) => {
    const ratios = sorted(
      [...ours].filter(([round]) => theirs.get(round) > 0).map(([round, value]) => value / theirs.get(round)),
    );
    const spread = ratios.length > 1 ? ` (${ratios[0].toFixed(2)} to ${ratios.at(-1).toFixed(2)})` : "";
    return [of(theirs), ratios.length === 0 ? "-" : `${median(ratios).toFixed(2)}${spread}`];
  };
  return [`${title}, ${unit}`, of(ours), ...Object.keys(others).flatMap((system) => beside(rounds(system)))];
});
const head = Object.values(others).flatMap((title) => [title, `Kontiki / ${title}`]);
console.log(table([["", "Kontiki", ...head], ...cells]));
