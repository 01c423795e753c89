// `npm start` on a machine that never saw Kontiki: a fresh clone and an empty npm cache, until the cluster is ready. Then the same once more, warm.
// Each line of the preparation is shown with the time at which it came. CPU is that of all processes, and includes stopping the cluster.
//
//   npm run bench -- first-start [COMMIT]     default: HEAD
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import "../arguments.mjs";

const PORT = 23_092;
const READY_MAX_MS = 600_000;
const repository = resolve(import.meta.dirname, "../../..");
const work = mkdtempSync(join(tmpdir(), "kontiki-first-start-"));
const [clone, cache] = [join(work, "kontiki"), join(work, "cache")];
const output = (program, ...words) => execFileSync(program, words, { cwd: repository, encoding: "utf8" }).trim();
const megabytes = (folder) => parseInt(output("du", "-sm", folder));

async function start(name) {
  const began = performance.now();
  const seconds = () => ((performance.now() - began) / 1000).toFixed(1);
  const shell = spawn("bash", ["-c", `trap : INT; npm start -- --port ${PORT} 2>&1; times`], {
    cwd: clone,
    env: { ...process.env, npm_config_cache: cache, npm_config_update_notifier: "false" },
    stdio: ["ignore", "pipe", "inherit"],
    detached: true,
  });
  const stop = () => process.kill(-shell.pid, "SIGINT");
  const late = setTimeout(stop, READY_MAX_MS);
  let [said, wall] = ["", null];
  shell.stdout.setEncoding("utf8").on("data", (text) => {
    said += text;
    for (const line of text.match(/^(install|build|added|> node dist).*/gm) ?? [])
      console.log(`${seconds().padStart(8)} s  ${line}`);
    if (wall !== null || !said.includes("kontiki is ready")) return;
    wall = seconds();
    stop();
  });
  await new Promise((done) => shell.on("close", done));
  clearTimeout(late);
  if (wall === null) throw new Error(`it did not start:\n${said}`);
  const times = [...said.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  const cpu = times.reduce((sum, [, minutes, rest]) => sum + minutes * 60 + Number(rest), 0);
  console.log(`${name}: ready after ${wall} s, ${cpu.toFixed(1)} s of CPU, load ${loadavg()[0].toFixed(1)}`);
}

try {
  const commit = output("git", "rev-parse", "--short", process.argv[2] ?? "HEAD");
  output("git", "clone", "--quiet", "--no-checkout", repository, clone);
  output("git", "-C", clone, "checkout", "--quiet", commit);
  await start(`${commit}, first start`);
  console.log(`npm's cache has ${megabytes(cache)} MB, node_modules ${megabytes(join(clone, "node_modules"))} MB`);
  await start(`${commit}, second start`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
