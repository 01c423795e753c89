/**
 * What an ordinary producer and consumer notice of a heavy load on the same broker, for Kontiki and Apache Kafka.
 * Needs Linux, root, JDK 17 or later, Maven, openssl, a C compiler and 10 GB in the temporary directory.
 * Exits with 1 if an ordinary request to this build fails, or if a load cannot be measured.
 *
 *   npm run bench -- neighbours [OPTIONS]      about 20 minutes
 *
 *   --only alone,tls-replay   only these loads; an unknown name lists them
 *   --memory 512,4096         each node's limits in MiB; Kafka's heap is half of the limit
 *   --systems kontiki,kafka
 *   --against LIST            also measures other Kontiki commits or dist directories
 *   --seconds 10              the duration of a measurement; distant-producers and slow-disk have their own
 *   --warm-up 45              seconds of warm-up for each cluster
 *   --quick                   the same as --seconds 4 --warm-up 0
 *   --cgroup DIRECTORY        the parent of the nodes' cgroups, instead of this process's cgroup
 *   --json                    prints one object per row instead of the table
 *   --out FILE.jsonl          default: a new file in bench-results. The nodes' logs are written next to it.
 */
import { existsSync } from "node:fs";
import { CgroupError } from "../aged/cgroups.mjs";
import { fail, parseArgs, selection } from "../arguments.mjs";
import { compileClients } from "../comparison/client.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { kafkaVersions } from "../lib/dependencies.mjs";
import { NOT_WARM } from "../report/markdown.mjs";
import { Recorder } from "../report/recorder.mjs";
import { LOADS } from "./loads.mjs";
import { metricsOf, notesOf, summaryLine, tableOf } from "./report.mjs";
import { Stage } from "./stage.mjs";

const { values: options } = parseArgs({
  options: {
    only: { type: "string", default: Object.keys(LOADS).join() },
    memory: { type: "string", default: "512,4096" },
    systems: { type: "string", default: "kontiki,kafka" },
    against: { type: "string" },
    seconds: { type: "string" },
    "warm-up": { type: "string" },
    quick: { type: "boolean", default: false },
    cgroup: { type: "string" },
    json: { type: "boolean", default: false },
    out: { type: "string" },
  },
});

function integer(option, text, min) {
  if (!/^\d+$/.test(text) || Number(text) < min) fail(`--${option} takes an integer of at least ${min}, not "${text}"`);
  return Number(text);
}

const names = selection(options, "only", Object.keys(LOADS));
const sizes = options.memory.split(",").map((text) => integer("memory", text, 1));
const seconds = integer("seconds", options.seconds ?? (options.quick ? "4" : "10"), 1);
const warmUpSeconds = integer("warm-up", options["warm-up"] ?? (options.quick ? "0" : "45"), 0);
const kinds = selection(options, "systems", ["kontiki", "kafka"]);
if (options.out !== undefined && existsSync(options.out)) fail(`${options.out} exists: choose another --out`);

function prepare() {
  const [[, dist], ...others] = buildsOf(options.against);
  const systems = [
    ...kinds.map((kind) => ({ system: kind, kind, dist })),
    ...others.map(([name, dist]) => ({ system: `build ${name}`, kind: "kontiki", dist })),
  ];
  return { systems, ...compileClients() };
}

const { systems, classPath, javaVersion } = await Promise.resolve()
  .then(prepare)
  .catch((error) => fail(error.message));
const recorder = new Recorder("neighbours", {
  out: options.out,
  versions: { ...kafkaVersions(true), Java: javaVersion },
  quick: options.quick,
  seconds,
  warmUpSeconds,
});
const rows = [];
let stage = null;
let closed = Promise.resolve();

function record(row) {
  const place = { case: `${row.load}, ${row.memoryMib} MiB`, system: row.system };
  if (row.ordinary !== undefined) recorder.addAll(place, metricsOf(row));
  if (row.crash || row.error) recorder.add({ scenario: recorder.name, round: 1, ...place, failed: true });
  rows.push(row);
  if (options.json) console.log(JSON.stringify(row));
  else console.error(summaryLine(row));
}

/** An interruption also waits for a stage that is already being closed. */
function closeStage() {
  closed = stage?.close() ?? closed;
  stage = null;
  return closed;
}

/** The loads share a cluster. It is replaced after a crash, and for the slow disk, which needs three nodes. */
async function runLoads({ system, kind, dist }, memoryMib) {
  const logPrefix = `${recorder.file.replace(/\.jsonl$/, "")}-${system.replace(/\W/g, "-")}-${memoryMib}`;
  for (const name of names) {
    const load = { windows: [{ seconds }], ...LOADS[name] };
    const { hasSlowDisk } = load;
    try {
      if (hasSlowDisk) await closeStage();
      await stage?.recover().catch((error) => {
        Object.assign(rows.at(-1), { aftermath: error.message });
        return closeStage();
      });
      if (isInterrupted) return;
      if (stage === null) {
        stage = new Stage();
        await stage.start({ kind, dist, hasSlowDisk, classPath, memoryMib, logPrefix, cgroup: options.cgroup });
        await stage.warmUp(hasSlowDisk ? warmUpSeconds / 3 : warmUpSeconds);
      }
      for (const { suffix, ...result } of await stage.run(load))
        record({ load: name + suffix, memoryMib, system, ...result });
      if (stage.crash !== null) await closeStage();
    } catch (error) {
      if (error instanceof CgroupError || isInterrupted) throw error;
      record({ load: name, memoryMib, system, error: stage?.crash ?? error.message });
      await closeStage();
    }
  }
  await closeStage();
}

async function runAll() {
  for (const memoryMib of sizes) for (const system of systems) await runLoads(system, memoryMib);
}

let isInterrupted = false;
const interrupted = new Promise((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => resolve(new Error(`interrupted by ${signal}`)));
  process.on("uncaughtException", resolve); // the nodes, their files and their cgroups must still be removed
});

if (options.quick) console.error(NOT_WARM);
const error = await Promise.race([interrupted, runAll().catch((thrown) => thrown)]);
isInterrupted = true;
await closeStage();
if (error === undefined) recorder.finish();
if (!options.json && rows.length > 0) console.log([tableOf(rows), ...notesOf(rows)].join("\n"));
if (error !== undefined) fail(`the run did not finish: ${error.message}`);
const hasFailed = (row) => row.system === "kontiki" && (row.crash || row.aftermath || row.ordinary.failures > 0);
process.exit(rows.some((row) => row.error || hasFailed(row)) ? 1 : 0);
