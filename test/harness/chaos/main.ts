/** `npm run chaos`: runs real processes under faults, and checks what clients observed with the simulator's oracle. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Bucket, installServer } from "./bucket.js";
import { BUCKET_FAULTS } from "./faults/bucket.js";
import { endurance } from "./endurance/main.js";
import { lacks } from "./machine.js";
import { LiveLine, resultText, verdict } from "./report.js";
import { run } from "./run.js";
import type { FaultInjector } from "./faults/fault-injector.js";
import { endWithParent, enter, folderInside } from "./sandbox.js";
import { CONTROLS, drawSchedule, faultText, KINDS, type Schedule } from "./schedule.js";

const USAGE = `npm run chaos -- [--seed N] [--minutes M] [--kinds a,b] [--tiered S] [--data DIR] [--keep] [--plan] [--json]

  --seed N      draws the whole schedule (default: a new one)
  --minutes M   how long faults are injected (default 10)
  --kinds a,b   only these: ${KINDS.map(({ name }) => name).join(", ")};
                ${CONTROLS.map(({ name }) => name).join(", ")} loses records on purpose: that run must fail
  --tiered S    tiers the topics to a local S3 server, minio or seaweedfs, and adds these faults:
                ${BUCKET_FAULTS.map(({ name }) => name).join(", ")}
  --data DIR    where disks and logs lie while it runs (default: the system's temporary folder)
  --keep        leaves disks, logs and history of a green run too
  --plan        prints the schedule and ends
  --json        prints the result as JSON
  --endurance   runs three secured nodes for two hours instead; see --endurance --help`;

const NODES = 5;

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      seed: { type: "string" },
      minutes: { type: "string", default: "10" },
      kinds: { type: "string" },
      tiered: { type: "string" },
      data: { type: "string", default: tmpdir() },
      keep: { type: "boolean", default: false },
      plan: { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  const minutes = Number(values.minutes);
  const names = values.kinds?.split(",");
  const usual = values.tiered === undefined ? KINDS : [...KINDS, ...BUCKET_FAULTS];
  const unknown = names?.filter((name) => ![...usual, ...CONTROLS].some((kind) => kind.name === name)) ?? [];
  if (unknown.length > 0) process.stderr.write(`there is no fault ${unknown.join(", ")}\n`);
  if (values.help || unknown.length > 0 || !(minutes > 0)) {
    process.stdout.write(`${USAGE}\n`);
    return values.help ? 0 : 2;
  }
  const live = new LiveLine(process.stderr);
  const seed = values.seed ?? String(Date.now() % 1_000_000_007);
  const schedule = (kinds: readonly FaultInjector[]) =>
    drawSchedule({ seed, forMs: minutes * 60_000, nodes: Array.from({ length: NODES }, (_, i) => i + 1), kinds });
  const describe = ({ faults, fileSystem, settings }: Schedule) =>
    [
      `seed ${seed}: ${faults.length} faults in ${minutes} minutes, ${NODES} nodes on ${fileSystem}, ${Object.entries(
        settings,
      )
        .map(([name, value]) => `${name}=${value}`)
        .join(" ")}`,
      ...faults.map(faultText),
    ].join("\n");
  const wanted = names === undefined ? usual : [...usual, ...CONTROLS].filter(({ name }) => names.includes(name));
  if (values.plan) {
    process.stdout.write(`${describe(schedule(wanted))}\n`);
    return 0;
  }

  // The sandbox has no network for the download.
  const server = values.tiered === undefined ? null : installServer(values.tiered);
  const folder = folderInside() ?? mkdtempSync(join(values.data, "kontiki-chaos-"));
  if (folderInside() === null) {
    const code = await enter(folder);
    if (code !== null) return code;
  } else endWithParent();
  const missing = await lacks(folder);
  const skipped = wanted.flatMap(({ name, needs }) => {
    const need = needs.find((one) => missing.has(one));
    return need === undefined ? [] : [{ kind: name, why: `${need}: ${missing.get(need)}` }];
  });
  const kinds = wanted.filter(({ name }) => !skipped.some(({ kind }) => kind === name));
  for (const { kind, why } of skipped) live.say(`SKIPPED ${kind}: ${why}`);

  const drawn = schedule(kinds);
  live.say(describe(drawn));
  // This also runs after an exception. The logs stay with the disks, and standard output may be JSON.
  process.on("exit", (code) => {
    if (code === 1) spawnSync(process.execPath, ["test/node-logs.mjs", folder], { stdio: ["ignore", 2, 2] });
  });
  const result = await run({
    schedule: drawn,
    nodes: NODES,
    forMs: minutes * 60_000,
    folder,
    keep: values.keep,
    kinds,
    skipped,
    lacks: missing,
    live,
    bucket: server === null ? undefined : new Bucket(server, folder, !missing.has("namespaces")),
  });
  process.stdout.write(values.json ? `${JSON.stringify(result, null, 2)}\n` : `\n${resultText(result)}\n`);
  const green = verdict(result) === "green";
  if (green && !values.keep) {
    rmSync(folder, { recursive: true });
    return 0;
  }
  writeFileSync(join(folder, "result.json"), JSON.stringify(result, null, 2));
  live.say(
    `disks, logs and history are kept in ${folder} (an image: mount -o loop,ro node-1.img /mnt)\nagain: npm run chaos -- --seed ${seed} --minutes ${minutes}${values.kinds === undefined ? "" : ` --kinds ${values.kinds}`}${values.tiered === undefined ? "" : ` --tiered ${values.tiered}`}`,
  );
  return green ? 0 : 1;
}

void (process.argv.includes("--endurance") ? endurance() : main()).then(
  (code) => process.exit(code),
  (error: unknown) => {
    process.stderr.write(`${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`);
    process.exit(1);
  },
);
