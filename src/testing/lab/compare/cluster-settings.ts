/** Settings of the nodes of one cluster: those of `kontiki dev`, with one lease for all, and with addresses that may lead through relays. */
import { nodeSettings } from "../../../node/dev-settings.js";
import type { Remote } from "../../../platform/world/network.js";
import { type Contender, leaseSettings, type Profile } from "./contender.js";

/** Where a node listens, and what it advertises. */
export interface NodePorts {
  readonly client: Port;
  /** For the other nodes: the listener of its controller, or with ZooKeeper the one where controllers reach the broker. */
  readonly control: Port;
}

interface Port {
  readonly port: number;
  /** Of a relay in front of it, or the same. */
  readonly advertised: number;
}

export interface ClusterPlan {
  readonly contender: Contender;
  readonly profile: Profile;
  /** Separate controllers come after the brokers. */
  readonly nodes: readonly NodePorts[];
  /** Empty where the nodes are their own quorum. */
  readonly zookeeper: readonly Remote[];
  /** Also the chroot, so that clusters can share an ensemble. */
  readonly name: string;
  readonly folder: string;
}

const HOST = "127.0.0.1";

/** The ids of the nodes that are brokers, and of those that can be the active controller. */
export function rolesOf({ contender, nodes }: Pick<ClusterPlan, "contender" | "nodes">) {
  const ids = nodes.map((_, i) => i + 1);
  if (contender.isSeparate !== true) return { brokers: ids, controllers: ids };
  return { brokers: ids.slice(0, ids.length / 2), controllers: ids.slice(ids.length / 2) };
}

export function clusterSettings(plan: ClusterPlan, index: number): ReadonlyMap<string, string> {
  const { contender, profile, nodes, zookeeper, name, folder } = plan;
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
    data: folder,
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
