/** The Kubernetes that scenarios run in, by its own command line. Every call has an end. */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { resolve } from "node:path";

export const ROOT = resolve(import.meta.dirname, "../..");
export const LAB = process.env.KUBE_LAB ?? resolve(ROOT, "../shared/kubernetes-lab/lab");
const CACHE = process.env.KUBE_LAB_CACHE ?? `${process.env.HOME}/.cache/kube-lab`;

/** @returns why there is none here; null: it can be brought up */
export function missingLab() {
  if (process.getuid() !== 0) return "it needs root";
  if (!existsSync(LAB)) return `there is no ${LAB}: name it in KUBE_LAB`;
  if (!existsSync(`${CACHE}/bin/kubelet`) || !existsSync(`${CACHE}/bin/coredns`))
    return `it is not built yet: ${LAB} build`;
  return null;
}

/** @returns standard output. @throws with what it said on either */
export function run(command, args, { forMs = 60_000, input = "", env = {} } = {}) {
  return new Promise((done, fail) => {
    const child = spawn(command, args, { stdio: ["pipe", "pipe", "pipe"], env: { ...process.env, ...env } });
    let [out, err] = ["", ""];
    child.stdout.on("data", (bytes) => (out += bytes));
    child.stderr.on("data", (bytes) => (err += bytes));
    const late = setTimeout(() => child.kill("SIGKILL"), forMs);
    child.on("error", fail);
    child.on("close", (code, signal) => {
      clearTimeout(late);
      if (code === 0) return done(out);
      fail(
        new Error(
          `${[command.split("/").at(-1), ...args].join(" ").slice(0, 300)}: ${signal === "SIGKILL" ? `no end within ${forMs / 1_000} s` : `code ${code}`}\n${`${out}${err}`.trim().slice(-3_000)}`,
        ),
      );
    });
    child.stdin.on("error", () => undefined); // it has ended without reading: its code tells
    child.stdin.end(input);
  });
}

export const lab = (args, options) => run(LAB, args, options);
export const kubectl = (args, options) => lab(["kubectl", ...args], options);
export const inLab = (args, options) => lab(["net", "--", ...args], options);

/** A program that runs beside the scenario, within the lab's network. */
export function startInLab(args, env) {
  const child = spawn(LAB, ["net", "--", ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...env },
    detached: true, // so that all of its processes can be ended at once
  });
  const closed = new Promise((done) => child.on("close", done));
  let said = "";
  child.stdout.on("data", (bytes) => (said += bytes));
  return {
    said: () => said,
    says: (text) => until(`${args[1]} says ${text}`, 20_000, () => said.includes(text), 100),
    end: () => {
      if (child.exitCode === null) process.kill(-child.pid, "SIGTERM");
      return closed;
    },
  };
}

export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** @param look a value once it is so, else null, undefined or false; what it throws counts as not yet */
export async function until(what, forMs, look, everyMs = 500) {
  const endMs = Date.now() + forMs;
  let last = "";
  for (;;) {
    try {
      const found = await look();
      if (found !== null && found !== undefined && found !== false) return found;
    } catch (error) {
      last = error.message;
    }
    if (Date.now() > endMs) throw new Error(`not within ${forMs / 1_000} s: ${what}${last === "" ? "" : `\n${last}`}`);
    await sleep(everyMs);
  }
}
