// Owns the demo's child processes and its temporary directory.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const WAIT_MS = 180_000;
const MAX_OUTPUT_CHARACTERS = 20_000;

export const directory = mkdtempSync(join(tmpdir(), "kontiki-debezium-"));
chmodSync(directory, 0o711); // PostgreSQL may run as another user.

const running = new Set();
const stop = new AbortController();
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => stop.abort(new Error("interrupted")));
process.on("exit", () => stop.abort()); // The servers must also stop after an uncaught exception.

/** Runs a program to its end, and returns its output. */
export async function run(command, args, options) {
  stop.signal.throwIfAborted();
  const stdio = ["ignore", "pipe", "pipe"];
  const child = spawn(command, args, { cwd: directory, stdio, signal: stop.signal, ...options });
  let output = "";
  const append = (text) => (output = (output + text).slice(-MAX_OUTPUT_CHARACTERS));
  child.stdout.on("data", append);
  child.stderr.on("data", append);
  child.on("error", append);

  const closed = new Promise((resolve) => child.on("close", resolve));
  running.add(closed);
  const code = await closed;
  running.delete(closed);
  stop.signal.throwIfAborted();
  if (code !== 0) throw new Error(`${basename(command)} failed:\n${output}`);
  return output.trim();
}

/** Starts a server. If it exits early, `run` and `until` throw an error with its output. */
export function serve(command, args, options) {
  run(command, args, options).then(
    (output) => stop.abort(new Error(`${basename(command)} exited:\n${output}`)),
    (error) => stop.abort(error),
  );
}

/** Polls until `check` returns a truthy value. */
export async function until(what, check) {
  const deadline = Date.now() + WAIT_MS;
  while (!(await check())) {
    stop.signal.throwIfAborted();
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(250);
  }
}

export async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

export async function cleanUp() {
  stop.abort();
  await Promise.all(running);
  rmSync(directory, { recursive: true, force: true });
}
