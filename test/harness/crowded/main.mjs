/** Three real nodes and their clients on a crowded machine: what moves although nothing has failed, and why? Needs Linux and `npm run build`. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { startNodes } from "./cluster.mjs";
import { CpuLimits } from "./cpu-limits.mjs";
import { killAll } from "./processes.mjs";
import { exitCode, reportText } from "./report.mjs";
import { run } from "./run.mjs";
import { disturbanceText, drawSchedule, KINDS } from "./schedule.mjs";

const USAGE = `node test/harness/crowded/main.mjs [options]

  --minutes N     how long the nodes are disturbed (default 60)
  --seed N        draws the schedule (default 1)
  --kinds a,b     only these of ${KINDS.join(", ")}; or none
  --build FOLDER  another checkout that is built, or its dist (default: this one)
  --kafka FOLDER  Apache Kafka instead, from these jars. test/harness/foreign/run.sh leaves them in ~/.cache/kontiki-foreign
  --out FOLDER    an empty folder for all that is kept; the nodes' data needs 6 GB an hour (default: a temporary one)
  --plan          prints the schedule and ends
  --json          prints the report as JSON

The folder keeps report.txt and report.json, node-N.log, the nodes' events.jsonl, sightings.jsonl (changes as a client
sees them), schedule.json, disturbances.jsonl (with real times), errors.jsonl and kafkajs.jsonl. The nodes' data stays
only if the report does not end with 0.

Exit code: 0, 1 if acknowledged records are lost or were not consumed, 2 if the run is incomplete, 130 after Ctrl-C.`;

const OPTIONS = {
  minutes: { type: "string", default: "60" },
  seed: { type: "string", default: "1" },
  kinds: { type: "string", default: KINDS.join() },
  build: { type: "string" },
  kafka: { type: "string" },
  out: { type: "string" },
  plan: { type: "boolean" },
  json: { type: "boolean" },
  help: { type: "boolean" },
};

const say = (text) => console.error(text);

function systemOf({ build, kafka }) {
  if (kafka !== undefined) {
    if (build !== undefined) throw new Error("give --build or --kafka, not both");
    const version = /^kafka-clients-(.*)\.jar$/m.exec(readdirSync(kafka).join("\n"))?.[1];
    if (version === undefined) throw new Error(`${kafka} has no jars of Apache Kafka`);
    return { name: `Apache Kafka ${version}`, jars: resolve(kafka) };
  }
  const folder = resolve(build ?? join(import.meta.dirname, "../../.."));
  const main = [join(folder, "dist/main.js"), join(folder, "main.js")].find(existsSync);
  if (main === undefined) throw new Error(`${folder} has no build`);
  return { name: main, main };
}

async function main() {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help) return (console.log(USAGE), 0);
  const [minutes, kinds] = [Number(values.minutes), values.kinds === "none" ? [] : values.kinds.split(",")];
  if (!(minutes > 0 && minutes < Infinity) || kinds.some((kind) => !KINDS.includes(kind))) return (say(USAGE), 2);
  const forMs = minutes * 60_000;
  const schedule = drawSchedule({ seed: values.seed, forMs, kinds });
  if (values.plan) {
    for (const planned of schedule) console.log(`${(planned.atMs / 1_000).toFixed(1)} s  ${disturbanceText(planned)}`);
    return 0;
  }
  const system = systemOf(values);
  const programs = ["setpriv", ...(kinds.includes("stalled-syncs") ? ["strace"] : [])];
  for (const name of programs) if (spawnSync(name, ["--version"]).error) throw new Error(`${name} is not installed`);
  const folder = resolve(values.out ?? mkdtempSync(join(tmpdir(), "kontiki-crowded-")));
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder).length > 0) throw new Error(`${folder} is not empty`);
  writeFileSync(join(folder, "schedule.json"), JSON.stringify(schedule, null, 2));
  say(`everything is kept in ${folder}`);

  const interrupted = new Promise((resolve, reject) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => resolve(null));
    process.on("uncaughtException", reject);
  });
  let [cpuLimits, keepsData, ending] = [null, false, false];
  try {
    const nodes = await Promise.race([startNodes(folder, system), interrupted]);
    if (nodes === null) return 130;
    cpuLimits = new CpuLimits(nodes);
    const about = { system: system.name, seed: values.seed, minutes, kinds };
    const hasEvents = system.main !== undefined;
    const report = await Promise.race([
      run({ folder, nodes, cpuLimits, schedule, forMs, hasEvents, about, say, isEnding: () => ending }),
      interrupted,
    ]);
    if (report === null) return 130;
    keepsData = exitCode(report) !== 0;
    const [text, json] = [reportText(report), JSON.stringify(report, null, 2)];
    writeFileSync(join(folder, "report.txt"), `${text}\n`);
    writeFileSync(join(folder, "report.json"), `${json}\n`);
    await new Promise((written) => process.stdout.write(`${values.json ? json : text}\n`, written));
    return exitCode(report);
  } finally {
    ending = true;
    await killAll();
    cpuLimits?.remove();
    rmSync(join(folder, "data", keepsData ? "neighbour" : ""), { recursive: true, force: true });
  }
}

// Clients that still retry would keep the process alive.
process.exit(await main().catch((error) => (say(error.message), 2)));
