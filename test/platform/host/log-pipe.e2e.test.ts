/**
 * Logging to a pipe whose reader is slow, stalled or gone: the reader gets as much as it reads, and the process still
 * exits.
 */
import { once } from "node:events";
import { type ChildProcess, spawn } from "node:child_process";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Built, buildHost } from "./built.js";

const END_MAX_MS = 10_000;
const LINES = 3_000; // More than fits in a pipe buffer.

let built: Built;
let script: string;
const children: ChildProcess[] = [];

beforeAll(() => {
  built = buildHost();
  // Logs the given number of lines, prints "ready" on another stream, and on request logs a final line and exits.
  script = built.script(
    "logs.cjs",
    `const { openLog } = require("./host/logging/logger.js");
     const log = openLog({ level: "info" });
     const logger = log.logger({}, null);
     for (let i = 0; i < Number(process.argv[2]); i++) logger.info({ i, padding: "x".repeat(100) }, "line");
     process.stderr.write("ready");
     process.stdin.once("data", () => {
       for (const line of ["last but one", "last"]) logger.info({}, line);
       log.flush();
       process.exit(0);
     });`,
  );
});

afterAll(() => {
  for (const child of children) child.kill("SIGKILL");
  built.remove();
});

/**
 * @param reader a shell command that reads the log. The caller waits only for the logging process, not for the reader.
 */
async function logTo(
  reader: string,
  lines: number,
): Promise<{ readonly said: () => string; end(): Promise<number | null> }> {
  const child = spawn("bash", ["-c", `exec "$0" "$1" "$2" > >(${reader})`, process.execPath, script, String(lines)], {
    stdio: ["pipe", "pipe", "pipe"],
  });
  children.push(child);
  let said = "";
  child.stdout.on("data", (bytes) => (said += String(bytes)));
  await once(child.stderr, "data");
  return {
    said: () => said,
    async end() {
      const late = setTimeout(() => child.kill("SIGKILL"), END_MAX_MS);
      child.stdin.write("end\n");
      const [code] = (await once(child, "close")) as [number | null];
      clearTimeout(late);
      return code;
    },
  };
}

test("all lines arrive in order, including the last one", async () => {
  const process = await logTo("cat", LINES);
  expect(await process.end()).toBe(0);
  const lines = process
    .said()
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { readonly i?: number; readonly msg: string });
  expect(lines.slice(0, -2).map(({ i }) => i)).toEqual(Array.from({ length: LINES }, (_, i) => i));
  expect(lines.at(-1)?.msg).toBe("last");
});

test("a process exits even if the reader of its log has left", async () => {
  const process = await logTo("head -n 1 > /dev/null 2>&1", 1);
  expect(await process.end()).toBe(0);
});

test("a process exits even if the reader of its log has stalled", async () => {
  const process = await logTo("exec sleep 20 > /dev/null 2>&1", LINES);
  expect(await process.end()).toBe(0);
});
