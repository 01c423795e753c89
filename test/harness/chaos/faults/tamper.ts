/** Syncs of a running process that fail, are late, or never happen though they succeed: strace changes what the kernel does with them. */
import { spawn } from "node:child_process";

const SYNCS = "fdatasync,fsync";

/** @param calls the system calls to affect. @returns how to end it, which tells how many calls it reached */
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
    tracer.kill("SIGINT"); // it lets go of the process
    await gone;
    return count;
  };
}
