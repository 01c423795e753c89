/** A single node whose directory is empty, although it has stored a cluster there. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { RECORDS_MAX, writeRecord } from "../../src/platform/host/disk/used-directory-records.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { hasExited, launchKontiki, settingsEnvironment } from "../launch.mjs";
import { until } from "../wait.mjs";

function temporaryDirectory(): string {
  const root = mkdtempSync(join(tmpdir(), "kontiki-emptied-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  return root;
}

async function singleNode() {
  const root = temporaryDirectory();
  const [port = 0, controllerPort = 0] = await freePorts(2);
  const mount = join(root, "mount");
  const settings = nodeSettings({ index: 0, count: 1, ports: [port], controllerPorts: [controllerPort], data: mount });
  settings.delete("kontiki.quorum.found");
  /** Returns "ready" after the node has started and stopped, or else its error. */
  const run = async (variables: NodeJS.ProcessEnv = {}): Promise<string> => {
    const env = { XDG_STATE_HOME: join(root, "state"), ...settingsEnvironment(settings), ...variables };
    const { child, printed, stop, ended } = launchKontiki(["node"], { env });
    onTestFinished(() => void child.kill("SIGKILL"));
    const isReady = () => printed.all.includes('"event":"node-ready"');
    await until(60_000, "the node is ready or has exited", () => isReady() || hasExited(child));
    await (isReady() ? stop("SIGTERM") : ended);
    return isReady() ? "ready" : printed.stderr;
  };
  return { root, mount, data: join(mount, "node-1"), settings, run };
}

const REJECTED = /^kontiki: .*node-1 has no data, .*check that its disk is mounted.*, or delete (.+)\n$/;

test("a missing mount stops the start without a write, until the disk is back", async () => {
  const { root, mount, data, run } = await singleNode();
  expect(await run()).toBe("ready");
  renameSync(mount, join(root, "disk"));
  expect(await run()).toMatch(REJECTED);
  expect(existsSync(mount)).toBe(false);
  mkdirSync(data, { recursive: true });
  expect(await run()).toMatch(REJECTED);
  expect(readdirSync(data)).toEqual([]);
  rmSync(mount, { recursive: true });
  renameSync(join(root, "disk"), mount);
  expect(await run()).toBe("ready");
});

test("the setting or the deletion of the record starts a new cluster, which is protected again", async () => {
  const { mount, run } = await singleNode();
  expect(await run()).toBe("ready");
  rmSync(mount, { recursive: true });
  expect(await run({ KONTIKI_QUORUM_FOUND: "true" })).toBe("ready");
  rmSync(mount, { recursive: true });
  rmSync(REJECTED.exec(await run())?.[1] ?? "the node has started");
  expect(await run()).toBe("ready");
  rmSync(mount, { recursive: true });
  expect(await run()).toMatch(REJECTED);
});

test("a node starts without a usable state directory, and keeps no record among its data", async () => {
  const { root, data, run } = await singleNode();
  writeFileSync(join(root, "file"), "");
  expect(await run({ XDG_STATE_HOME: join(root, "file") })).toBe("ready");
  expect(await run({ XDG_STATE_HOME: join(data, "state") })).toBe("ready");
  expect(readdirSync(data)).not.toContain("state");
});

test("a node without log.dirs does not start", async () => {
  const { settings, run } = await singleNode();
  settings.delete("log.dirs");
  expect(await run()).toMatch(/^kontiki: log\.dirs is required[^\n]*\n$/);
});

test("the number of records is limited", () => {
  const records = temporaryDirectory();
  for (let i = 1; i < RECORDS_MAX; i++) writeFileSync(join(records, String(i)), "");
  for (const name of ["at-limit", "above"]) {
    writeRecord(join(records, name), "/data");
    expect(readdirSync(records)).toHaveLength(RECORDS_MAX);
    expect(readdirSync(records)).toContain(name);
  }
});
