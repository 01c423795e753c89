/**
 * Builds node settings for a benchmark cluster: those of `kontiki dev`, plus a common session timeout and addresses
 * that may point to relays.
 */
import { nodeSettings } from "../../../node/dev-settings.js";
import type { Remote } from "../../../platform/world/network.js";
import { type Configuration, leaseSettings, type Profile } from "./benchmarked-configurations.js";

/** Where a node listens, and what it advertises. */
export interface NodePorts {
  readonly client: Port;
  /** The port for other nodes: the controller listener, or the broker's control plane listener in ZooKeeper mode. */
  readonly control: Port;
}

interface Port {
  readonly port: number;
  /** The relay's port, or the same as `port` without a relay. */
  readonly advertised: number;
}

export interface ClusterPlan {
  readonly contender: Configuration;
  readonly profile: Profile;
  /** Separate controllers come after the brokers. */
  readonly nodes: readonly NodePorts[];
  /** The ZooKeeper servers. Empty in Raft mode. */
  readonly zookeeper: readonly Remote[];
  /** The cluster name. It is also the ZooKeeper chroot, so that clusters can share an ensemble. */
  readonly name: string;
  readonly directory: string;
}

const HOST = "127.0.0.1";

/** The ids of the nodes that are brokers, and of those that can be the active controller. */
export function rolesOf({ contender, nodes }: Pick<ClusterPlan, "contender" | "nodes">) {
  const ids = nodes.map((_, i) => i + 1);
  if (contender.isSeparate !== true) return { brokers: ids, controllers: ids };
  return { brokers: ids.slice(0, ids.length / 2), controllers: ids.slice(ids.length / 2) };
}

export function clusterSettings(plan: ClusterPlan, index: number): ReadonlyMap<string, string> {
  const { contender, profile, nodes, zookeeper, name, directory } = plan;
  const connect = `${zookeeper.map(({ host, port }) => `${host}:${port}`).join(",")}/${name}`;
  const own = nodes[index];
  if (own === undefined) throw new Error(`there is no node ${index + 1}`);
  const control = zookeeper.length === 0 ? "CONTROLLER" : "CONTROL";
  const { brokers, controllers } = rolesOf(plan);
  const [isBroker, isController] = [brokers.includes(index + 1), controllers.includes(index + 1)];
  const listeners = (of: (port: Port) => number) =>
    [
      ...(isBroker ? [`PLAINTEXT://${HOST}:${of(own.client)}`] : []),
      ...(isController ? [`${control}://${HOST}:${of(own.control)}`] : []),
    ].join(",");
  const voters = controllers.map((id) => `${id}@${HOST}:${nodes[id - 1]?.control.advertised ?? 0}`);
  const separate = [
    ["process.roles", isBroker ? "broker" : "controller"],
    ["controller.quorum.voters", voters.join(",")],
  ] as const;
  const node = {
    index,
    count: nodes.length,
    ports: nodes.map((one) => one.client.advertised),
    controllerPorts: nodes.map((one) => one.control.advertised),
    data: directory,
    zookeeper: zookeeper.length === 0 ? null : connect,
  };
  return new Map([
    ...nodeSettings(node),
    ...(contender.isSeparate === true ? separate : []),
    ["listeners", listeners((one) => one.port)],
    ["advertised.listeners", listeners((one) => one.advertised)],
    ["listener.security.protocol.map", `PLAINTEXT:PLAINTEXT,${control}:PLAINTEXT`],
    ...(zookeeper.length === 0 ? [] : [["control.plane.listener.name", control] as const]),
    ...leaseSettings(contender.arm, profile),
    ...contender.switches,
  ]);
}
