/**
 * Settings of a development cluster on one machine, on loopback. The nodes are combined brokers and controllers, or
 * use ZooKeeper.
 */
import type { Coordinator } from "../controller/metadata/setting-layers.js";

export interface DevNode {
  readonly index: number;
  readonly count: number;
  readonly ports: readonly number[];
  /** The Raft controller ports. Unused in ZooKeeper mode. */
  readonly controllerPorts: readonly number[];
  readonly data: string;
  /** `zookeeper.connect`; null or left out with a Raft quorum. */
  readonly zookeeper?: string | null;
}

const HOST = "127.0.0.1";
/** `localhost` resolves to both IPv4 and IPv6. The node listens on both, because clients differ in which they try. */
const BOTH = "localhost";

export function nodeSettings(node: DevNode): Map<string, string> {
  const port = node.ports[node.index] ?? 0;
  const { zookeeper = null } = node;
  return new Map<string, string>([
    ["node.id", String(node.index + 1)],
    ...(zookeeper === null ? quorumOf(node) : onZooKeeper(zookeeper, port, node.count)),
    ["advertised.listeners", `PLAINTEXT://${HOST}:${port}`],
    ["log.dirs", `${node.data}/node-${node.index + 1}`],
    ["group.initial.rebalance.delay.ms", "0"],
  ]);
}

type Some = readonly (readonly [string, string])[];

function quorumOf({ index, ports, controllerPorts }: DevNode): Some {
  return [
    ["process.roles", "broker,controller"],
    ["controller.quorum.voters", controllerPorts.map((port, i) => `${i + 1}@${HOST}:${port}`).join(",")],
    ["kontiki.quorum.found", "true"], // deleting the data directory resets a development cluster
    ["controller.listener.names", "CONTROLLER"],
    ["listeners", `PLAINTEXT://${BOTH}:${ports[index] ?? 0},CONTROLLER://${HOST}:${controllerPorts[index] ?? 0}`],
    ["listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"],
  ];
}

/** The built-in ZooKeeper server's tickTime. Sessions last from 2 to 20 ticks. */
export const OWN_TICK_MS = 500;
/** The same session timeout as in Raft mode (`broker.session.timeout.ms`). Kafka's default is 18 s. */
const SESSION_MS = 3_000;

function onZooKeeper(connect: string, port: number, count: number): Some {
  return [
    ["kontiki.coordination", "zookeeper" satisfies Coordinator],
    ["zookeeper.connect", connect],
    ["kontiki.brokers.expected", String(count)], // there are no voters to count
    ["zookeeper.session.timeout.ms", String(SESSION_MS)],
    ["listeners", `PLAINTEXT://${BOTH}:${port}`],
  ];
}
