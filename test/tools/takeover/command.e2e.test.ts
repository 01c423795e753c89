/** `kontiki takeover`, and a node start that performs a takeover, as processes on real disks. */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { freePorts } from "../../../src/platform/host/network/free-ports.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import { until } from "../../e2e/cluster.js";
import { writeKafka } from "./steps/stopped-kafka.js";

const root = mkdtempSync(join(tmpdir(), "kontiki-takeover-"));
const children: ChildProcess[] = [];
afterAll(() => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(root, { recursive: true, force: true });
});

const LOADED = join(root, "loaded");
const HOOK = join(root, "hook.cjs");
writeFileSync(
  HOOK,
  `if (require("node:worker_threads").isMainThread)
    process.on("exit", () => require("node:fs").writeFileSync(${JSON.stringify(LOADED)}, Object.keys(require.cache).join("\\n")));`,
);

function kontiki(words: readonly string[], input = "") {
  const child = spawn(process.execPath, ["-r", HOOK, join(__dirname, "../../../dist/main.js"), ...words]);
  children.push(child);
  const run = { child, said: "", ended: new Promise((resolve) => child.on("close", resolve)) };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes) => (run.said += String(bytes)));
  child.stdin.end(input);
  return run;
}

async function said(code: number, words: readonly string[], input = ""): Promise<string> {
  const run = kontiki(words, input);
  expect(await run.ended, run.said).toBe(code);
  return run.said;
}

async function stoppedKafka(name: string, voters: readonly number[]) {
  const [client, http, ...controllers] = await freePorts(2 + voters.length);
  const data = join(root, name);
  const sim = new Simulation({ seed: 1, guarded: false });
  writeKafka(sim.machine("n1"), { id: 1, folders: ["/data"], replicas: [[1]], records: 3 });
  for (const { path, bytes } of sim.machine("n1").disk.image().files) {
    const file = join(data, path.slice("/data".length));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes);
  }
  sim.end();
  const settings = `node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER
controller.quorum.voters=${voters.map((id, i) => `${id}@127.0.0.1:${controllers[i]}`).join(",")}
listeners=PLAINTEXT://127.0.0.1:${client},CONTROLLER://127.0.0.1:${controllers[0]}
log.dirs=${data.replaceAll("\\", "/")}\nlog.retention.hours=-1\nkontiki.http.listener=127.0.0.1:${http}\nkontiki.takeover=true\n`;
  writeFileSync(`${data}.properties`, settings);
  return { data, http, config: ["--config", `${data}.properties`], bootstrap: ["--bootstrap", `127.0.0.1:${client}`] };
}

test("a start takes over without loading the takeover code, and an undo reports what was written since", async () => {
  const { data, config, bootstrap } = await stoppedKafka("one", [1]);
  const node = kontiki(["node", ...config]);
  await until(30_000, "the node is ready", () => node.said.includes("node-ready") || node.child.exitCode !== null);
  expect(node.said).toMatch(/1 topic, 1 partition[^]*taken over[^]*node-ready/);
  await Promise.all([
    said(0, ["produce", "orders", ...bootstrap], "a\nb\n"),
    said(0, ["topics", "create", "fresh", "--replicas", "1", ...bootstrap]),
    said(0, ["users", "delete", "alice", ...bootstrap]),
  ]);
  node.child.kill("SIGTERM");
  expect(await node.ended).toBe(0);
  const loaded = readFileSync(LOADED, "utf8").replaceAll("\\", "/").split("\n");
  expect(loaded.filter((path) => path.includes("/dist/node/")).length).toBeGreaterThan(20);
  expect(loaded.filter((path) => /\/dist\/.*(takeover\/|kraft)/.test(path))).toEqual([
    expect.stringMatching(/node-startup-hook\.js$/),
  ]);

  expect(readFileSync(join(data, "kontiki/DO-NOT-DELETE.txt"), "utf8")).toContain("kontiki takeover undo");
  const shown = await said(0, ["takeover", "undo", ...config, "--yes"]);
  expect(shown).not.toContain("any other node");
  expect(shown).toMatch(/\n {2}orders: 2 records\n {2}topics that were created: fresh\n {2}user passwords .*: alice\n/);
  expect(existsSync(join(data, "kontiki"))).toBe(false);
  expect(await said(0, ["takeover", ...config])).toMatch(
    /Start the node: kontiki node --config .*one\.properties'?\n$/,
  );
});

test("while a takeover waits for another node, it answers probes and stops on a signal", async () => {
  const { data, http, config } = await stoppedKafka("two", [1, 2]);
  const node = kontiki(["node", ...config]);
  await until(30_000, "it waits", () => node.said.includes("waiting") || node.child.exitCode !== null);
  expect((await fetch(`http://127.0.0.1:${http}/live`)).status).toBe(200);
  expect(await (await fetch(`http://127.0.0.1:${http}/startup`)).text()).toMatch(/taking over .*waiting/);
  node.child.kill("SIGTERM");
  expect(await node.ended).toBe(0);
  expect(existsSync(join(data, "kontiki"))).toBe(false);
});

test.skipIf(process.platform === "win32")("a start reads its settings once, so they may come from a pipe", () => {
  const command = `echo node.id=x | "${process.execPath}" "${join(__dirname, "../../../dist/main.js")}" node --config /dev/stdin`;
  expect(spawnSync("sh", ["-c", command], { encoding: "utf8" }).stderr).toContain("node.id=x");
});
