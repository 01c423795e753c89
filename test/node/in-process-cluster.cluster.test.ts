/** The addresses and the lifecycle of a cluster that runs inside a program. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { expect, onTestFinished, test } from "vitest";
import { configValues } from "../../src/client/admin/configs.js";
import { createTopics, describeTopic } from "../../src/client/admin/topics.js";
import { startCluster } from "../../src/node/in-process-cluster.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { portOf, withClient } from "../broker/server/client.js";
import { freeRow } from "../e2e/cluster.js";
import { write } from "../tools/console-views/stage.js";

const answers = (host: string, port: number) =>
  new Promise<boolean>((resolve) => {
    const socket = connect({ host, port }, () => resolve(true)).on("error", () => resolve(false));
    socket.unref();
  });

test("the cluster is reachable on localhost, whichever of its addresses a client tries first", async () => {
  const cluster = await startCluster();
  try {
    const port = Number(cluster.bootstrapServers.replace("127.0.0.1:", ""));
    const own = Object.values(networkInterfaces()).flatMap((one) => (one ?? []).map(({ address }) => address));
    for (const host of ["127.0.0.1", "::1"]) expect(await answers(host, port), host).toBe(own.includes(host));
  } finally {
    await cluster.close();
  }
});

test("closing a cluster a second time has no effect", async () => {
  const cluster = await startCluster();
  const port = portOf(cluster);
  await Promise.all([cluster.close(), cluster.close()]);
  expect(await answers("127.0.0.1", port)).toBe(false);
  const successor = await startCluster();
  onTestFinished(() => successor.close());
  await expect(cluster.close()).resolves.toBeUndefined();
  expect((await withClient(successor, (client) => client.metadata([]))).brokers).toHaveLength(1);
});

test("a program that exits without closing its cluster leaves no directory behind", () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-left-"));
  try {
    const program = `require(${JSON.stringify(join(__dirname, "../../dist/index.js"))}).startCluster().then(() => process.exit(3))`;
    const { status } = spawnSync(process.execPath, ["-e", program], { env: { ...process.env, TMPDIR: folder } });
    expect([status, readdirSync(folder)]).toEqual([3, []]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

/**
 * Runs a program with its own temporary directory, and waits until that directory is empty.
 * @returns the program's exit status and output
 */
async function leavingNothing(program: string): Promise<readonly [number | string | null, string]> {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-left-"));
  try {
    const load = `const { startCluster } = require(${JSON.stringify(join(__dirname, "../../dist/index.js"))});`;
    const options = { env: { ...process.env, TMPDIR: folder }, encoding: "utf8", timeout: 30_000 } as const;
    const { status, signal, stdout } = spawnSync(process.execPath, ["-e", load + program], options);
    await expect.poll(() => readdirSync(folder), { timeout: 10_000 }).toEqual([]);
    return [status ?? signal, stdout.trim()];
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("a program that is killed, as test runners kill their workers, leaves no directory behind", async () => {
  expect(await leavingNothing('startCluster().then(() => process.kill(process.pid, "SIGKILL"))')).toEqual([
    "SIGKILL",
    "",
  ]);
});

test("a start that fails halfway leaves no directory, and nothing that keeps the program alive", async () => {
  const port = await freeRow(3);
  const program = `const taken = require("net").createServer().listen(${port + 1}, "127.0.0.1", async () => {
    await startCluster({ nodes: 3, port: ${port} }).catch((error) => console.log(error.code));
    await startCluster({ settings: { "num.partitions": "many" } }).catch((error) => console.log(error.name));
    taken.close();
  })`;
  expect(await leavingNothing(program)).toEqual([0, "address-in-use\nSettingsError"]);
});

test("three nodes in one program need neither gRPC nor a logger", async () => {
  const program = `startCluster({ nodes: 3 }).then((cluster) => cluster.close())
    .then(() => console.log(Object.keys(require.cache).filter((path) => /grpc-js|pino|node-forge/.test(path))))`;
  expect(await leavingNothing(program)).toEqual([0, "[]"]);
});

test("an invalid number of nodes is rejected", async () => {
  for (const nodes of [0, -1, 1.5, Number.NaN])
    await expect(startCluster({ nodes })).rejects.toThrow("is not a valid node count");
});

test("the listeners that a program configures are advertised to clients", async () => {
  const [port, controllerPort] = await freePorts(2);
  const cluster = await startCluster({
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
      "controller.quorum.voters": `1@127.0.0.1:${controllerPort}`,
    },
  });
  try {
    expect(cluster.bootstrap).toEqual([`127.0.0.1:${port}`]);
  } finally {
    await cluster.close();
  }
});

test("settings may be numbers, and a heartbeat interval of 0, which Kafka accepts, keeps a node ready", async () => {
  const cluster = await startCluster({
    settings: { "broker.heartbeat.interval.ms": 0, "auto.create.topics.enable": false },
  });
  onTestFinished(() => cluster.close());
  await withClient(cluster, async (client) => {
    const keys = ["broker.heartbeat.interval.ms", "auto.create.topics.enable", "broker.session.timeout.ms"];
    const settings = (await configValues(client, "broker", ["1"], keys)).get("1");
    expect(settings?.get("broker.heartbeat.interval.ms")).toBe("0");
    expect(settings?.get("auto.create.topics.enable")).toBe("false");
    await createTopics(client, [{ name: "orders", partitions: 1, replicas: 1, configs: [] }]);
    // Without heartbeats, the controller would fence the broker during this time.
    await client.connectOptions.clock.sleep(1.2 * Number(settings?.get("broker.session.timeout.ms")));
    expect((await describeTopic(client, "orders")).partitions).toMatchObject([{ leader: 1, epoch: 0 }]);
    await write(client, "orders", 0, 1);
  });
});

test("three nodes restart on Kontiki's ZooKeeper server, and a Raft cluster rejects their directory", async () => {
  const data = mkdtempSync(join(tmpdir(), "kontiki-cluster-"));
  try {
    for (let start = 0; start < 2; start++) {
      const cluster = await startCluster({ nodes: 3, data, coordination: "zookeeper" });
      const admin = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING }).admin();
      await admin.connect();
      if (start === 0)
        await admin.createTopics({ topics: [{ topic: "kept", numPartitions: 3 }], waitForLeaders: true });
      expect(await admin.listTopics()).toEqual(["kept"]);
      expect((await admin.describeCluster()).brokers).toHaveLength(3);
      await admin.disconnect();
      await cluster.close();
    }
    await expect(startCluster({ nodes: 3, data })).rejects.toThrow(
      "belongs to a cluster that is coordinated by zookeeper",
    );
  } finally {
    rmSync(data, { recursive: true });
  }
});
