/**
 * Real nodes are stopped by `kontiki stop`, as Kubernetes runs it before sending its signal and as operators run it,
 * and by signals alone. test/node/deadlines.slow.test.ts measures the duration in virtual time.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { freeRow, ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
let first = 0;

beforeAll(async () => {
  first = await freeRow(4);
  cluster = await ProcessCluster.start(3, { "kontiki.http.listener": `127.0.0.1:{id+${first}}` });
  expect((await cluster.command("topics", "create", "t", "--partitions", "6")).code).toBe(0);
});
afterAll(() => cluster.close());

const at = (id: number): string => `127.0.0.1:${first + id}`;
const lives = (id: number): boolean => cluster.nodes.get(id)?.process !== null;

async function get(id: number, path: string, options: RequestInit = {}): Promise<string> {
  try {
    const response = await fetch(`http://${at(id)}${path}`, options);
    return `${response.status} ${(await response.text()).trim()}`;
  } catch {
    return "no answer";
  }
}

/** The number of the topic's partitions that the node leads. */
const led = async (id: number): Promise<number> =>
  (await cluster.command("topics", "describe", "t", "--json")).stdout.split(`"leader": ${id},`).length - 1;

test("after stop --prepare a node exits immediately, and the next node waits for it until its own deadline", async () => {
  expect(await led(2)).toBeGreaterThan(0);
  await until(10_000, "node 2 could stop", async () => (await get(2, "/can-stop")) === "200 the node can stop");
  const prepared = await cluster.command("stop", "--prepare", "--at", at(2), "--wait", "60s");
  expect(prepared, cluster.tail()).toMatchObject({ code: 0, stdout: "node 2 can be terminated\n" });
  expect(lives(2)).toBe(true);
  expect(await get(2, "/live")).toBe("200 live");
  await until(
    5_000,
    "it says that it stops",
    async () => (await get(2, "/ready")) === "503 not ready: this broker is stopping",
  );
  expect(await led(2)).toBe(0);
  const second = cluster.nodes.get(2)?.process;
  await cluster.stop(2);
  expect(second?.exitCode).toBe(0);

  expect(await get(3, "/can-stop")).toMatch(/^503 .*(replicas in sync|voters caught up|is stopping)/s);
  const forced = await cluster.command("stop", "--at", at(3), "--wait", "2s");
  expect(forced.code, forced.stderr).toBe(3);
  expect(forced.stdout).toBe("node 3 has stopped\n");
  expect(forced.stderr).toMatch(/^waiting: .*^unsafe shutdown: .*replicas in sync/ms);
  await until(5_000, "its process has ended", () => !lives(3));

  cluster.launch(2);
  cluster.launch(3);
  for (const id of [1, 2, 3])
    await until(60_000, `node ${id} is ready`, async () => (await get(id, "/ready")) === "200 ready");
});

test("an interrupted stop request is cancelled", async () => {
  await cluster.kill(2);
  const command = cluster.terminal("stop", "--prepare", "--at", at(1), "--wait", "10m");
  let said = "";
  command.stderr.on("data", (bytes: Buffer) => (said += bytes.toString()));
  await until(20_000, "it tells why it waits", () => said.includes("waiting: "));
  command.kill("SIGINT");
  await until(
    30_000,
    "the node goes on",
    () => cluster.nodes.get(1)?.lines.some((line) => line.includes("stop request abandoned")) === true,
  );
  expect(await get(1, "/ready")).toBe("200 ready");
  cluster.launch(2);
  await until(60_000, "node 2 is ready", async () => (await get(2, "/ready")) === "200 ready");
});

test("a node whose exit is slow is reported as stopped only after it has exited", async () => {
  await cluster.stop(2);
  const lastWrite = join(cluster.folder, "last-write");
  vi.stubEnv("NODE_OPTIONS", `--require ${JSON.stringify(join(__dirname, "slow-exit.cjs"))}`);
  vi.stubEnv("TEST_KONTIKI_EXIT_FILE", lastWrite);
  cluster.launch(2);
  vi.unstubAllEnvs();
  await cluster.ready();
  expect(await cluster.command("stop", "--at", at(2))).toMatchObject({ code: 0, stdout: "node 2 has stopped\n" });
  expect(existsSync(lastWrite)).toBe(true);
  cluster.launch(2);
  await until(60_000, "node 2 is ready", async () => (await get(2, "/ready")) === "200 ready");
});

test("stop requests are accepted only from localhost, and not through a proxy", async () => {
  expect(await get(1, "/stop")).toBe("404 not found");
  expect(await get(1, "/stop?end=true", { method: "POST" })).toBe("403 only requests from localhost are allowed");
  expect(
    await get(1, "/stop?end=true", {
      method: "POST",
      headers: { "x-kontiki-command": "1", "x-forwarded-for": "10.0.0.1" },
    }),
  ).toBe("403 only requests from localhost are allowed");
  expect(lives(1)).toBe(true);
});

test("nodes that are all stopped at the same time shut down cleanly", async () => {
  const processes = [...cluster.nodes.values()].map((node) => node.process);
  for (const id of [1, 2, 3]) cluster.signal(id, "SIGTERM");
  await until(20_000, "all have ended", () => ![1, 2, 3].some(lives));
  expect(processes.map((node) => node?.exitCode)).toEqual([0, 0, 0]);
  for (const { lines } of cluster.nodes.values())
    expect(lines.some((line) => line.includes('"event":"node-failed"'))).toBe(false);
});
