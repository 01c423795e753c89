/**
 * If ZooKeeper is unreachable or holds another cluster, a broker waits, reports why in its log and over HTTP, and can
 * still be stopped.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
let http = 0;

beforeAll(async () => {
  [http = 0] = await freePorts(1);
  cluster = await ProcessCluster.start(1, { "kontiki.http.listener": `127.0.0.1:${http}` }, "zookeeper");
});
afterAll(() => cluster.close());

async function ready(): Promise<string> {
  try {
    const answer = await fetch(`http://127.0.0.1:${http}/ready`, { headers: { connection: "close" } });
    return `${answer.status} ${(await answer.text()).trim()}`;
  } catch {
    return "";
  }
}

/** Waits until the broker reports the message over HTTP and in its log. */
async function says(what: RegExp): Promise<void> {
  await until(20_000, `it says over HTTP: ${what.source}`, async () => what.test(await ready()));
  const lines = () => cluster.nodes.get(1)?.lines ?? [];
  await until(20_000, `it says in its log: ${what.source}`, () => lines().some((line) => what.test(line)));
}

const AWAY = /ZooKeeper.* 127\.0\.0\.1:\d+ \(connection refused\)/;

test("a restarted broker waits for the ensemble, and serves once the ensemble is reachable", async () => {
  expect(await ready()).toBe("200 ready");
  await cluster.stop(1);
  await cluster.killZooKeeper();
  cluster.launch(1);
  await says(AWAY);
  expect(cluster.nodes.get(1)?.lines.filter((line) => AWAY.test(line)).length).toBeLessThan(5);
  cluster.launchZooKeeper();
  await until(20_000, "it is ready", async () => (await ready()) === "200 ready");
});

test("a broker stops within its deadline while ZooKeeper is unreachable", async () => {
  await cluster.killZooKeeper();
  const node = cluster.nodes.get(1)?.process;
  await cluster.stop(1);
  expect(node?.exitCode).toBe(0); // A shutdown that exceeds the node's own deadline exits with 1.
});

test("a broker does not join an ensemble that does not hold its cluster", async () => {
  rmSync(join(cluster.folder, "zookeeper"), { recursive: true });
  cluster.launchZooKeeper();
  cluster.launch(1);
  await says(/the log directory belongs to cluster \S+, but ZooKeeper has .*: check zookeeper\.connect and its chroot/);
});
