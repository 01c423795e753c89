/**
 * The JSON content of znodes: Kafka's fields, plus Kontiki's additions under `kontiki`. As in Kafka, the partition
 * epoch is the version of the partition's `state` znode, which each write increments.
 */
import { epoch, nodeId, NO_UUID, uuid, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { BrokerState } from "../../metadata/image-implementation.js";
import { uncheckedReplicas, type PartitionImage } from "../../metadata/image-interfaces.js";
import type { PartitionState } from "../../metadata/packed-partition-table.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";

/** A znode has unexpected content, which means that another program has modified it. */
export class ZnodeError extends Error {
  override readonly name = "ZnodeError";
}

export function toJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

/** @throws ZnodeError */
export function fromJson<T>(path: string, data: Uint8Array): T {
  const text = Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("utf8");
  try {
    const value: unknown = JSON.parse(text);
    // Kontiki or Kafka wrote this path, so its format is known.
    if (typeof value === "object" && value !== null) return value as T;
  } catch {
    // reported below
  }
  throw new ZnodeError(`${path} in ZooKeeper is not a JSON object: ${text.slice(0, 80)}`);
}

/** The content of a live broker's ephemeral znode. */
export interface LivingBroker {
  readonly version: 5;
  readonly host: string;
  readonly port: number;
  readonly jmx_port: -1;
  readonly timestamp: string;
  readonly endpoints: readonly string[];
  readonly rack?: string;
  readonly listener_security_protocol_map: { readonly [listener: string]: string };
  readonly features: object;
  /** Absent for Apache Kafka brokers. */
  readonly kontiki?: {
    readonly incarnation: Uuid;
    readonly directories: readonly Uuid[];
    /** The address at which the controller connects to the broker. */
    readonly rpc: RpcAddress;
  };
}

export interface TopicNode {
  readonly version: 3;
  readonly topic_id: Uuid;
  readonly partitions: { readonly [index: string]: readonly number[] };
  readonly adding_replicas: { readonly [index: string]: readonly number[] };
  readonly removing_replicas: { readonly [index: string]: readonly number[] };
}

interface StateNode {
  readonly version: 1;
  readonly leader: number;
  readonly leader_epoch: number;
  readonly controller_epoch: number;
  readonly isr: readonly number[];
  readonly kontiki: {
    /** The order of `directories`. The topic's znode is newer if a controller failed between the two writes. */
    readonly replicas?: readonly number[];
    readonly directories: readonly string[];
    readonly elr?: readonly number[];
    readonly last_known_elr?: readonly number[];
    readonly recovering?: true;
    readonly unchecked?: readonly number[];
    readonly discarded?: true;
    readonly intact?: readonly number[];
  };
}

export function topicNode(topicId: Uuid, partitions: readonly PartitionImage[]): Uint8Array {
  const byIndex = (ids: "replicas" | "adding" | "removing") =>
    Object.fromEntries(partitions.filter((p) => p[ids].length > 0).map((p) => [p.index, p[ids]]));
  const node: TopicNode = {
    version: 3,
    topic_id: topicId,
    partitions: byIndex("replicas"),
    adding_replicas: byIndex("adding"),
    removing_replicas: byIndex("removing"),
  };
  return toJson(node);
}

export function stateNode(p: PartitionImage, controllerEpoch: number): Uint8Array {
  const node: StateNode = {
    version: 1,
    leader: p.leader ?? -1,
    leader_epoch: p.leaderEpoch,
    controller_epoch: controllerEpoch,
    isr: p.isr,
    kontiki: {
      replicas: p.replicas,
      directories: p.directories,
      ...(p.elr.length > 0 ? { elr: p.elr } : {}),
      ...(p.lastKnownElr.length > 0 ? { last_known_elr: p.lastKnownElr } : {}),
      ...(p.recovering ? { recovering: true } : {}),
      ...(p.unchecked === undefined ? {} : { unchecked: p.unchecked.replicas }),
      ...(p.unchecked?.hasDiscarded === true ? { discarded: true } : {}),
      ...(p.unchecked?.intact === undefined ? {} : { intact: p.unchecked.intact }),
    },
  };
  return toJson(node);
}

/** @param version the znode's version @throws ZnodeError */
export function readState(
  path: string,
  data: Uint8Array,
  version: number,
  replicas: readonly NodeId[],
): PartitionState {
  const node = fromJson<StateNode>(path, data);
  const own = node.kontiki as StateNode["kontiki"] | undefined; // absent in znodes that Kafka wrote
  const known = (ids: readonly number[] | undefined): NodeId[] => replicas.filter((id) => ids?.includes(id) === true);
  return {
    replicas,
    directories: replicas.map((id, i) => uuid(own?.directories[own.replicas?.indexOf(id) ?? i] ?? NO_UUID)),
    isr: known(node.isr),
    elr: known(own?.elr),
    lastKnownElr: known(own?.last_known_elr),
    leader: node.leader < 0 ? null : nodeId(node.leader),
    leaderEpoch: epoch(node.leader_epoch),
    partitionEpoch: version,
    recovering: own?.recovering === true,
    ...(own?.unchecked && uncheckedReplicas(known(own.unchecked), own.discarded === true, known(own.intact ?? []))),
  };
}

/** The persistent part of a broker's state, which is kept while the broker is down. */
export type Registration = Omit<BrokerState, "fenced" | "stopping">;

export function registrationNode({ fenced: _, stopping: __, epoch: at, ...facts }: BrokerState): Uint8Array {
  return toJson({ ...facts, epoch: String(at) });
}

/** @throws ZnodeError */
export function readRegistration(path: string, data: Uint8Array): Registration {
  const node = fromJson<Omit<Registration, "epoch"> & { readonly epoch: string }>(path, data);
  return { ...node, epoch: BigInt(node.epoch) };
}

export function configNode(settings: ReadonlyMap<string, string>): Uint8Array {
  return toJson({ version: 1, config: Object.fromEntries(settings) });
}

/** @throws ZnodeError */
export function readConfig(
  path: string,
  data: Uint8Array,
): readonly { readonly name: string; readonly value: string }[] {
  const { config } = fromJson<{ readonly config: { readonly [name: string]: string } }>(path, data);
  return Object.entries(config).map(([name, value]) => ({ name, value }));
}
