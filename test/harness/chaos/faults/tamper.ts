/**
 * Uses strace to make the syncs of a running process fail, complete late, or report success without being performed.
 */
import { spawn } from "node:child_process";

const SYNCS = "fdatasync,fsync";

/**
 * @param calls the system calls to affect.
 * @returns a function that ends the tampering, and returns the number of affected calls
 */
export function tamper(pid: number, how: string, calls = SYNCS): () => Promise<number> {
  const tracer = spawn(
    "strace",
    ["-f", "-q", "-p", String(pid), "-e", `trace=${calls}`, "-e", `inject=${calls}:${how}`],
    { stdio: ["ignore", "ignore", "pipe"] },
  );
  let count = 0;
  tracer.stderr.on(
    "data",
    (chunk: Buffer) => (count += chunk.toString("utf8").split(/\((?:INJECTED|DELAYED)\)/).length - 1),
  );
  const gone = new Promise<void>((resolve) => tracer.on("close", () => resolve()));
  return async () => {
    tracer.kill("SIGINT"); // SIGINT makes strace detach from the process.
    await gone;
    return count;
  };
}
