import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";

const SCRIPT = `import { lockUntilExit } from "${pathToFileURL(join(__dirname, "../../../.ci/build/lock.mjs")).href}";
await lockUntilExit("lock");
console.log("locked");
process.stdin.resume();`;

test("a second installation waits for the first, and continues if that one is killed", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "kontiki-lock-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const start = () => {
    const child = spawn(process.execPath, ["--input-type=module", "-e", SCRIPT], { cwd });
    onTestFinished(() => void child.kill());
    return { child, locked: once(child.stdout, "data") };
  };
  const first = start();
  await first.locked;
  const second = start();
  expect(String(await Promise.race([second.locked, once(second.child.stderr, "data")]))).toContain("waiting for");
  first.child.kill("SIGKILL");
  await second.locked;
  second.child.stdin.end();
  await once(second.child, "exit");
  expect(existsSync(join(cwd, "lock"))).toBe(false);
});
