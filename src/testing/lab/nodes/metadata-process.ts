/**
 * Runs a metadata-only node as a child process. It logs to standard output like any node, exchanges requests and
 * responses with its parent over IPC, and exits when the IPC channel closes.
 */
import "../../../platform/host/process/launch.js";
import { machineMs } from "../../../platform/host/cross-process-monotonic-clock.js";
import type { MetricSnapshot } from "../../../platform/host/metrics/host-meter.js";
import { onParentMessage, sendToParent } from "../../../platform/host/process/parent-exit-and-ipc.js";
import {
  commandLine,
  exit,
  onParentGone,
  onStopSignal,
  onUncaughtError,
  pathBeside,
} from "../../../platform/host/process/args-env-stdio.js";
import { openLog, type LogSink } from "../../../platform/host/logging/logger.js";
import type { Carrier } from "../../../platform/world/carrier-rpc.js";
import { RpcHub } from "../../../platform/host/rpc/rpc-hub.js";
import { PortCarrier } from "../../../platform/host/rpc/port-carrier.js";
import { startThread } from "../../../platform/host/threads/thread.js";
import { makeWorld, type HostWorld } from "../../../platform/host/create-real-world.js";
import { uuid } from "../../../platform/base/branded-id-types.js";
import { override } from "../../../platform/base/method-override-proxy.js";
import { brokerCoordination } from "../../../node/select-raft-or-zookeeper.js";
import type { BrokerConfig, NodeConfig } from "../../../node/config.js";
import { processConfig, type ZooKeeperNodeConfig } from "../../../node/process-config.js";
import { readSettings } from "../../../node/settings.js";
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { World } from "../../../platform/world/world.js";
import { FullMetadataPush } from "./full-metadata-push.js";
import { MetadataNode } from "./metadata-node.js";

export interface Question {
  readonly id: number;
  readonly what: keyof MetadataNode;
  readonly argument: unknown;
}

export type ResponseMessage =
  { readonly id: number; readonly value: unknown } | { readonly id: number; readonly wrong: string };

interface Running {
  readonly world: HostWorld;
  readonly coordination: Coordination;
  metrics(): Promise<readonly MetricSnapshot[]>;
}

async function run(): Promise<void> {
  // The argument comes from metadata-cluster.ts, and holds node settings and benchmark switches.
  const given = JSON.parse(commandLine()[0] ?? "") as readonly (readonly [string, string])[];
  const log = openLog({ level: "info" });
  onUncaughtError((error) => fail(log, error));
  onParentGone(() => exit(0, log));
  onStopSignal(() => exit(0, log));
  // These are benchmark switches, not node settings.
  const isSwitch = ([name]: readonly [string, string]): boolean => name.startsWith("kontiki.lab.");
  const switches = new Map(given.filter(isSwitch));
  const { settings } = readSettings(new Map(given.filter((one) => !isSwitch(one))));
  const config = processConfig(settings);
  const { world, coordination, metrics } = await (config.coordinator === "raft"
    ? startInQuorum(config, log, switches)
    : startOnZooKeeper(config, log));
  const node = new MetadataNode(world, {
    nodeId: config.nodeId,
    coordination,
    machineMs,
    counters: async () => summed(await metrics()),
  });
  const port = await openLivenessPort(world);
  const address = { host: "127.0.0.1", port };
  coordination.start({
    clusterId: "",
    nodeId: config.nodeId,
    incarnation: world.random.uuid(),
    // A fake log directory id that is stable across restarts.
    directories: [uuid(`${"D".repeat(20)}${config.nodeId}A`)],
    listeners: [{ name: "PLAINTEXT", ...address, protocol: "PLAINTEXT" }],
    nodePort: address,
    rack: null,
    previousBrokerEpoch: -1n,
    cleanShutdown: false,
  });
  onParentMessage((fact) => void handleRequest(node, fact as Question));
  sendToParent({ listening: true });
}

async function handleRequest(node: MetadataNode, { id, what, argument }: Question): Promise<void> {
  try {
    // The caller's types ensure that the argument matches the method.
    const method = node[what] as (this: MetadataNode, argument: unknown) => Promise<unknown>;
    sendToParent({ id, value: (await method.call(node, argument)) ?? null });
  } catch (error) {
    sendToParent({ id, wrong: errorMessage(error) });
  }
}

/** Starts in Raft mode. The controller runs on a separate thread, as in `kontiki node`. */
async function startInQuorum(
  config: NodeConfig,
  log: LogSink,
  switches: ReadonlyMap<string, string>,
): Promise<Running> {
  const thread = startThread({
    module: switches.has("kontiki.lab.cold.standby")
      ? pathBeside(__dirname, "cold-standby.js")
      : pathBeside(__dirname, "../../../node/controller-thread.js"),
    name: "controller",
    data: { given: config.settings.given(), level: "info" },
  });
  thread.onMessage((fact) => fail(log, fact));
  thread.onExit((cause) => fail(log, cause));
  await thread.started;
  const world = worldOf(config, new PortCarrier(thread.rpcPort), log);
  const feeds = switches.has("kontiki.lab.full.push") ? new FullMetadataPush(world.rpc) : null;
  const coordination = await brokerCoordination(
    feeds === null ? world : override<World>(world, { rpc: feeds }),
    config,
    null,
  );
  if (feeds !== null)
    coordination.onSession(
      (state) => void ((state === "active" || state === "fenced") && feeds.takeWhole(coordination.image.clusterId)),
    );
  return {
    world,
    coordination,
    metrics: async () => [...(await world.metrics()), ...((await thread.ask("metrics")) as readonly MetricSnapshot[])],
  };
}

/** Starts in ZooKeeper mode. Any broker may become the controller, so both roles run on one thread. */
async function startOnZooKeeper(config: ZooKeeperNodeConfig, log: LogSink): Promise<Running> {
  const hub = await RpcHub.start({ listen: config.rpc.listen, self: config.rpc.advertised });
  const world = worldOf(config, hub, log);
  const coordination = await brokerCoordination(world, config, hub.self);
  return { world, coordination, metrics: () => world.metrics() };
}

function worldOf({ dataDirectory, nodeId }: BrokerConfig, rpc: Carrier, log: LogSink): HostWorld {
  return makeWorld({
    root: dataDirectory,
    syncClass: "data",
    rpc,
    log,
    logFields: { node: nodeId, role: "broker" },
    onHalt: ({ reason, cause }) => fail(log, cause ?? reason),
  });
}

/** Opens a dummy listener, because the controller treats a refused connection as proof that the broker has died. */
async function openLivenessPort(world: World): Promise<number> {
  const listener = await world.network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
    connection.onData(() => undefined);
    connection.onDrain(() => undefined);
    connection.onFinish(() => connection.destroy());
    connection.onEnd(() => undefined);
  });
  return listener.port;
}

/** Sums each metric over its labels, and over the broker and controller roles. */
function summed(metrics: readonly MetricSnapshot[]): { readonly [name: string]: number } {
  const sums: { [name: string]: number } = {};
  for (const { name, values } of metrics) for (const value of values) sums[name] = (sums[name] ?? 0) + value;
  return sums;
}

function fail(log: LogSink, cause: unknown): never {
  log.logger({}, null).error({ cause }, "the metadata node has failed");
  return exit(1, log);
}

void run();
