/**
 * Nodes that have lost `meta.properties` or their metadata never bootstrap a new cluster, and the advice in their error
 * messages works.
 */
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

const WAIT_MS = 60_000;
const META = "meta.properties";
let cluster: ProcessCluster;
afterEach(() => cluster.close());

const pathOf = (id: number, ...names: readonly string[]) => join(cluster.folder, `node-${id}`, ...names);
const remove = (id: number, name = "") => rmSync(pathOf(id, name), { recursive: true });
const each = (ids: readonly number[], step: (id: number) => unknown) => Promise.all(ids.map(step));
const stop = (...ids: readonly number[]) => each(ids, (id) => cluster.stop(id));
const launch = (...ids: readonly number[]) => each(ids, (id) => cluster.launch(id));
const outputOf = (id: number) => cluster.nodes.get(id)?.lines.join("\n") ?? "";

async function run(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.command(...words);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function fill(...given: Parameters<typeof ProcessCluster.start>): Promise<void> {
  cluster = await ProcessCluster.start(...given);
  await run("topics", "create", "orders", "--partitions", "1");
  const producer = cluster.terminal("produce", "orders");
  producer.stdin.end("a\nb\n");
  await until(WAIT_MS, "the records are acknowledged", () => producer.exitCode === 0);
}

async function logged(id: number, pattern: RegExp): Promise<RegExpExecArray | null> {
  await until(WAIT_MS, `node ${id} logs ${pattern.source}`, () => pattern.test(outputOf(id)));
  return pattern.exec(outputOf(id));
}

async function expectExit(id: number, pattern: RegExp): Promise<void> {
  await logged(id, pattern);
  await until(WAIT_MS, `node ${id} exits`, () => cluster.nodes.get(id)?.process === null);
}

async function expectRecords(): Promise<void> {
  await cluster.ready();
  expect(await run("consume", "orders", "--no-follow")).toBe("a\nb\n");
}

const recover = (id: number, ...more: readonly string[]) =>
  run("quorum", "recover", "--data", pathOf(id), "--yes", ...more);

test("a single node without any meta.properties exits, and is recovered from its metadata snapshot", async () => {
  await fill(1, { "kontiki.quorum.snapshot.entries": "4" });
  await stop(1);
  expect(readdirSync(pathOf(1, "quorum/log")).join()).toContain(".snapshot");
  for (const name of [META, `quorum/${META}`]) remove(1, name);
  await launch(1);
  await expectExit(1, /quorum has a metadata log, but its meta.properties is missing.*kontiki quorum recover/);

  await recover(1);
  await launch(1);
  const [, id] = (await logged(1, /has only lost its meta.properties, set directory.id=([\w-]{22})/)) ?? [];
  await stop(1);
  const text = readFileSync(pathOf(1, META), "utf8");
  writeFileSync(pathOf(1, META), text.replace(/^directory\.id=.*$/m, `directory.id=${id}`));
  await launch(1);
  await expectRecords();
});

test("a single node that lost its vote file sets its metadata log aside, and can be recovered from it", async () => {
  await fill(1);
  await stop(1);
  remove(1, "quorum/log/vote");
  await launch(1);
  await logged(1, /this node has no metadata log.*move it back to quorum\/log/);
  await stop(1);
  remove(1, "quorum/log");
  renameSync(pathOf(1, "quorum/log.damaged-1"), pathOf(1, "quorum/log"));
  await recover(1);
  await launch(1);
  await expectRecords();
});

test("a voter without meta.properties rejoins, and blocks a bootstrap if the others lost their metadata", async () => {
  await fill(3);
  await stop(1);
  for (const name of [META, `quorum/${META}`]) remove(1, name);
  await launch(1);
  await expectRecords();
  expect(outputOf(1)).toContain("cluster-joined");
  await until(WAIT_MS, "the cluster is healthy", async () => (await cluster.command("status")).code === 0);

  await stop(1); // Stop node 1 first, so that it does not hold the last complete replica.
  await stop(2, 3);
  remove(1); // the node that would bootstrap has no data of its own
  remove(2, "quorum");
  remove(3, `quorum/${META}`);
  for (let round = 0; round < 2; round++) {
    await launch(1, 2, 3);
    await logged(1, /node [23] has the data of an existing cluster.*kontiki quorum recover/);
    await logged(2, /node-2 belongs to cluster \S+ whose metadata is not in/);
    await logged(3, /quorum has a metadata log, but its meta.properties is missing/);
    await stop(1, 2, 3);
  }

  await recover(3, "--node-id", "3");
  await launch(1, 2, 3);
  await expectRecords();
}, 180_000);

test("a broker without meta.properties does not join a cluster that has none of its topics", async () => {
  const alone = { "default.replication.factor": "1", "min.insync.replicas": "1" };
  await fill(2, alone, "raft", (id, { ports, controllerPorts }) => ({
    "controller.quorum.voters": `1@127.0.0.1:${controllerPorts[0]}`,
    "process.roles": id === 1 ? "controller" : "broker",
    listeners: id === 1 ? `CONTROLLER://127.0.0.1:${controllerPorts[0]}` : `PLAINTEXT://127.0.0.1:${ports[1]}`,
    ...(id === 1 && { "advertised.listeners": `CONTROLLER://127.0.0.1:${controllerPorts[0]}` }),
  }));
  await stop(2);
  await stop(1);
  renameSync(pathOf(1), pathOf(9));
  cpSync(pathOf(2, META), pathOf(9, "saved"));
  remove(2, META);
  await launch(1);
  for (let round = 0; round < 2; round++) {
    await launch(2);
    await expectExit(2, /have lost their meta.properties, and cluster \S+ has none of their topics/);
    expect(existsSync(pathOf(2, "orders-0"))).toBe(true);
  }

  await stop(1);
  remove(1);
  renameSync(pathOf(9), pathOf(1));
  cpSync(pathOf(1, "saved"), pathOf(2, META));
  await launch(1, 2);
  await expectRecords();
});

test("a broker without meta.properties bootstraps no cluster in an emptied ZooKeeper", async () => {
  await fill(1, {}, "zookeeper");
  await stop(1);
  await cluster.killZooKeeper();
  rmSync(join(cluster.folder, "zookeeper"), { recursive: true });
  remove(1, META);
  cluster.launchZooKeeper();
  await launch(1);
  await logged(1, /has the log orders-0 of an existing cluster, but ZooKeeper has no cluster at this path/);

  await stop(1);
  remove(1);
  await launch(1);
  await cluster.ready();
});
