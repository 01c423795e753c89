/**
 * A table of docs/performance.md, from results of the benchmark that runs Kontiki and Apache Kafka in turn: a line of JSON for each measurement, with `scenario`,
 * `case`, `metric`, `system`, `round` and `value`. `node test/bench/beside-kafka.mjs beside RESULT.jsonl... | node test/bench/into-page.mjs docs/performance.md beside`, or `wire` in both places.
 */
import { readFileSync } from "node:fs";
import { short, table } from "./table.mjs";

/** A row: title, scenario, case, metric, unit. */
const ROWS = [
  ...consumed("hot", 1),
  ...consumed("hot", 4),
  ...consumed("cold", 1),
  ...consumed("cold", 4),
  ["Longest gap after `kill -9` of a leader", "failover-kill", "any leader", "gap, longest", "ms"],
  ["Longest gap with a frozen leader", "failover-freeze", "request timeout 2 s", "gap, longest", "ms"],
  ["Memory at rest", "footprint", "idle after start", "PSS", "MB"],
  ["Memory at rest, 1,000 partitions", "footprint", "idle, 1,000 partitions", "PSS", "MB"],
  ["CPU at rest", "footprint", "idle, 1 topic", "idle CPU", "% of a core"],
  ["CPU at rest, 1,000 partitions", "footprint", "idle, 1,000 partitions", "idle CPU", "% of a core"],
  ["A node alone: start to first record", "start", "one node, empty", "first ack", "ms"],
];

const WIRE_ROWS = [...wire(1024, 64, 2), ...wire(1024, 4, 4), ...wire(100, 64, 2), ...wire(100, 4, 4)];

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
const cells = (which === "wire" ? WIRE_ROWS : ROWS).map(([title, scenario, name, metric, unit]) => {
  const rounds = (system) =>
    new Map(
      results
        .filter(
          (one) => one.scenario === scenario && one.case === name && one.metric === metric && one.system === system,
        )
        .map(({ round, value }) => [round, value]),
    );
  const [ours, kafka] = [rounds("kontiki"), rounds("kafka")];
  const of = (found) => (found.size === 0 ? "-" : short(median([...found.values()])));
  const ratios = sorted(
    [...ours].filter(([round]) => kafka.get(round) > 0).map(([round, value]) => value / kafka.get(round)),
  );
  const spread = ratios.length > 1 ? ` (${ratios[0].toFixed(2)} to ${ratios.at(-1).toFixed(2)})` : "";
  return [
    `${title}, ${unit}`,
    of(ours),
    of(kafka),
    ratios.length === 0 ? "-" : `${median(ratios).toFixed(2)}${spread}`,
  ];
});
console.log(table([["", "Kontiki", "Apache Kafka", "Kontiki / Kafka (least to most)"], ...cells]));
