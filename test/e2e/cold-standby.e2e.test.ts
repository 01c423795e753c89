/**
 * Tests the `kontiki compare` switch that stops a standby controller from keeping the metadata image, on a node started
 * the way the comparison starts it.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { type Child, startNodeProcess } from "../../src/platform/host/process/child.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { clusterSettings, type ClusterPlan } from "../../src/testing/lab/compare/cluster-settings.js";
import {
  type Configuration,
  configurations,
  PROFILES,
  withoutOneThing,
} from "../../src/testing/lab/compare/benchmarked-configurations.js";
import { until } from "./cluster.js";

const SCRIPT = join(__dirname, "../../dist/testing/lab/nodes/metadata-process.js");
const ACTIVE = '"event":"controller-elected"';
const folder = mkdtempSync(join(tmpdir(), "kontiki-cold-"));
const running = new Set<Child>();
afterAll(async () => {
  await Promise.all([...running].map(kill));
  rmSync(folder, { recursive: true });
});

function kill(node: Child): Promise<void> {
  running.delete(node);
  return new Promise((resolve) => {
    node.onExit(() => resolve());
    node.signal("SIGKILL");
  });
}

/** Starts a single-voter quorum, and waits until its controller is active. */
async function start(contender: Configuration | undefined, ports: readonly number[]) {
  if (contender === undefined) throw new Error("the comparison has no such contender");
  const [client, control] = ports.map((port) => ({ port, advertised: port })) as [Port, Port];
  const profile = PROFILES.equal;
  const plan = { contender, profile, nodes: [{ client, control }], zookeeper: [], name: "cold", directory: folder };
  const node = startNodeProcess({ script: SCRIPT, arguments: [JSON.stringify([...clusterSettings(plan, 0)])] });
  running.add(node);
  const lines: string[] = [];
  const messages: object[] = [];
  node.onLine((line) => void lines.push(line));
  node.onErrorLine((line) => void lines.push(line));
  node.onMessage((message) => void messages.push(message as object));
  const isActive = () => messages.length > 0 && lines.some((line) => line.includes(ACTIVE));
  await until(30_000, "the node controls", isActive).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${lines.join("\n")}`);
  });
  return {
    node,
    messages,
    beforeActive: lines.slice(
      0,
      lines.findIndex((line) => line.includes(ACTIVE)),
    ),
  };
}

type Port = ClusterPlan["nodes"][number]["client"];

test("a cold standby loads all metadata between election and activation, and a warm standby does not", async () => {
  const ports = await freePorts(2);
  const warm = await start(configurations(["raft"])[0], ports);
  expect(warm.beforeActive.filter((line) => line.includes("cold standby"))).toEqual([]);
  const wanted = { prefix: "t", count: 5, partitions: 4, replicas: 1, together: 5, inFlight: 1 };
  warm.node.send({ id: 1, what: "createTopics", argument: wanted });
  await until(30_000, "its topics are created", () => warm.messages.length > 1);
  expect(warm.messages[1]).toHaveProperty("value.endedMs");
  await kill(warm.node);

  const switched = withoutOneThing(["raft"]).find(({ without }) => without === "a standby that holds the image");
  const cold = await start(switched, ports);
  const loads = cold.beforeActive.filter((line) => line.includes("cold standby: metadata loaded"));
  expect(loads).toEqual([expect.stringContaining('"partitions":20')]);
});
