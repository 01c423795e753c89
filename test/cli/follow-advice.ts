/** Runs the commands that a message suggests, as a user would by pasting them into a shell. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { aimedAt } from "../../src/tools/common/suggested-commands.js";

const MAIN = join(__dirname, "../../dist/main.js");

/** The first command in the message that starts with `words`. */
export function commandIn(message: string, words: string): string {
  const found = new RegExp(`(?:"|^ +)(kontiki ${words}[^"\\n]*)`, "m").exec(message)?.[1];
  if (found === undefined) throw new Error(`no "kontiki ${words}" in: ${message}`);
  return found;
}

/** @returns the command's stdout and stderr */
export function follow(
  { bootstrapServers }: { readonly bootstrapServers: string },
  command: string,
): Promise<{ readonly code: number; readonly text: string }> {
  const script = `kontiki() { exec "$0" "${MAIN}" "$@" < /dev/null; }; ${aimedAt(bootstrapServers, command)}`;
  return new Promise((resolve) =>
    execFile("sh", ["-c", script, process.execPath], (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), text: stdout + stderr }),
    ),
  );
}
