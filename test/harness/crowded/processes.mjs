/** Processes that do not outlive the run, however it ends. */
import { spawn } from "node:child_process";
import { ended } from "../foreign/nodes.mjs";

const running = new Set();

/** It gets a process group of its own, so that Ctrl-C reaches the run alone, which then cleans up in order. */
export function launch(words, stdio = ["ignore", "ignore", "inherit"]) {
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...words.map(String)], { stdio, detached: true });
  running.add(child);
  child.once("exit", () => running.delete(child));
  return child;
}

/** SIGKILL also ends a process that is stopped or traced. */
export async function killAll() {
  while (running.size > 0) await Promise.all([...running].map((child) => (child.kill("SIGKILL"), ended(child, true))));
}
