/**
 * Three nodes in 512 MiB cgroups, with the data, groups and producers of an old cluster. Each broker has 1 TiB of
 * sparse segments with complete indexes and 10 GB of real records; closed segments are hard links.
 * Needs Linux, root, openssl and 25 GB in the temporary directory. Exits with 1 if Kontiki misses a goal.
 *
 *   npm run bench -- aged [OPTIONS]
 *
 *   --quick                   little data and few clients
 *   --only replay,groups      only these situations; an unknown name lists them
 *   --systems kontiki,kafka   Apache Kafka needs a JDK and Maven
 *   --memory 512              each node's limit in MiB; Kafka's heap is half of it
 *   --cgroup DIRECTORY        the parent of the nodes' cgroups, instead of this process's cgroup
 *   --dist DIRECTORY          another build of Kontiki
 *   --node-option=FLAG        a flag for Kontiki's processes; may be repeated
 *   --out DIRECTORY           for details (SYSTEM.json) and the nodes' logs, instead of bench-results/aged
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { fail, parseArgs, selection } from "../arguments.mjs";
import { CgroupError } from "./cgroups.mjs";
import { Cluster } from "./cluster.mjs";
import { measure } from "./measure.mjs";
import { goalsOf, metricsOf, summaryLine } from "./report.mjs";
import { prepare, SITUATIONS, sizeOf, START } from "./situations.mjs";
import { startSteadyClients } from "./steady.mjs";
import { DIST } from "../lib/processes.mjs";
import { kafkaVersions } from "../lib/dependencies.mjs";
import { Recorder } from "../report/recorder.mjs";

const { values: options } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    only: { type: "string", default: Object.keys(SITUATIONS).join() },
    systems: { type: "string", default: "kontiki" },
    memory: { type: "string", default: "512" },
    cgroup: { type: "string" },
    dist: { type: "string", default: DIST },
    "node-option": { type: "string", multiple: true, default: [] },
    out: { type: "string", default: join(DIST, "../bench-results/aged") },
  },
});

const systems = selection(options, "systems", ["kontiki", "kafka"]);
const names = selection(options, "only", Object.keys(SITUATIONS));
const size = sizeOf(options.quick);
const memoryMib = Number(options.memory);
if (!Number.isInteger(memoryMib) || memoryMib <= 0) fail("--memory takes a number of MiB");
const recorder = new Recorder("aged", {
  versions: kafkaVersions(systems.includes("kafka")),
  quick: options.quick,
  memoryMib,
});

async function runSituations(cluster, results) {
  const run = { cluster, size, logs: await prepare(cluster, size), accepted: {} };
  const runOne = async (name, situation, steady) => {
    const result = await measure(cluster, steady, () => situation.run(run));
    results.push({ name, ...result, goals: goalsOf(situation, result) });
    recorder.addAll({ case: name, system: cluster.isKafka ? "kafka" : "kontiki" }, metricsOf(results.at(-1)));
    console.log(summaryLine(results.at(-1)));
    const down = cluster.ids.filter((id) => !cluster.isRunning(id));
    // Kafka's recovery would truncate the sparse active segments.
    if (down.length > 0 && cluster.isKafka)
      throw new Error("Apache Kafka has crashed: see its logs, and raise --memory if it ran out");
    await Promise.all(down.map((id) => cluster.launch(id)));
    await cluster.balance();
    if (down.length > 0) await steady?.report();
  };
  await runOne("start", START, null);
  const steady = startSteadyClients(cluster.brokers);
  try {
    const { wrong, missing } = await steady.report();
    if (wrong + missing > 0) throw new Error("the steady clients did not get their first records");
    for (const name of names)
      if (!(cluster.isKafka && SITUATIONS[name].isKontikiOnly)) await runOne(name, SITUATIONS[name], steady);
  } finally {
    await steady.end();
  }
}

const interrupted = new Promise((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => resolve(new Error(`interrupted by ${signal}`)));
  process.on("uncaughtException", resolve); // the nodes, their files and their cgroups must still be removed
});

mkdirSync(options.out, { recursive: true });
for (const system of systems) {
  console.log(`\n${system}, ${memoryMib} MiB per node`);
  const cluster = await Cluster.make(3, resolve(options.dist));
  cluster.nodeOptions = options["node-option"];
  // The holes of sparse segments are not valid batches, so the scrub would rightly report them as corrupt.
  cluster.kontikiSettings = { "kontiki.log.scrub.bytes.per.second": 0 };
  const logPrefix = resolve(options.out, system);
  for (const id of cluster.ids) rmSync(`${logPrefix}-${id}.log`, { force: true });
  const results = [];
  const finished = cluster
    .configure({ system, memoryMib, cgroup: options.cgroup, logPrefix, retentionCheckMs: size.retentionCheckMs })
    .then(() => runSituations(cluster, results));
  const error = await Promise.race([interrupted, finished.catch((thrown) => thrown)]);
  await cluster.end();
  if (error instanceof CgroupError) fail(error.message);

  const setup = { system, memoryMib, node: process.version, cores: availableParallelism(), size };
  writeFileSync(`${logPrefix}.json`, JSON.stringify({ ...setup, error: error?.message, results }, null, 2));
  console.log(`\nDetails and logs: ${logPrefix}*`);
  if (error !== undefined) fail(`the run did not finish: ${error.message}`);
  if (system === "kontiki" && results.some(({ goals }) => goals.some(({ isMet }) => !isMet))) process.exitCode = 1;
}
console.log(recorder.finish());
process.exit();
