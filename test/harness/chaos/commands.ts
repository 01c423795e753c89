/** Runs system commands asynchronously, so that clients keep running meanwhile. */
import { spawn } from "node:child_process";

/** @returns the command's output. @throws with its error output if it fails */
export function command(name: string, args: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(name, args, { stdio: ["pipe", "pipe", "pipe"] });
    let printed = "";
    let complaint = "";
    child.stdout.on("data", (chunk: Buffer) => (printed += chunk.toString("utf8")));
    child.stderr.on("data", (chunk: Buffer) => (complaint += chunk.toString("utf8")));
    child.stdin.on("error", () => undefined); // The command may exit without reading all of its input.
    child.on("error", reject);
    child.on("close", (code) =>
      code === 0
        ? resolve(printed)
        : reject(new Error(`${name} ${args.join(" ")}: ${complaint.trim() || `exit code ${code}`}`)),
    );
    child.stdin.end(input);
  });
}

export const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

/** @returns the first non-null result, or null on timeout */
export async function within<T>(
  limitMs: number,
  look: () => T | null | Promise<T | null>,
  everyMs = 50,
): Promise<T | null> {
  const end = performance.now() + limitMs;
  for (;;) {
    const found = await look();
    if (found !== null) return found;
    if (performance.now() > end) return null;
    await sleep(everyMs);
  }
}
