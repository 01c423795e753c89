/**
 * What real nodes report while they wait for other nodes: in the log, over HTTP and to Kafka clients. Also the metrics
 * that a running node reports about itself.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { openLog } from "../../src/platform/host/logging/logger.js";
import { NO_RPC } from "../../src/platform/host/rpc/no-rpc.js";
import { makeWorld } from "../../src/platform/host/create-real-world.js";
import { errorCode } from "../../src/protocol/wire/errors.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../src/protocol/wire/messages/55-describe-quorum.js";
import { hasExited, launchKontiki, MAIN, settingsEnvironment, type Launched } from "../launch.mjs";
import { until } from "./cluster.js";

const COUNT = 3;
const folder = mkdtempSync(join(tmpdir(), "kontiki-waiting-"));
const world = makeWorld({
  root: folder,
  syncClass: "data",
  rpc: NO_RPC,
  log: openLog({ level: "silent", write: () => undefined }),
  onHalt: () => undefined,
});
const running = new Map<number, Launched>();
let ports: readonly number[] = [];
let controllerPorts: readonly number[] = [];
let httpPorts: readonly number[] = [];

beforeAll(async () => {
  const all = await freePorts(3 * COUNT);
  [ports, controllerPorts, httpPorts] = [all.slice(0, COUNT), all.slice(COUNT, 2 * COUNT), all.slice(2 * COUNT)];
});
afterAll(async () => {
  for (const id of [...running.keys()]) await kill(id);
  rmSync(folder, { recursive: true, force: true });
});

function launch(id: number): void {
  const settings = nodeSettings({ index: id - 1, count: COUNT, ports, controllerPorts, data: folder }).set(
    "kontiki.http.listener",
    `127.0.0.1:${httpPorts[id - 1]}`,
  );
  running.set(id, launchKontiki(["node"], { env: settingsEnvironment(settings) }));
}

async function kill(id: number): Promise<void> {
  const child = running.get(id)?.child;
  child?.kill("SIGKILL");
  await until(10_000, `node ${id} is gone`, () => child === undefined || hasExited(child));
  running.delete(id);
}

async function get(id: number, path: string): Promise<{ readonly status: number; readonly body: string }> {
  try {
    const response = await fetch(`http://127.0.0.1:${httpPorts[id - 1]}${path}`);
    return { status: response.status, body: await response.text() };
  } catch {
    return { status: 0, body: "" };
  }
}

async function describe(id: number): Promise<DescribeQuorumResponse> {
  const client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: ports[id - 1] ?? 0 }], 5_000);
  try {
    return await client.ask(DescribeQuorumRequest, DescribeQuorumResponse, {
      topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
    });
  } finally {
    client.close();
  }
}

/** Checks that the node reports the reason over HTTP, in its log and to a Kafka client. */
async function tellsOf(id: number, why: string): Promise<void> {
  await until(30_000, `node ${id} says over HTTP: ${why}`, async () => {
    const { status, body } = await get(id, "/ready");
    return status === 503 && body.includes(why);
  });
  await until(10_000, `node ${id} says in its log: ${why}`, () => running.get(id)?.printed.all.includes(why) === true);
  expect(await describe(id)).toMatchObject({
    errorCode: errorCode("NOT_CONTROLLER"),
    errorMessage: expect.stringContaining(why) as string,
  });
}

/** Runs a command, and returns its standard output and standard error. */
function command(
  id: number,
  ...words: readonly string[]
): Promise<{ readonly failed: boolean; readonly said: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [MAIN, ...words, "--bootstrap", `127.0.0.1:${ports[id - 1]}`], (error, stdout, stderr) =>
      resolve({ failed: error !== null, said: stdout + stderr }),
    );
  });
}

test("the missing voter is named both by a new cluster and by a cluster that has lost its majority", async () => {
  launch(1);
  launch(2);
  const third = `waiting for node 3 at 127.0.0.1:${controllerPorts[2]} (connection refused)`;
  for (const id of [1, 2])
    await tellsOf(id, `there is no cluster yet: bootstrapping requires all 3 voters to be connected; ${third}`);
  for (const { printed } of running.values())
    expect(printed.all.split("\n").filter((line) => line.includes(third)).length).toBeLessThan(5);

  for (const words of [["status"], ["topics", "create", "orders"]])
    expect(await command(2, ...words)).toEqual({ failed: true, said: expect.stringContaining(third) as string });

  launch(3);
  for (const id of [1, 2, 3])
    await until(30_000, `node ${id} is ready`, async () => (await get(id, "/ready")).status === 200);
  expect(await describe(3)).toMatchObject({ errorCode: 0, topics: [{ partitions: [{ errorCode: 0 }] }] });

  await kill(2);
  await kill(3);
  await tellsOf(
    1,
    `the metadata quorum has no leader: 2 of 3 voters are required, but only 1 can be reached; waiting for node 2 at 127.0.0.1:${controllerPorts[1]} (connection refused), node 3 at`,
  );
  launch(2);
  await until(30_000, "two are enough", async () => (await get(1, "/ready")).status === 200);
});

test("a node reports process and thread metrics under the names that dashboards expect", async () => {
  if (!running.has(1)) launch(1);
  await until(30_000, "it can be scraped", async () => (await get(1, "/metrics")).status === 200);
  const { body } = await get(1, "/metrics");
  const value = (series: string) =>
    Number(
      body
        .split("\n")
        .find((line) => line.startsWith(`${series} `))
        ?.split(" ")[1],
    );
  expect(value("process_resident_memory_bytes")).toBeGreaterThan(20e6);
  expect(value("process_cpu_seconds_total")).toBeGreaterThan(0.05);
  if (process.platform === "linux") expect(value("process_open_fds")).toBeGreaterThan(10);
  for (const thread of ["main", "controller"]) {
    expect(value(`nodejs_eventloop_lag_seconds{thread="${thread}"}`)).toBeGreaterThanOrEqual(0);
    expect(value(`nodejs_eventloop_lag_p99_seconds{thread="${thread}"}`)).toBeGreaterThanOrEqual(0);
    expect(value(`nodejs_heap_size_used_bytes{thread="${thread}"}`)).toBeGreaterThan(1e6);
  }
  const names = body
    .split("\n")
    .filter((line) => line.startsWith("# TYPE "))
    .map((line) => line.split(" ")[2]);
  expect(new Set(names).size).toBe(names.length);
});
