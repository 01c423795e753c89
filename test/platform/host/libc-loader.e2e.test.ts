import { spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Built, buildHost } from "./built.js";

/** Like a file on a failed disk, a descriptor that is opened with this flag cannot be synced. */
const O_PATH = 0o10000000;
const LOAD = `require("./host/libc-loader.js").withSystemLibrary(() => "loaded")`;

describe.runIf(process.platform === "linux")("a process whose standard error cannot be synced", () => {
  let built: Built;
  beforeAll(() => {
    built = buildHost();
  });
  afterAll(() => built.remove());

  test.each([
    ["calls exit", `console.log(${LOAD}); process.exit(3)`],
    ["has no more work", `console.log(${LOAD}); process.exitCode = 3`],
    [
      "loaded the library in a worker",
      `require("./host/libc-loader.js").preventDeadlockAtExit();
      new Worker(\`require("node:worker_threads").parentPort.postMessage(${LOAD}); setInterval(() => {}, 1e3)\`, { eval: true })
        .on("message", (text) => { console.log(text); process.exit(3) })`,
    ],
  ])("ends with its exit code if it %s", (_, script) => {
    const broken = openSync(__filename, O_PATH);
    onTestFinished(() => closeSync(broken));
    const { status, stdout } = spawnSync(
      process.execPath,
      ["-e", `const { Worker } = require("node:worker_threads"); ${script}`],
      {
        cwd: built.folder,
        stdio: ["ignore", "pipe", broken],
        encoding: "utf8",
        timeout: 20_000,
        killSignal: "SIGKILL",
      },
    );
    expect({ status, stdout }).toEqual({ status: 3, stdout: "loaded\n" });
  });
});
