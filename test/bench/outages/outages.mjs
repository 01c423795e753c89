// Measures the time until an acks=all write succeeds after an outage, and counts the acknowledged records that are lost
// and the deleted ones that return. Each case has a new cluster. Kontiki takes about three minutes, and Kafka six.
//
//   npm run bench -- outages [OPTIONS]
//
//   --systems LIST     default: kontiki,kafka
//   --cases LIST       default: new-disk,all-disks,old-copy,checkpoint,damaged-first,power-cut,power-cut-min-1,kill,
//                      earlier-crash,missing-directory
//   --build BUILD      measures another commit of Kontiki, or its dist directory. Such results cannot be published.
//   --reuse FILE       repeatable. Copies the cases that a result file has, instead of measuring them. Hardware and
//                      versions must be the same, and for Kontiki's cases also the commit.
//   --out FILE.jsonl   default: a new file in bench-results
//
// Needs Linux, JDK 17 or later, and Maven to fetch Kafka. Exits with 1 if a case cannot be staged, or if Kontiki loses a
// record or returns a deleted one.
import { existsSync } from "node:fs";
import { fail, parseArgs, selection } from "../arguments.mjs";
import { watchOtherPrograms } from "../comparison/procfs.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { kafkaVersions } from "../lib/dependencies.mjs";
import { KafkaNodes } from "../lib/kafka-processes.mjs";
import { Nodes } from "../lib/processes.mjs";
import { readResults, Recorder } from "../report/recorder.mjs";
import { CASES, SYSTEMS } from "./cases.mts";
import { cellOf, markdown, metricsOf, reusableRows, SCENARIO } from "./report.mts";
import { PORT_SETS, Stage } from "./stage.mts";

const NAMES = CASES.map(({ name }) => name);
const { values: options } = parseArgs({
  options: {
    systems: { type: "string", default: SYSTEMS.join() },
    cases: { type: "string", default: NAMES.join() },
    build: { type: "string" },
    reuse: { type: "string", multiple: true, default: [] },
    out: { type: "string" },
  },
});
const systems = selection(options, "systems", SYSTEMS);
const names = selection(options, "cases", NAMES);

let nodes = null;
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => Promise.resolve(nodes?.end()).finally(() => process.exit(130)));

async function measure(recorder, system, one, dist) {
  const place = { scenario: SCENARIO, system, case: one.name, round: 1 };
  const [otherCores, beganMs] = [watchOtherPrograms(), performance.now()];
  nodes = await (system === "kafka" ? KafkaNodes : Nodes).make(PORT_SETS, dist);
  try {
    const stage = new Stage(system, nodes, one);
    await stage.begin();
    const outcome = await one.play(stage);
    recorder.addAll({ ...place, otherCores: otherCores() }, metricsOf(outcome));
    const took = `${Math.round((performance.now() - beganMs) / 1000)} s`;
    console.error(`${system}, ${one.name} (${took}): ${cellOf(readResults(recorder.file), one.name, system)}`);
  } catch (error) {
    recorder.add({ ...place, failed: true });
    console.error(`${system}, ${one.name} FAILED: ${error.message}`);
  } finally {
    await nodes.end();
  }
}

async function main() {
  if (options.out !== undefined && existsSync(options.out)) fail(`${options.out} exists: choose another --out`);
  const stored = options.reuse.map(readResults);
  const [build, dist] = buildsOf(options.build).at(-1);
  const only = options.build && `the build ${build}`;
  const recorder = new Recorder(SCENARIO, { out: options.out, versions: kafkaVersions(true), only });
  const { conditions } = readResults(recorder.file);
  for (const system of SYSTEMS)
    for (const one of CASES) {
      const rows = stored.map((some) => reusableRows(some, conditions, one.name, system)).find((some) => some.length);
      if (rows !== undefined) for (const row of rows) recorder.add(row);
      else if (systems.includes(system) && names.includes(one.name)) await measure(recorder, system, one, dist);
    }
  recorder.add({ complete: true });
  const results = readResults(recorder.file);
  await new Promise((resolve) => process.stdout.write(`${markdown(results)}\n`, resolve));
  console.error(`\nResults${only ? ` of ${only}` : ""}: ${recorder.file}`);
  const isWrong = (row) => row.system === "kontiki" && ["lost", "undeleted"].includes(row.metric) && row.value > 0;
  return results.rows.some((row) => row.failed || isWrong(row)) ? 1 : 0;
}

process.exit(await main().catch((error) => fail(error.message)));
