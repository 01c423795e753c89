/** Operators replace the next disk as soon as a node is ready, or the cluster is healthy. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { ProcessCluster, until } from "./cluster.js";

interface Status {
  readonly problems: readonly string[];
  readonly unhealthy: readonly unknown[];
  readonly quorum: {
    readonly leader: number;
    readonly members: readonly { readonly directory: string; readonly role: string }[];
  };
}

/** Node 1 is always a broker. A long election timeout prolongs the time in which a new disk has no vote. */
async function start(roles: string) {
  const http = await freePorts(4);
  const settings = { "controller.quorum.election.timeout.ms": "3000" };
  const cluster = await ProcessCluster.start(3, settings, "raft", (id, { controllerPorts }) => ({
    "kontiki.http.listener": `127.0.0.1:${http[id - 1]}`,
    ...(id > 1 && roles === "controller"
      ? {
          "process.roles": roles,
          listeners: `CONTROLLER://127.0.0.1:${controllerPorts[id - 1]}`,
          "advertised.listeners": `CONTROLLER://127.0.0.1:${controllerPorts[id - 1]}`,
        }
      : {}),
  }));
  onTestFinished(() => cluster.close());
  const isReady = (id: number) =>
    fetch(`http://127.0.0.1:${http[id - 1]}/ready`).then(
      async (response) => (await response.text()) === "ready\n",
      () => false,
    );
  const status = async () => (await cluster.status()) as Status;
  const replaceDisk = async (id: number) => {
    await cluster.kill(id);
    rmSync(join(cluster.folder, `node-${id}`), { recursive: true });
    cluster.launch(id);
  };
  const roleOfDisk = (id: number, { quorum }: Status) => {
    const meta = readFileSync(join(cluster.folder, `node-${id}/quorum/meta.properties`), "utf8");
    return quorum.members.find(({ directory }) => meta.includes(directory))?.role;
  };
  await until(60_000, "the cluster is healthy", async () => (await status()).problems.length === 0);
  return { cluster, isReady, status, replaceDisk, roleOfDisk };
}

test.each(["broker,controller", "controller"])("a ready or healthy %s with a new disk votes", async (roles) => {
  const { cluster, isReady, status, replaceDisk, roleOfDisk } = await start(roles);
  const replicas = roles === "controller" ? "1" : "3";
  expect((await cluster.command("topics", "create", "orders", "--replicas", replicas)).code).toBe(0);

  await replaceDisk(3);
  await until(60_000, "node 3 is ready", () => isReady(3));
  const afterReady = await status();
  expect(roleOfDisk(3, afterReady)).toMatch(/voter|leader/);
  expect(afterReady.unhealthy).toEqual([]);

  await replaceDisk(2);
  let shown = afterReady;
  await until(60_000, "the cluster is healthy", async () => (shown = await status()).problems.length === 0);
  expect(roleOfDisk(2, shown)).toMatch(/voter|leader/);
});

test("a broker whose controller is not a voter is ready, before and after the quorum knows it", async () => {
  const { cluster, isReady } = await start("broker,controller");
  const at = await cluster.join();
  await until(60_000, "node 4 is ready", () => isReady(4));

  const meta = readFileSync(join(cluster.folder, "node-4/quorum/meta.properties"), "utf8");
  const directory = /^directory\.id=(.*)$/m.exec(meta)?.[1] ?? "";
  expect((await cluster.command("voters", "add", "4", "--at", at, `--directory=${directory}`)).code).toBe(0);
  expect((await cluster.command("voters", "remove", "3")).code).toBe(0);
  await cluster.kill(3);
  cluster.launch(3);
  await until(60_000, "the learner is ready", () => isReady(3));
});
