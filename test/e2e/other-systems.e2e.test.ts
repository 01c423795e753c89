/** `kontiki dev` on Windows and macOS, as far as that can be tested on another operating system. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { afterAll, expect, test } from "vitest";
import { launchKontiki } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

const work = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-systems-"));
afterAll(() => fs.rmSync(work, { recursive: true, force: true }));

/** On Windows, `kill` terminates a process immediately, whatever the signal. */
const fakeOf = (platform: string) => `
Object.defineProperty(process, "platform", { value: "${platform}" });
const { ChildProcess } = require("node:child_process");
const { kill } = ChildProcess.prototype;
if (process.platform === "win32") ChildProcess.prototype.kill = function () { return kill.call(this, "SIGKILL"); };
`;

/** Paths and disks remain those of the host system. This only checks that the platform-specific code paths work. */
test.each(["win32", "darwin"])(
  "kontiki dev starts and shuts down cleanly if Node reports the platform as %s",
  async (platform) => {
    const fake = path.join(work, `${platform}.cjs`);
    fs.writeFileSync(fake, fakeOf(platform));
    const port = await freeRow(1);
    const data = path.join(work, `data-${platform}`);
    const args = ["dev", "--nodes", "1", "--port", String(port), "--data", data];
    const env = { NODE_OPTIONS: `--require=${fake}`, TEMP: work }; // on Windows, os.tmpdir() reads TEMP
    const { child: dev, printed } = launchKontiki(args, { env });
    try {
      await until(60_000, "it is ready", () => printed.stdout.includes("Ctrl-C stops it."));
      dev.kill("SIGINT");
      await until(30_000, "it has stopped", () => dev.exitCode !== null);
      expect([dev.exitCode, fs.existsSync(path.join(data, "node-1", ".kafka_cleanshutdown"))]).toEqual([0, true]);
    } finally {
      dev.kill("SIGKILL");
    }
  },
  120_000,
);
