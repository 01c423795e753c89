// Builds if necessary, and runs a benchmark.
//
//   npm run bench [-- OPTIONS]          hot-paths
//   npm run bench -- NAME [OPTIONS]     `NAME --help` explains it
//   npm run bench -- --list
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { ALIASES, SCENARIOS } from "./comparison/plan.mjs";

/** The scripts by directory. */
const BENCHMARKS = {
  comparison: {
    kafka: "Kontiki and Apache Kafka under the same clients, or existing clusters",
  },
  "acks-one": {
    "acks-one": "records lost at acks=1 and the write pause after faults, also for Apache Kafka",
  },
  outages: {
    outages: "the time until writes resume after crashes and disk faults, also for Apache Kafka",
  },
  "data-path": {
    "hot-paths": "throughput, CPU and latency of this build, and of others with --against",
    "in-turn": "the same for builds that take turns every 300 ms",
    limits: "the limits of this machine's disk, loopback interface and one core",
    "full-fetches": "reading with fetch.min.bytes as large as max.partition.fetch.bytes",
    handshakes: "what connected clients notice of silent peers and of TLS handshakes",
    share: "throughput of a share group, beside Apache Kafka",
  },
  operations: {
    growth: "what ten times the partitions, connections, groups or bytes cost one node",
    "first-start": "`npm start` in a fresh clone with an empty npm cache",
    "queue-failover": "how long the death of a leader or a coordinator delays a queue",
    restart: "from the death of all nodes until every ISR is full",
    "slow-follower": "how soon a broker behind a slow link is in sync again, also for Apache Kafka",
    compaction: "compaction of a topic while a producer writes to it",
    "background-io": "latency of acks=all during compaction, catch-up, retention and topic deletion",
    "disk-move": "moving a partition between two folders while a producer writes to it",
    backup: "backup, verification and restore of a busy node",
    "large-topic": "memory and broker stalls of backup, restore and copy, in cgroups",
    schemas: "the schema registry: lookups, loading, and what a producer notices of a large schema",
    "console-cost": "what an open console costs the nodes",
    "console-records": "the console's first page of records, and a search through a topic",
  },
  aged: {
    aged: "three nodes with a terabyte each in 512 MiB cgroups, also for Apache Kafka",
  },
  neighbours: {
    neighbours: "latency of ordinary clients next to heavy loads, also for Apache Kafka",
  },
  tiered: {
    tiered: "tiered storage: replay speed, producer latency, and replacing a broker",
  },
  components: {
    testing: "a cluster inside a test: start, snapshot, restore, memory",
    "fence-blocks": "fencing a broker with 100,000 partitions",
    "event-storm": "what the events of that cost a controller",
    "group-load": "how long a coordinator takes to load a million commits",
    "group-size": "a group of ten thousand members, and a million committed offsets",
    "transactional-ids": "what a million transactional ids cost their coordinator",
    "state-coordinator": "how long a share coordinator takes to replay its longest log",
    scrape: "a scrape of the metrics of many partitions",
    "sim-speed": "cluster-hours that the simulator plays in a minute",
    "sim-events": "CPU time of one event of the simulator",
  },
  report: {
    report: "tables and a plot from result files",
    publish: "updates the committed results, the README and the manual",
  },
};
const MEASURE_MEMORY = ["event-storm", "group-size", "transactional-ids"];

const root = join(import.meta.dirname, "../..");
const given = process.argv.slice(2);

function commandOf([first, ...rest]) {
  if (first === undefined || first.startsWith("-")) return ["hot-paths", ...given];
  if (first === "connections") return ["growth", first, ...(rest.length > 0 ? rest : ["500"])];
  if (["tls", "other-clients"].includes(first)) return ["kafka", ...given];
  if (Object.hasOwn({ ...SCENARIOS, ...ALIASES }, first)) return ["kafka", "--default-systems=kontiki", ...given];
  return given;
}

const [name, ...options] = commandOf(given);
const directory = Object.keys(BENCHMARKS).find((directory) => Object.hasOwn(BENCHMARKS[directory], name));
const list = Object.entries({ ...BENCHMARKS, "scenarios of kafka": SCENARIOS })
  .flatMap(([group, entries]) => [
    `${group}:`,
    ...Object.entries(entries).map(([name, entry]) => `  ${name.padEnd(21)}${entry.about ?? entry}`),
  ])
  .join("\n");

if (given[0] === "--list") {
  console.log(list);
  process.exit(0);
}
if (directory === undefined) {
  console.error(`there is no benchmark "${name}": run \`npm run bench -- NAME\` with one of\n${list}`);
  process.exit(2);
}
// `first-start` builds a clone of its own.
const needsBuild = name !== "first-start" && directory !== "report";
if (needsBuild && spawnSync("npm run -s build", { cwd: root, shell: true, stdio: "inherit" }).status !== 0)
  process.exit(1);

const flags = MEASURE_MEMORY.includes(name) ? ["--expose-gc"] : [];
const script = join(import.meta.dirname, directory, `${name}.mjs`);
const benchmark = spawn(process.execPath, [...flags, script, ...options], { stdio: "inherit" });
process.on("SIGINT", () => undefined); // Ctrl-C reaches the benchmark too, which has nodes to stop
process.on("SIGTERM", () => benchmark.kill("SIGTERM"));
const [code] = await once(benchmark, "exit");
process.exitCode = code ?? 1;
