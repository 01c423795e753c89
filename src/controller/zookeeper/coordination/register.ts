/**
 * The steps by which a broker joins a cluster in ZooKeeper: creating the parent znodes, the cluster id and its own
 * znode. A step that fails returns a message with the reason.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { BrokerRegistration } from "../../coordination/broker-facing-interface.js";
import type { EarlierData } from "../../../platform/base/earlier-data.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import { createChroot, type ZooKeeper } from "../client/client.js";
import type { ZooKeeperConfig } from "../client/session.js";
import type { ZkError } from "../wire/messages.js";
import { brokerPath, CLUSTER_ID, CONTROLLER, PARENT_ZNODES, REGISTRATIONS } from "./paths.js";
import { fromJson, toJson, type LivingBroker } from "./znode-json-formats.js";

export const TOO_OLD = "this ZooKeeper version does not support persistent watches: run ZooKeeper 3.6 or later";
const KAFKA_LIVES_THERE =
  "the path is in use by an Apache Kafka cluster: set a separate chroot in zookeeper.connect, as in host:2181/kontiki";

const ZOOKEEPER_ADVICE =
  "check zookeeper.connect and its chroot. If ZooKeeper has lost its data, restore it from a backup. To discard this broker's records instead, empty its log directories";

/** Creates the chroot and the parent znodes, and watches `/controller` and this broker's znode. @throws ZnodeError */
export async function prepareNodes(
  world: World,
  client: ZooKeeper,
  {
    nodeId,
    zookeeper,
    earlierData,
  }: { readonly nodeId: NodeId; readonly zookeeper: ZooKeeperConfig; readonly earlierData?: EarlierData | null },
  own: string,
): Promise<string | null> {
  const cluster = await findCluster(client, own, earlierData);
  if ("wrong" in cluster) return cluster.wrong;
  if (zookeeper.chroot !== "") {
    const root = await client.exists("/");
    if (!root.ok) return unavailableMessage(root.error);
    if (root.value === null) await createChroot(world, zookeeper);
  }
  for (const response of await Promise.all(PARENT_ZNODES.map((path) => client.create(path, new Uint8Array(0)))))
    if (!response.ok && response.error !== "node-exists") return unavailableMessage(response.error);
  for (const path of [CONTROLLER, brokerPath(nodeId)]) {
    const watched = await client.watch(path, "persistent");
    if (!watched.ok) return watched.error === "unimplemented" ? TOO_OLD : unavailableMessage(watched.error);
  }
  return null;
}

/**
 * Reads the cluster id, which is null if there is no cluster yet. This precedes all writes, because the znodes may
 * belong to another cluster.
 * @throws ZnodeError
 */
async function findCluster(
  client: ZooKeeper,
  own: string,
  earlierData: EarlierData | null = null,
): Promise<{ readonly id: string | null } | { readonly wrong: string }> {
  const found = await client.get(CLUSTER_ID);
  if (!found.ok && found.error !== "no-node") return { wrong: unavailableMessage(found.error) };
  const id = found.ok ? fromJson<{ readonly id: string }>(CLUSTER_ID, found.value.data).id : null;
  if (own !== "" && own !== id)
    return {
      wrong: `the log directory belongs to cluster ${own}, but ZooKeeper has ${id === null ? "no cluster at this path" : `cluster ${id}`}: ${ZOOKEEPER_ADVICE}`,
    };
  if (id === null && earlierData !== null)
    return { wrong: `${earlierData.evidence}, but ZooKeeper has no cluster at this path: ${ZOOKEEPER_ADVICE}` };
  if (id === null) return { id };
  const registrations = await client.exists(REGISTRATIONS); // Kontiki creates this znode before the cluster id
  if (!registrations.ok) return { wrong: unavailableMessage(registrations.error) };
  return registrations.value === null ? { wrong: KAFKA_LIVES_THERE } : { id };
}

/** Returns the cluster id, and bootstraps the cluster if none exists. @throws ZnodeError */
export async function joinCluster(
  world: World,
  client: ZooKeeper,
  own: string,
): Promise<{ readonly id: string | null; readonly missing: string | null }> {
  const cluster = await findCluster(client, own);
  if ("wrong" in cluster) return { id: null, missing: cluster.wrong };
  if (cluster.id !== null) return { id: cluster.id, missing: null };
  const created = await client.create(CLUSTER_ID, toJson({ version: "1", id: world.random.uuid() }));
  return created.ok
    ? joinCluster(world, client, own)
    : { id: null, missing: "another broker is bootstrapping the cluster" };
}

/** @returns the broker epoch, which is its znode's creation zxid, or the reason for a failure @throws ZnodeError */
export async function registerBroker(
  world: World,
  client: ZooKeeper,
  broker: BrokerRegistration,
  rpc: RpcAddress,
): Promise<bigint | string> {
  const path = brokerPath(broker.nodeId);
  const created = await client.create(path, toJson(nodeOf(broker, rpc, world.clock.wallMs())), { ephemeral: true });
  if (created.ok) return created.value.stat.czxid;
  if (created.error !== "node-exists") return unavailableMessage(created.error);
  const found = await client.get(path);
  if (!found.ok)
    return found.error === "no-node" ? registerBroker(world, client, broker, rpc) : unavailableMessage(found.error);
  const { stat, data } = found.value;
  const other = fromJson<LivingBroker>(path, data);
  const own = other.kontiki;
  if (own === undefined)
    return `broker id ${broker.nodeId} is in use by a non-Kontiki broker at ${other.host}:${other.port}: use a different node id, or a separate chroot in zookeeper.connect`;
  // An earlier attempt succeeded, but its response was lost.
  if (stat.ephemeralOwner === client.sessionId && own.incarnation === broker.incarnation) return stat.czxid;
  // This process holds the same disk's lock, so the process that created the znode has exited.
  if (own.directories.some((id) => broker.directories.includes(id))) {
    await client.delete(path, stat.version);
    return registerBroker(world, client, broker, rpc);
  }
  return `broker id ${broker.nodeId} is in use by ${other.host}:${other.port}, which has a different disk: use a different node id, or wait until that broker's session expires`;
}

export async function unregisterBroker(client: ZooKeeper, id: NodeId): Promise<string | null> {
  const gone = await client.delete(brokerPath(id));
  return gone.ok || gone.error === "no-node" ? null : unavailableMessage(gone.error);
}

function nodeOf(broker: BrokerRegistration, rpc: RpcAddress, wallMs: number): LivingBroker {
  const { host, port } = broker.nodePort;
  return {
    version: 5,
    host,
    port,
    jmx_port: -1,
    timestamp: String(wallMs),
    endpoints: broker.listeners.map((one) => `${one.name}://${one.host}:${one.port}`),
    ...(broker.rack === null ? {} : { rack: broker.rack }),
    listener_security_protocol_map: Object.fromEntries(broker.listeners.map((one) => [one.name, one.protocol])),
    features: {},
    kontiki: { incarnation: broker.incarnation, directories: broker.directories, rpc },
  };
}

function unavailableMessage(error: ZkError): string {
  return `ZooKeeper is not serving requests yet (${error})`;
}
