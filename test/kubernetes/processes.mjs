/** Runs programs and waits for conditions, always with a timeout. */
import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { retryUntil } from "../wait.mjs";

export const ROOT = resolve(import.meta.dirname, "../..");

/** Each running child process has a function here that stops it. */
const running = new Set();
function track(child, stop) {
  running.add(stop);
  child.on("close", () => running.delete(stop));
}
export const stopChildren = () => running.forEach((stop) => stop());

/** @returns standard output. @throws with what it said on either */
export function run(command, args, { forMs = 60_000, input = "", env = {} } = {}) {
  return new Promise((done, fail) => {
    const child = spawn(command, args, { stdio: ["pipe", "pipe", "pipe"], env: { ...process.env, ...env } });
    track(child, () => child.kill());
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

/** Starts a program that runs concurrently with the scenario. */
export function start([command, ...args], env) {
  const child = spawn(command, args, {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...env },
    detached: true, // so that all of its processes can be ended at once
  });
  const closed = new Promise((done) => child.on("close", done));
  const stop = () => child.exitCode === null && child.signalCode === null && process.kill(-child.pid, "SIGTERM");
  track(child, stop);
  let said = "";
  child.stdout.on("data", (bytes) => (said += bytes));
  return {
    said: () => said,
    says: (text) => until(`a background command prints ${text}`, 20_000, () => said.includes(text), 100),
    end: () => {
      stop();
      return closed;
    },
  };
}

export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** @param look a value once it is so, else null, undefined or false; what it throws counts as not yet */
export async function until(what, forMs, look, everyMs = 500) {
  let found; // may be the empty output of a successful command
  await retryUntil(forMs, what, async () => ![null, undefined, false].includes((found = await look())), everyMs);
  return found;
}
