/** Reads topics and partition states. Kontiki's ZooKeeper mode uses Kafka's znodes, with extra state fields. */
import { statePath, topicPath, TOPICS } from "../../../controller/zookeeper/coordination/paths.js";
import { NO_UUID, type NodeId, nodeId, uuid } from "../../../platform/base/branded-id-types.js";
import type { KafkaPartition, KafkaTopic } from "../types.js";
import { JsonNode, unreadable } from "./json-node.js";
import { childrenOf, find, type Znode } from "./tree.js";

const KNOWN: ReadonlySet<string> = new Set([
  "version",
  "topic_id",
  "partitions",
  "adding_replicas",
  "removing_replicas",
]);
const NEWEST_VERSION = 3;

/** @throws TakeoverRejected */
export function readTopics(root: Znode, deleted: ReadonlySet<string>): KafkaTopic[] {
  return childrenOf(root, TOPICS)
    .filter(([name]) => !deleted.has(name))
    .map(([name, node]) => readTopic(root, name, JsonNode.of(topicPath(name), node)));
}

function readTopic(root: Znode, name: string, topic: JsonNode): KafkaTopic {
  // Other distributions add fields, such as observers. Empty ones are safe to ignore.
  const foreign = topic.keys.find(
    (key) => !KNOWN.has(key) && !["{}", "[]", "null"].includes(JSON.stringify(topic.fields[key])),
  );
  if (foreign !== undefined) unreadable(topic.path, `"${foreign}"`);
  if (topic.has("version") && topic.int("version") > NEWEST_VERSION) unreadable(topic.path, '"version"');

  const assigned = topic.object("partitions");
  if (assigned.keys.length === 0) unreadable(topic.path, '"partitions"');
  const moves = [topic.object("adding_replicas"), topic.object("removing_replicas")];
  const partitions = assigned.keys.map((_, index): KafkaPartition => {
    const replicas = assigned.ids(String(index));
    if (replicas.length === 0) unreadable(topic.path, `partition ${index}`);
    const isMoving = moves.some((move) => move.ids(String(index)).length > 0);
    return { replicas, ...readState(root, statePath(name, index), replicas), isMoving };
  });
  const id = topic.has("topic_id") ? uuid(topic.matching("topic_id", /^[\w-]{22}$/)) : NO_UUID;
  return { name, id: id === NO_UUID ? null : id, partitions };
}

function readState(
  root: Znode,
  path: string,
  replicas: readonly NodeId[],
): Omit<KafkaPartition, "replicas" | "isMoving"> {
  const node = find(root, path);
  // The controller stopped before electing a leader. The next controller would put all replicas in the ISR.
  if (node === null)
    return { isr: replicas, elr: [], lastKnownElr: [], leader: null, leaderEpoch: 0, partitionEpoch: 0 };
  const state = JsonNode.of(path, node);
  const own = state.object("kontiki");
  const assigned = (ids: readonly NodeId[]) => ids.filter((id) => replicas.includes(id));
  const leader = state.int("leader");
  return {
    isr: assigned(state.ids("isr")),
    elr: assigned(own.ids("elr")),
    lastKnownElr: assigned(own.ids("last_known_elr")),
    leader: leader < 0 ? null : nodeId(leader),
    leaderEpoch: state.int("leader_epoch"),
    partitionEpoch: node.version,
  };
}
