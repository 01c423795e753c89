/** Command lines as a user types them, or copies them from a message. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestCluster } from "../../../src/testing.js";

const MAIN = join(__dirname, "../../../dist/main.js");

/** @returns the exit code, and stdout and stderr combined */
export function typed(line: string, kafka: Pick<TestCluster, "bootstrap">, variables: NodeJS.ProcessEnv = {}) {
  const script = `kontiki() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`;
  const env = { PATH: process.env.PATH, KONTIKI_BOOTSTRAP: kafka.bootstrap.join(","), ...variables };
  return new Promise<{ code: number; said: string }>((resolve) => {
    const shell = execFile("sh", ["-c", script], { env }, (error, out, errors) =>
      resolve({ code: Number(error?.code ?? 0), said: out + errors }),
    );
    shell.stdin?.end();
  });
}

/** The first command that a message suggests. */
export function commandIn(message: string): string {
  const command = /"(kontiki [^"]*)"/.exec(message)?.[1];
  if (command === undefined) throw new Error(`no command in: ${message}`);
  return command;
}

export const messageOf = (failing: Promise<unknown>): Promise<string> =>
  failing.then(
    () => Promise.reject(new Error("it has succeeded")),
    (error: Error) => error.message,
  );
