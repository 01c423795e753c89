// The ways in which prepare.mjs runs npm, and its progress on standard error.
import { spawn } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

const root = resolve(import.meta.dirname, "../..");
/** npm hands its own options on to scripts: those of `npm pack --dry-run --json`, or NODE_ENV=production, must not decide here. */
const OPTIONS = "--ignore-scripts --include=dev --no-dry-run --no-audit --no-fund --no-progress --loglevel=error";
export const TO_BUILD = ["rolldown", "preact"];
const TICK_MS = process.stderr.isTTY ? 250 : 10_000;

/** Shows the seconds while it works: in place on a terminal, otherwise a line now and then. */
export async function step(what, work) {
  const began = performance.now();
  const seconds = (digits) => `${((performance.now() - began) / 1000).toFixed(digits)} s`;
  const show = (text, end = "") => process.stderr.write(process.stderr.isTTY ? `\r\x1b[K${text}${end}` : `${text}\n`);
  show(`${what}...`);
  const ticks = setInterval(() => show(`${what}... ${seconds(0)}`), TICK_MS);
  let outcome = "failed";
  try {
    await work();
    outcome = "done";
  } finally {
    clearInterval(ticks);
    show(`${what}: ${outcome} after ${seconds(1)}`, "\n");
  }
}

/** @returns its output. @throws with the command's output */
export function run(command, cwd = root) {
  return new Promise((done, fail) => {
    const child = spawn(command, { cwd, shell: true, stdio: ["ignore", "pipe", "pipe"] });
    let said = "";
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (said += text));
    child.on("error", fail);
    child.on("close", (code) => (code === 0 ? done(said) : fail(new Error(`${command}\n${said.trimEnd()}`))));
  });
}

export const installAll = () => run(`npm ci ${OPTIONS}`);

/** Unlike `npm ci` it removes nothing first: a cluster may be running on these files. */
export const installRest = () => run(`npm install --no-save ${OPTIONS}`);

/**
 * The package's own dependencies, the bundler and the page's library, in the lock's versions. npm cannot install some development dependencies without the
 * others, so it gets a folder whose package.json names only these.
 */
export async function installToRun() {
  const folder = join(root, ".installing");
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const devDependencies = Object.fromEntries(TO_BUILD.map((name) => [name, manifest.devDependencies[name]]));
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  try {
    writeFileSync(join(folder, "package.json"), JSON.stringify({ ...manifest, devDependencies }));
    if (existsSync(join(root, ".npmrc"))) copyFileSync(join(root, ".npmrc"), join(folder, ".npmrc"));
    const install = (locked) => {
      writeFileSync(join(folder, "package-lock.json"), JSON.stringify(locked));
      return run(`npm ci ${OPTIONS}`, folder);
    };
    const lock = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
    const [registry] = /^https?:\S+/m.exec(await run("npm config get registry").catch(() => "")) ?? [];
    await install(registry === undefined ? lock : withAddresses(lock, registry)).catch((error) => {
      if (!/\bE4\d\d\b/.test(error.message)) throw error;
      return install(lock); // this registry keeps its files elsewhere
    });
    rmSync(join(root, "node_modules"), { recursive: true, force: true });
    renameSync(join(folder, "node_modules"), join(root, "node_modules"));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Our lock names no registry, so npm would first fetch each package's list of versions: as many requests and bytes again. Checksums are verified as before. */
function withAddresses(lock, registry) {
  const packages = Object.entries(lock.packages).map(([path, one]) => {
    const name = one.name ?? path.split("node_modules/").at(-1);
    const resolved = `${registry.replace(/\/$/, "")}/${name}/-/${name.split("/").at(-1)}-${one.version}.tgz`;
    return [path, path === "" ? one : { resolved, ...one }];
  });
  return { ...lock, packages: Object.fromEntries(packages) };
}
