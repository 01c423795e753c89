// Runs Apache Kafka and Kontiki alternately under the same clients, and writes raw results, tables and a plot.
//
//   npm run bench -- kafka [SCENARIO...] [OPTIONS]     default: steady production footprint; or `all`
//   npm run bench -- SCENARIO [OPTIONS]                the same with Kontiki alone; see `npm run bench -- --list`
//
//   --quick                  small volumes, one round, no warm-up: minutes instead of an hour
//   --rounds N               default: 5
//   --max-warm-up SECONDS    how long the warm scenarios wait for Kafka's JIT compiler; default: 360
//   --systems LIST           kafka, kontiki, floor; default: kafka,kontiki. Name one twice to see the noise.
//   --against LIST           also measures other Kontiki commits or dist directories
//   --only PATTERN           only the cases whose name matches
//   --out FILE.jsonl         default: a new file in bench-results
//
// To measure existing clusters instead of starting local ones (scenarios steady, steady-zstd, produce and consume):
//
//   --cluster NAME=HOST:PORT[,HOST:PORT]   repeatable. The results contain NAME, but no address.
//   --client-config NAME=FILE              Java client properties for that cluster, for TLS and SASL
//   --replicas N                           replication factor of the topics; default: 3
//
// Needs Linux, JDK 17 or later, and Maven to fetch Kafka. Data goes to TMPDIR. Exits with 1 if a case fails.
import { accessSync, constants, existsSync } from "node:fs";
import { fail, parseArgs } from "../arguments.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { kafkaJars } from "../lib/dependencies.mjs";
import { NOT_WARM } from "../report/markdown.mjs";
import { Recorder } from "../report/recorder.mjs";
import { compileClients } from "./client.mjs";
import { OPTIONS, planOf } from "./plan.mjs";
import { run } from "./run.mjs";

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: OPTIONS });

function prepare() {
  const plan = planOf(options, positionals);
  if (process.platform !== "linux") fail("the comparison needs Linux, because it reads /proc");
  if (options.out !== undefined && existsSync(options.out)) fail(`${options.out} exists: choose another --out`);
  for (const { config } of plan.systems) if (config !== undefined) accessSync(config, constants.R_OK);
  for (const [name, dist] of buildsOf(options.against).slice(1))
    plan.systems.push({ name: `build ${name}`, kind: "kontiki", dist });
  console.error("Fetching Apache Kafka unless it is cached, and compiling the clients");
  const { classPath, javaVersion } = compileClients();
  const recorder = new Recorder("kafka", {
    out: options.out,
    versions: { "Apache Kafka": kafkaJars().version, Java: javaVersion },
    quick: plan.quick,
    only: options.only,
    existing: options.cluster && { replicas: plan.replicas },
  });
  return { ...plan, classPath, recorder };
}

let plan;
try {
  plan = prepare();
} catch (error) {
  fail(error.message);
}
if (plan.quick) console.error(NOT_WARM);
process.exit(await run(plan));
