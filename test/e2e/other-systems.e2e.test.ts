/** `kontiki dev` on Windows and macOS, as far as it can be tried on another system. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { afterAll, expect, test } from "vitest";
import { launchKontiki } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

const work = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-systems-"));
afterAll(() => fs.rmSync(work, { recursive: true, force: true }));

/** On Windows `kill` ends a process at once, whichever signal it names. */
const fakeOf = (platform: string) => `
Object.defineProperty(process, "platform", { value: "${platform}" });
const { ChildProcess } = require("node:child_process");
const { kill } = ChildProcess.prototype;
if (process.platform === "win32") ChildProcess.prototype.kill = function () { return kill.call(this, "SIGKILL"); };
`;

/** The paths stay those of this system, and so do its disks: what is tried is that every way taken there leads somewhere. */
test.each(["win32", "darwin"])(
  "kontiki dev starts and stops in good order where Node says that this is %s",
  async (platform) => {
    const fake = path.join(work, `${platform}.cjs`);
    fs.writeFileSync(fake, fakeOf(platform));
    const port = await freeRow(1);
    const data = path.join(work, `data-${platform}`);
    const args = ["dev", "--nodes", "1", "--port", String(port), "--data", data];
    const { child: dev, printed } = launchKontiki(args, { env: { NODE_OPTIONS: `--require=${fake}` } });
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
