/** deploy/kontiki.service. The test runs the unit's commands itself, because CI has no service manager. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../src/platform/host/network/free-ports.js";
import { ROOT, text } from "./files.js";

const UNIT = "deploy/kontiki.service";

describe.runIf(spawnSync("systemd-analyze", ["--version"]).status === 0)("the systemd unit", () => {
  test("passes systemd-analyze verify without a warning", () => {
    const { status, stderr } = spawnSync("systemd-analyze", ["verify", join(ROOT, UNIT)], { encoding: "utf8" });
    expect(status, stderr).toBe(0);
    expect(stderr).not.toContain("kontiki"); // it also reports on the machine's own units
  });

  test("starts a node, and shuts it down cleanly", async () => {
    const directory = mkdtempSync(join(tmpdir(), "kontiki-systemd-"));
    onTestFinished(() => rmSync(directory, { recursive: true, maxRetries: 3 }));
    const [client, controller, http] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const settings = `node.id=1
      process.roles=broker,controller
      listeners=PLAINTEXT://${client},CONTROLLER://${controller}
      controller.listener.names=CONTROLLER
      controller.quorum.voters=1@${controller}
      kontiki.http.listener=${http}
      log.dirs=${directory}/data`;
    writeFileSync(join(directory, "node.properties"), settings);
    writeFileSync(join(directory, "security.properties"), "");
    const program = `#!/bin/sh\nexec '${process.execPath}' '${join(ROOT, "dist/main.js")}' "$@"`;
    writeFileSync(join(directory, "kontiki"), program, { mode: 0o755 });
    const unit = text(UNIT).replaceAll("/etc/kontiki", directory);
    const value = (key: string) => new RegExp(`^${key}=-?(.*)`, "m").exec(unit)?.[1];
    const script = (key: string) => ["-c", `export ${value("Environment")}; exec ${value(key)}`];
    const env = { PATH: directory };

    const node = spawn("/bin/sh", script("ExecStart"), { env, stdio: ["ignore", "ignore", "inherit"] });
    onTestFinished(() => void node.kill("SIGKILL"));
    await expect.poll(async () => (await fetch(`http://${http}/ready`)).status, { timeout: 60_000 }).toBe(200);
    expect(execFileSync("/bin/sh", script("ExecStop"), { env, encoding: "utf8" })).toBe("node 1 can be terminated\n");
    node.kill("SIGTERM");
    expect(await once(node, "exit")).toEqual([0, null]);
  });
});
