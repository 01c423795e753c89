/**
 * A node decides that it is ready from its own connections. If its DNS name is published only once it is ready, no peer
 * can connect to it earlier.
 */
import { afterAll, expect, test } from "vitest";
import { startBroker, type BrokerRole } from "../../src/node/broker-role.js";
import { nodeConfig } from "../../src/node/config.js";
import { quorumCoordination } from "../../src/node/raft-mode-broker-session.js";
import { startController, type ControllerRole } from "../../src/node/controller-role.js";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { whatIsMissing } from "../../src/node/serve-routes.js";
import { readSettings } from "../../src/node/settings.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { openLog } from "../../src/platform/host/logging/logger.js";
import { NameResolver } from "../../src/platform/host/network/name-resolver.js";
import { RpcHub } from "../../src/platform/host/rpc/rpc-hub.js";
import { makeTemporaryDirectory, removeDirectory } from "../../src/platform/host/disk/temporary-directories.js";
import { makeWorld } from "../../src/platform/host/create-real-world.js";
import { until } from "../e2e/cluster.js";

const LEADERLESS = "the metadata quorum has no leader: 2 of 3 voters are needed";

test.each([
  [
    "a broker that is let in, whatever its own controller knows",
    { ready: true, awaits: null },
    { leader: null, awaits: LEADERLESS },
    null,
  ],
  [
    "a broker without a leader",
    { ready: false, awaits: "the metadata quorum was not reached yet" },
    { leader: null, awaits: LEADERLESS },
    LEADERLESS,
  ],
  [
    "a broker that waits to be let in",
    { ready: false, awaits: "it catches up" },
    { leader: 1, awaits: null },
    "it catches up",
  ],
  ["a broker alone", { ready: false, awaits: "it catches up" }, null, "it catches up"],
  ["a controller alone", null, { leader: 2, awaits: null }, null],
  ["a controller alone that keeps up", null, { leader: 2, awaits: null, behindMs: 1_900 }, null],
  [
    "a controller alone that fetches a snapshot",
    null,
    { leader: 2, awaits: null, behindMs: Infinity },
    "this controller is behind the metadata quorum",
  ],
  ["a controller without a leader", null, { leader: null, awaits: LEADERLESS }, LEADERLESS],
])("%s", (_, broker, controller, missing) => {
  expect(
    whatIsMissing(broker === null ? null : { isReady: () => broker.ready, awaits: () => broker.awaits }, controller),
  ).toBe(missing);
});

const ends: (() => Promise<void>)[] = [];
afterAll(async () => {
  for (const end of ends.reverse()) await end();
});

test("a node becomes ready before any peer can reach it by name", async () => {
  const folder = await makeTemporaryDirectory("kontiki-ready-");
  ends.push(() => removeDirectory(folder));
  const ports = await freePorts(6);
  const voters = [1, 2, 3].map((id) => `${id}@node-${id}:${ports[id + 2]}`).join(",");
  const published = new Set(["node-1", "node-2"]);
  const names = new NameResolver((name) =>
    published.has(name)
      ? Promise.resolve([{ address: "127.0.0.1", family: 4 }])
      : Promise.reject(new Error(`ENOTFOUND ${name}`)),
  );
  const log = openLog({ level: "silent", write: () => undefined });
  const start = async (id: number): Promise<{ readonly controller: ControllerRole; readonly broker: BrokerRole }> => {
    const given = nodeSettings({
      index: id - 1,
      count: 3,
      ports: ports.slice(0, 3),
      controllerPorts: ports.slice(3),
      data: folder,
    }).set("controller.quorum.voters", voters);
    const config = nodeConfig(readSettings(given).settings);
    const hub = await RpcHub.start({
      listen: config.controllerListener,
      self: { host: `node-${id}`, port: ports[id + 2] ?? 0 },
      names,
    });
    const world = (syncClass: "raft" | "data") =>
      makeWorld({ root: config.dataDirectory, syncClass, rpc: hub, log, onHalt: () => undefined });
    const worlds = [world("raft"), world("data")] as const;
    const controller = await startController(worlds[0], config);
    const broker = await startBroker(worlds[1], config, quorumCoordination(worlds[1], config));
    ends.push(async () => {
      for (const one of worlds) one.halt("the test is over");
      hub.close();
    });
    return { controller, broker };
  };
  const missing = ({ broker, controller }: Awaited<ReturnType<typeof start>>) =>
    whatIsMissing(broker, controller.quorum.status());

  const [one, two] = await Promise.all([start(1), start(2)]);
  await until(20_000, "both know whom they await", () =>
    [one, two].every(
      (node) =>
        missing(node) ===
        `there is no cluster yet: bootstrapping requires all 3 voters to be connected; waiting for node 3 at node-3:${ports[5]} (host name does not resolve)`,
    ),
  );
  const three = await start(3);
  await until(20_000, "all are ready", () => [one, two, three].every((node) => missing(node) === null));
  await until(5_000, "its controller follows, too", () => three.controller.quorum.status().leader !== null);
});
