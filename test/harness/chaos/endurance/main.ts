/** `npm run chaos -- --endurance`: prepares the machine, starts a run in the sandbox, and writes its results. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { installServer } from "../bucket.js";
import { lacks } from "../machine.js";
import { LiveLine, verdict } from "../report.js";
import { endWithParent, enter, folderInside } from "../sandbox.js";
import { faultText } from "../schedule.js";
import { plot } from "./plot.js";
import { enduranceText } from "./report.js";
import { type EnduranceOptions, EnduranceRun } from "./run.js";
import { drawFaults, ENDURANCE_KINDS, NODE_IDS } from "./schedule.js";

const USAGE = `npm run chaos -- --endurance [OPTIONS]

Runs three secured nodes under constant load, injects a fault every few minutes, and ends with a restore.
Requires Linux, root, a JDK, Maven, micromamba, and Debian's iproute2, nftables, xfsprogs, strace and openssl.

  --minutes M     duration of the load (default 120); trends are checked from 40 minutes
  --seed N        determines the faults and the file system (default: a new seed)
  --memory MIB    memory limit of each node (default 512)
  --history MIB   old records that each node stores before the load starts (default 1024)
  --rtt MS        round-trip time between nodes (default 20)
  --cgroup DIR    parent of the nodes' cgroups (default: the cgroup of this process)
  --data DIR      directory for disks, backups and logs (default: the system's temporary directory)
  --out DIR       directory for endurance.svg and endurance.json (default bench-results)
  --keep          keep the disks and logs of a successful run
  --plan          print the faults and exit
  --json          print the result as JSON`;

const MIB = 2 ** 20;
const HISTORY_RECORD_BYTES = 4_096;
const PREPARED = "KONTIKI_ENDURANCE_PREPARED";

/** Resources that are prepared outside the sandbox, because it has no network and persists nothing. */
type Prepared = Pick<EnduranceOptions, "seed" | "jars" | "cgroups" | "s3Server">;

interface Cgroup {
  wrap(command: readonly string[]): string[];
  remove(): void;
}

class UsageError extends Error {}

function readOptions() {
  const text = (fallback: string) => ({ type: "string", default: fallback }) as const;
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    options: {
      ...{ minutes: text("120"), memory: text("512"), history: text("1024"), rtt: text("20") },
      ...{ seed: text(String(Date.now() % 1_000_000_007)), data: text(tmpdir()), out: text("bench-results") },
      ...{ cgroup: { type: "string" }, endurance: flag, keep: flag, plan: flag, json: flag, help: flag },
    },
  });
  const number = (name: "minutes" | "memory" | "history" | "rtt", least: number) => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= least) return value;
    throw new UsageError(`--${name} must be a whole number of at least ${least}, not "${values[name]}"`);
  };
  return {
    ...values,
    ...{ minutes: number("minutes", 2), memory: number("memory", 128) },
    ...{ history: number("history", 1), rtt: number("rtt", 0) },
  };
}

type Options = ReturnType<typeof readOptions>;

export async function endurance(): Promise<number> {
  try {
    const options = readOptions();
    const folder = folderInside();
    if (options.help) console.log(USAGE);
    else if (options.plan)
      console.log(
        drawFaults(options.seed, options.minutes * 60_000)
          .map(faultText)
          .join("\n"),
      );
    else return await (folder === null ? prepareAndEnter(options) : runInside(options, folder));
    return 0;
  } catch (error) {
    const isUsage = error instanceof UsageError || String((error as NodeJS.ErrnoException).code).includes("PARSE_ARGS");
    if (!isUsage) throw error;
    console.error(`${(error as Error).message}\nSee npm run chaos -- --endurance --help`);
    return 2;
  }
}

/** The benchmarks' modules are plain JavaScript, which the compiled harness loads from the source tree. */
const benchModule = <T>(path: string) => import(pathToFileURL(resolve("test/bench", path)).href) as Promise<T>;

async function prepareAndEnter({ seed, data, memory, cgroup }: Options): Promise<number> {
  if (process.getuid?.() !== 0) throw new UsageError("an endurance run requires Linux and root");
  const { kafkaJars } = await benchModule<{ kafkaJars: () => { classPath: string } }>("lib/dependencies.mjs");
  const { Cgroup } = await benchModule<{ Cgroup: new (name: string, bytes: number, parent?: string) => Cgroup }>(
    "aged/cgroups.mjs",
  );
  const jars = kafkaJars().classPath;
  const s3Server = installServer("minio");
  mkdirSync(data, { recursive: true });
  const folder = mkdtempSync(resolve(data, "kontiki-endurance-"));
  const cgroups: Cgroup[] = [];
  try {
    for (const id of NODE_IDS) cgroups.push(new Cgroup(`${basename(folder)}-${id}`, memory * MIB, cgroup));
    const prepared: Prepared = { seed, jars, s3Server, cgroups: cgroups.map((one) => one.wrap([])) };
    process.env[PREPARED] = JSON.stringify(prepared);
    const code = await enter(folder);
    if (code === null)
      throw new UsageError("cannot create namespaces: run outside a container, or in a privileged one");
    return code;
  } finally {
    for (const one of cgroups) one.remove();
  }
}

async function runInside(options: Options, folder: string): Promise<number> {
  endWithParent();
  const { minutes, memory, history, rtt, out } = options;
  const prepared = JSON.parse(process.env[PREPARED] ?? "") as Prepared;
  const { seed } = prepared;
  const needed = new Set(ENDURANCE_KINDS.flatMap(({ needs }) => needs));
  for (const [need, why] of await lacks(folder))
    if (needed.has(need)) throw new UsageError(`an endurance run requires ${need}: ${why}`);

  const live = new LiveLine(process.stderr, process.stderr.isTTY ? 0 : 55_000);
  const fileSystem = SeededRandom.from(seed)
    .fork("file system")
    .pick(["ext4", "xfs"] as const);
  const description =
    `${minutes} minutes, ${memory} MiB per node, ${history} MiB of old records, ${rtt} ms RTT, ` +
    `${fileSystem}, Node.js ${process.versions.node}, seed ${seed}`;
  live.say(`${description}\ndisks and logs are in ${folder}`);
  mkdirSync(out, { recursive: true });
  const result = await new EnduranceRun({
    ...{ ...prepared, description, folder, fileSystem, live, roundTripMs: rtt, forMs: minutes * 60_000 },
    faults: drawFaults(seed, minutes * 60_000),
    historyRecords: (history * MIB) / HISTORY_RECORD_BYTES,
    memoryBytes: memory * MIB,
    diskBytes: (2_048 + 2 * history) * MIB,
  }).run();

  writeFileSync(join(out, "endurance.json"), `${JSON.stringify(result)}\n`);
  writeFileSync(join(out, "endurance.svg"), plot(description, result.samples, result.faults));
  console.log(options.json ? JSON.stringify(result, null, 2) : `\n${enduranceText(result)}`);
  live.say(`the plot is in ${join(out, "endurance.svg")}`);
  const isGreen = verdict(result) === "green";
  if (isGreen && !options.keep) rmSync(folder, { recursive: true });
  else live.say(`disks and logs are kept in ${folder}`);
  return isGreen ? 0 : 1;
}
