/** Starts and stops nodes and other processes for tests, harnesses and benchmarks. launch.d.mts describes the API. */
import "./no-profile.mjs";
import { spawn } from "node:child_process";
import { closeSync } from "node:fs";
import { join } from "node:path";
import { openLogFile } from "./node-logs.mjs";

export const MAIN = join(import.meta.dirname, "../dist/main.js");

/** Node 20 parses these certificates at every start, which takes 0.1 s. Only downloads need them. */
export const WITHOUT_EXTRA_CA_CERTS = { NODE_EXTRA_CA_CERTS: "" };

export function launch(program, args, { env, logFile, ...options } = {}) {
  const sink = logFile === undefined ? "pipe" : openLogFile(logFile);
  const child = spawn(program, args, { ...options, env: { ...process.env, ...env }, stdio: ["ignore", sink, sink] });
  if (logFile !== undefined) closeSync(sink);
  const printed = { stdout: "", stderr: "", all: "" };
  for (const name of ["stdout", "stderr"])
    child[name]?.setEncoding("utf8").on("data", (text) => {
      printed[name] += text;
      printed.all += text;
    });
  const ended = new Promise((resolve) => child.once("close", (code, signal) => resolve(code ?? signal)));
  return { child, printed, ended, stop: (signal) => (child.kill(signal), ended) };
}

export const launchKontiki = (args, options) =>
  launch(process.execPath, [MAIN, ...args], { ...options, env: { ...WITHOUT_EXTRA_CA_CERTS, ...options?.env } });

export const hasExited = (child) => child.exitCode !== null || child.signalCode !== null;

export async function stopProcess(child, signal) {
  if (!hasExited(child)) await new Promise((resolve) => child.once("exit", resolve).kill(signal));
}

export const settingsEnvironment = (settings) =>
  Object.fromEntries([...settings].map(([name, value]) => [`KAFKA_${name.toUpperCase().replaceAll(".", "_")}`, value]));
