/** `npm start` rejects invalid setups before it starts any node, with a one-line error that says what to do. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import type { Coordinator } from "../../src/node/coordination-mode-setting-checks.js";
import { readyText, runDev } from "../../src/cli/dev/run-local-cluster.js";
import { httpPorts } from "../../src/cli/dev/reserved-node-ports.js";
import { exportLine } from "../../src/platform/host/process/args-env-stdio.js";
import { bootstrapOption } from "../../src/cli/command.js";
import { lockFile } from "../../src/platform/host/disk/exclusive-file-lock.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";

const data = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
afterAll(() => rmSync(data, { recursive: true, force: true }));

function belongs(node: number, cluster: string): void {
  mkdirSync(join(data, `node-${node}`), { recursive: true });
  writeFileSync(join(data, `node-${node}`, "meta.properties"), `version=1\ncluster.id=${cluster}\nnode.id=${node}\n`);
}

test("the console and the registry know the ports at which the nodes will serve metrics", () => {
  const nodes = ["1", "2"].map((id) => new Map([["node.id", id]]));
  expect(httpPorts(nodes, { KONTIKI_HTTP_LISTENER: "127.0.0.1:{id+8080}" })).toEqual([8081, 8082]);
  expect(httpPorts(nodes.slice(1), { KAFKA_KONTIKI_HTTP_LISTENER: "http://:8081" })).toEqual([8081]);
  expect(httpPorts(nodes, { KONTIKI_HTTP_LISTENER: ":{wrong}" })).toEqual([]);
  expect(httpPorts(nodes, {})).toEqual([]);
});

test("each printed command lists all nodes, so that it works while one node is down", () => {
  const nodes = [{ pid: 1 }, { pid: 2 }, { pid: 3 }];
  const text = (port: number) =>
    readyText(
      [port, port + 1, port + 2],
      { nodes, zookeeper: null },
      { data, ephemeral: false },
      { data, zookeeper: null },
    );
  const all = "127.0.0.1:19092,127.0.0.1:19093,127.0.0.1:19094";
  expect(text(19_092)).toContain(`${exportLine("KONTIKI_BOOTSTRAP", all)} `);
  expect(text(19_092)).toContain(`kcat -b ${all} -L`);
  expect(text(19_092)).toContain(`--bootstrap-server ${all} `);

  const byDefault = String(bootstrapOption().defaultValue);
  expect(text(9092)).not.toContain("KONTIKI_BOOTSTRAP");
  expect(text(9092)).toContain(`--bootstrap-server ${byDefault} `);
});

test("a node count that adds no fault tolerance is rejected, and so is a port in use", async () => {
  const [port = 0] = await freePorts(1);
  await expect(runDev({ nodes: 2, port, data, ephemeral: false, coordination: "raft" })).rejects.toThrow(
    "--nodes 2: must be 1, 3 or 5",
  );
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(port, "127.0.0.1", resolve));
  try {
    await expect(runDev({ nodes: 1, port, data, ephemeral: false, coordination: "raft" })).rejects.toThrow(
      `port ${port} is in use: stop the process that is using it, or choose another --port`,
    );
  } finally {
    taken.close();
  }
});

test("directories left by a start that was interrupted before the cluster formed belong to no cluster", async () => {
  const [port = 0] = await freePorts(1);
  const folder = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
  mkdirSync(join(folder, "node-2"));
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(port, "127.0.0.1", resolve));
  try {
    await expect(runDev({ nodes: 3, port, data: folder, ephemeral: false, coordination: "raft" })).rejects.toThrow(
      `port ${port} is in use`,
    ); // the port is checked last
  } finally {
    taken.close();
    rmSync(folder, { recursive: true });
  }
});

test("a data directory with a different node count or with several clusters is rejected", async () => {
  const [port = 0] = await freePorts(1);
  belongs(1, "a");
  await expect(runDev({ nodes: 3, port, data, ephemeral: false, coordination: "raft" })).rejects.toThrow(
    "belongs to a cluster of 1 node: start it with --nodes 1",
  );
  belongs(2, "a");
  belongs(3, "b");
  await expect(runDev({ nodes: 3, port, data, ephemeral: false, coordination: "raft" })).rejects.toThrow(
    "holds nodes of different clusters, a and b: choose another directory with --data",
  );
});

test.each([
  { present: [1, 3], nodes: 3, error: "lacks node-2: restore that directory, create it empty" },
  { present: [1, 2], nodes: 3, error: "lacks node-3: restore that directory, create it empty" },
  { present: [3], nodes: 1, error: "lacks node-1 and node-2: restore those directories, or choose" },
  { present: [1, 4, 5], nodes: 3, error: "lacks node-2 and node-3: restore those directories, or choose" },
])("the directories of nodes $present are not mistaken for a complete cluster", async ({ present, nodes, error }) => {
  const [port = 0] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
  for (const node of present) {
    mkdirSync(join(directory, `node-${node}`));
    writeFileSync(join(directory, `node-${node}`, "meta.properties"), `version=1\ncluster.id=a\nnode.id=${node}\n`);
  }
  try {
    const options = { nodes, port, data: directory, ephemeral: false, coordination: "raft" } as const;
    await expect(runDev(options)).rejects.toThrow(error);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("a data directory whose cluster is still running is rejected, even if one node was killed", async () => {
  const [port = 0] = await freePorts(1);
  const folder = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
  for (const node of [1, 2, 3]) {
    mkdirSync(join(folder, `node-${node}`));
    writeFileSync(join(folder, `node-${node}`, "meta.properties"), `version=1\ncluster.id=a\nnode.id=${node}\n`);
  }
  const running = await lockFile(join(folder, "node-2", ".lock"));
  try {
    await expect(runDev({ nodes: 3, port, data: folder, ephemeral: false, coordination: "raft" })).rejects.toThrow(
      "is in use by a running cluster: stop it, or choose another directory",
    );
  } finally {
    running?.release();
    rmSync(folder, { recursive: true });
  }
});

test("a data directory of the other coordination mode is rejected, as is --zookeeper alone", async () => {
  const [port = 0] = await freePorts(1);
  const folder = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
  const start = (coordination: Coordinator, zookeeper?: string) =>
    runDev({
      nodes: 3,
      port,
      data: folder,
      ephemeral: false,
      coordination,
      ...(zookeeper === undefined ? {} : { zookeeper }),
    });
  try {
    for (const node of [1, 2, 3]) {
      mkdirSync(join(folder, `node-${node}`));
      writeFileSync(join(folder, `node-${node}`, "meta.properties"), `version=1\ncluster.id=a\nnode.id=${node}\n`);
    }
    await expect(start("raft")).rejects.toThrow("start it with --coordination zookeeper, or choose another directory");
    await expect(start("zookeeper")).rejects.toThrow(
      "uses an external ZooKeeper: specify its address with --zookeeper",
    );
    mkdirSync(join(folder, "node-2", "quorum"));
    await expect(start("zookeeper")).rejects.toThrow("start it with --coordination raft, or choose another directory");
    await expect(start("raft", "127.0.0.1:2181")).rejects.toThrow("--zookeeper: add --coordination zookeeper");
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("an invalid --zookeeper is rejected before any node is started", async () => {
  const [port = 0] = await freePorts(1);
  const folder = { data: join(data, "none"), ephemeral: false };
  await expect(runDev({ nodes: 1, port, ...folder, coordination: "zookeeper", zookeeper: "zk1:x" })).rejects.toThrow(
    '--zookeeper: "zk1:x" has no port from 1 to 65535 after its colon: write "zk1:2181"',
  );
  const ephemeral = { nodes: 1, port, ...folder, ephemeral: true, zookeeper: "zk1:2181" };
  await expect(runDev({ ...ephemeral, coordination: "zookeeper" })).rejects.toThrow(
    "--ephemeral: the external ZooKeeper (--zookeeper) would keep metadata for topics whose records are deleted on exit",
  );
});

test("nodes that have a metadata log but have lost every meta.properties are rejected", async () => {
  const [port = 0] = await freePorts(1);
  const folder = mkdtempSync(join(tmpdir(), "kontiki-dev-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const node of [1, 2, 3]) {
    mkdirSync(join(folder, `node-${node}/quorum/log`), { recursive: true });
    writeFileSync(join(folder, `node-${node}/quorum/log/vote`), "");
  }
  await expect(runDev({ nodes: 3, port, data: folder, ephemeral: false, coordination: "raft" })).rejects.toThrow(
    /node-1\/quorum has a metadata log.*kontiki quorum recover/,
  );
});
