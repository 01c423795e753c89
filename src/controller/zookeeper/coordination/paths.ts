/** Where things lie in ZooKeeper: the classic nodes of Kafka, and `/kontiki` for what they have no place for. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { KeptType } from "../../metadata/image.js";

export const CLUSTER_ID = "/cluster/id";
export const CONTROLLER = "/controller";
export const CONTROLLER_EPOCH = "/controller_epoch";
export const BROKERS = "/brokers/ids";
export const TOPICS = "/brokers/topics";
export const DELETIONS = "/admin/delete_topics";
export const PRODUCER_IDS = "/latest_producer_id_block";
export const CONFIGS = "/config";
/** Holds the feature level, and is there once the cluster is founded. */
export const OWN = "/kontiki";
/** What is to be known of a broker while it is away: its disk above all. */
export const REGISTRATIONS = "/kontiki-brokers";

const CONFIG_FOLDERS: { readonly [type in KeptType]: string } = {
  topic: "topics",
  broker: "brokers",
  group: "groups",
  "client-metrics": "client-metrics",
  acl: "acls",
  user: "users",
  client: "clients",
  "user-client": "user-clients",
  ip: "ips",
};
export const CONFIG_TYPES = Object.keys(CONFIG_FOLDERS) as readonly KeptType[];

/** Nodes that are there before anything else is written, parents first. */
export const FOLDERS: readonly string[] = [
  "/cluster",
  "/brokers",
  BROKERS,
  TOPICS,
  "/admin",
  DELETIONS,
  CONFIGS,
  ...CONFIG_TYPES.map(configFolder),
  REGISTRATIONS,
];

export function brokerPath(id: NodeId): string {
  return `${BROKERS}/${id}`;
}

/** Null for a node that is no broker's. */
export function brokerOf(path: string): NodeId | null {
  const id = /^\/brokers\/ids\/(\d{1,10})$/.exec(path)?.[1];
  return id === undefined ? null : (Number(id) as NodeId);
}

export function registrationPath(id: NodeId): string {
  return `${REGISTRATIONS}/${id}`;
}

export function topicPath(topic: string): string {
  return `${TOPICS}/${topic}`;
}

export function partitionsPath(topic: string): string {
  return `${TOPICS}/${topic}/partitions`;
}

export function partitionPath(topic: string, index: number): string {
  return `${TOPICS}/${topic}/partitions/${index}`;
}

export function statePath(topic: string, index: number): string {
  return `${TOPICS}/${topic}/partitions/${index}/state`;
}

export function configFolder(type: KeptType): string {
  return `${CONFIGS}/${CONFIG_FOLDERS[type]}`;
}

/** Kafka's name for what is set for all brokers. */
const DEFAULT = "<default>";

/** Names of groups may have any character, and those of nodes may not. */
export function configPath(type: KeptType, name: string): string {
  const safe = name === "" ? DEFAULT : encodeURIComponent(name).replace(/^\.+$/, (dots) => "%2E".repeat(dots.length));
  return `${configFolder(type)}/${safe}`;
}

export function configName(node: string): string {
  return node === DEFAULT ? "" : decodeURIComponent(node);
}
