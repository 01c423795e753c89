/** `kontiki dev --control` and `kontiki control` as processes, with kafkajs. */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { launchKontiki } from "../launch.mjs";
import { until } from "./cluster.js";

function kontiki(words: readonly string[], environment: NodeJS.ProcessEnv = {}) {
  const { child, printed, ended } = launchKontiki(words, { env: environment });
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, printed, ended: ended.then((code) => ({ code, out: printed.stdout, error: printed.stderr })) };
}

async function dev(words: readonly string[], environment?: NodeJS.ProcessEnv) {
  const started = kontiki(["dev", "--control", "0", ...words], environment);
  const port = () => /^control: http:\/\/127\.0\.0\.1:(\d+)$/m.exec(started.printed.stdout)?.[1];
  await until(60_000, "it is ready", () => port() !== undefined);
  const control = (...given: string[]) => kontiki(["control", ...given], { KONTIKI_CONTROL: port() }).ended;
  const ask = async (method: string, path: string, body?: object): Promise<unknown> =>
    (await fetch(`http://127.0.0.1:${port()}${path}`, { method, body: JSON.stringify(body) })).json();
  return { ...started, port: port() ?? "", control, ask };
}

test("a test controls faults and time, and Ctrl-C shuts the cluster down cleanly", async () => {
  const { child, printed, ended, ask, control } = await dev(["--port", "0", "--clock", "manual"], {
    KAFKA_LOG_RETENTION_HOURS: "1",
    KAFKA_NODE_ID: "7", // `kontiki dev` overrides this setting.
  });
  expect(printed.stdout).toMatch(/kontiki is ready: a test cluster of 3 nodes, all in this process\ndata: in memory/);
  await ask("POST", "/topics", { orders: {} });
  await ask("POST", "/faults", { api: "Produce", error: "NOT_LEADER_OR_FOLLOWER", times: 2 });
  await ask("POST", "/brokers/2/kill");

  const brokers = /^brokers: (.*)$/m.exec(printed.stdout)?.[1]?.split(",") ?? [];
  const client = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 20 } });
  const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value: "é🚣" }] });
  await producer.disconnect();

  expect(await ask("GET", "/faults/1")).toMatchObject({ struck: 2 });
  expect((await control("--ascii", "get", "/topics/orders/records")).out).toContain('"\\u00e9\\ud83d\\udea3"');
  expect(await control("POST", "/advance", '{"duration": "2h"}')).toMatchObject({ code: 0 });
  expect(await ask("GET", "/topics/orders/records")).toEqual([]);
  child.kill("SIGINT");
  expect(await ended).toMatchObject({ code: 0, error: "", out: expect.stringMatching(/broker fenced +broker=2/) });
});

test("SIGTERM lists the faults that never triggered, and exits with code 1", async () => {
  const [port] = await freePorts(1);
  const { child, ended, ask } = await dev(["--nodes", "1", "--port", String(port)]);
  expect(await ask("GET", "/cluster")).toMatchObject({ bootstrap: [`127.0.0.1:${port}`] });
  await ask("POST", "/faults", { api: "Fetch", drop: true });
  child.kill("SIGTERM");
  expect(await ended).toMatchObject({ code: 1, error: expect.stringMatching(/a fault never triggered.*"Fetch"/s) });
});

test("with --idle no cluster runs until POST /start, and kontiki control exits with 1 or 2 on errors", async () => {
  const { child, ended, control, port } = await dev(["--idle", "--port", "0"]);
  expect(await control("GET", "/now")).toEqual({
    code: 1,
    out: "",
    error: "kontiki: no cluster is running: start one with POST /start\n",
  });
  expect(JSON.parse((await control("POST", "/start", '{"nodes": 2}')).out).bootstrap).toHaveLength(2);
  expect(await control("POST", "/advance", "7d")).toMatchObject({
    code: 2,
    error: expect.stringContaining("not JSON"),
  });
  expect(await control("GET", "now")).toMatchObject({ code: 2 });
  for (const words of [[port], ["0", "--nodes", "1", "--port", port]])
    expect((await kontiki(["dev", "--control", ...words]).ended).error).toContain(`port ${port} is in use`);
  child.kill("SIGTERM");
  expect((await ended).code).toBe(0);
});

test.each([
  ["--control 0 --data ./data", "disks are in memory"],
  ["--control 0 --coordination zookeeper", "which ZooKeeper cannot join"],
  ["--control 0 --nodes 10", "--nodes: 10 is not a whole number from 1 to 9"],
  ["--clock manual", "add --control"],
  ["--idle", "add --control"],
  ["--port 0", "--port 0: must be from 1"],
])("dev %s is rejected", async (words, why) =>
  expect(await kontiki(["dev", ...words.split(" ")]).ended).toMatchObject({
    code: 2,
    error: expect.stringContaining(why),
  }),
);
