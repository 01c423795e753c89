/** Runs shell commands specified in a container's environment variables. */
import { spawnSync } from "node:child_process";

export type ShellOutput = string | { readonly wrong: string };

const TIMEOUT_MS = 30_000;

export function shellOutput(command: string): ShellOutput {
  const { error, status, stdout, stderr } = spawnSync("/bin/sh", ["-c", command], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  if (error !== undefined) return { wrong: error.message };
  // A missing program does not change the exit code of a pipeline, but makes its output wrong.
  const missing = /^.*not found$/m.exec(stderr)?.[0];
  return status === 0 && missing === undefined ? stdout : { wrong: missing ?? `exit code ${status}` };
}
