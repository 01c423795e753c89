/** The znode paths: Kafka's standard layout, plus `/kontiki` for data that Kafka does not store. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { KeptType } from "../../metadata/image-interfaces.js";

export const CLUSTER_ID = "/cluster/id";
export const CONTROLLER = "/controller";
export const CONTROLLER_EPOCH = "/controller_epoch";
export const BROKERS = "/brokers/ids";
export const TOPICS = "/brokers/topics";
export const DELETIONS = "/admin/delete_topics";
export const PRODUCER_IDS = "/latest_producer_id_block";
export const CONFIGS = "/config";
/** Holds the feature level. It exists once the cluster has been bootstrapped. */
export const OWN = "/kontiki";
/** Persistent broker registrations, which retain the directory ids and other details while a broker is down. */
export const REGISTRATIONS = "/kontiki-brokers";

const CONFIG_ZNODE_NAMES: { readonly [type in KeptType]: string } = {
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
export const CONFIG_TYPES = Object.keys(CONFIG_ZNODE_NAMES) as readonly KeptType[];

/** The parent znodes that must exist before anything else is written, in creation order. */
export const PARENT_ZNODES: readonly string[] = [
  "/cluster",
  "/brokers",
  BROKERS,
  TOPICS,
  "/admin",
  DELETIONS,
  CONFIGS,
  ...CONFIG_TYPES.map(configParentPath),
  REGISTRATIONS,
];

export function brokerPath(id: NodeId): string {
  return `${BROKERS}/${id}`;
}

/** Returns the broker id in a path, or null if the path is not a broker's znode. */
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

export function configParentPath(type: KeptType): string {
  return `${CONFIGS}/${CONFIG_ZNODE_NAMES[type]}`;
}

/** Kafka's znode name for cluster-wide defaults. */
const DEFAULT = "<default>";

/** Escapes the name, because group ids may contain characters that znode names cannot. */
export function configPath(type: KeptType, name: string): string {
  const safe = name === "" ? DEFAULT : encodeURIComponent(name).replace(/^\.+$/, (dots) => "%2E".repeat(dots.length));
  return `${configParentPath(type)}/${safe}`;
}

export function configName(node: string): string {
  return node === DEFAULT ? "" : decodeURIComponent(node);
}
