/** The requests that create, change and delete the topics of a restore. */
import { toHex } from "../../../platform/base/bytes.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { isRejectedWith } from "../../../client/cluster/errors.js";
import { errorOf, permissionFor } from "../../../client/cluster/error-responses.js";
import { createPartitions, createTopics, deleteTopics } from "../../../client/admin/topics.js";
import { incrementalAlterConfigs } from "../../../client/admin/configs.js";
import { hasFailed } from "../../../client/admin/results.js";
import type { Values } from "./restored-topic-settings.js";

interface NewTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settings: Values;
}

/** @returns null if the topic already exists */
function create(side: ClusterClient, { name, partitions, replicas, settings }: NewTopic, validateOnly: boolean) {
  return side.anyBroker(async (client) => {
    const [created] = await createTopics(client, [{ name, partitions, replicas, configs: settings }], { validateOnly });
    if (created.error === "TOPIC_ALREADY_EXISTS") return null;
    if (hasFailed(created))
      throw errorOf(`cannot create ${name}`, created, permissionFor(client, "CreateTopics", name));
    return created;
  });
}

/** Validates the topic's creation. If the topic already exists, a similar name is validated instead. */
export async function checkTopic(side: ClusterClient, topic: NewTopic): Promise<void> {
  if ((await create(side, topic, true)) === null) await create(side, { ...topic, name: like(side, topic.name) }, true);
}

/** Whether the cluster accepts tiered topics. @param name a topic name that this user may create */
export function canTier(side: ClusterClient, name: string): Promise<boolean> {
  const settings = new Map(
    Object.entries({
      "remote.storage.enable": "true",
      "cleanup.policy": "delete",
      "retention.ms": "-1",
      "retention.bytes": "-1",
    }),
  );
  return checkTopic(side, { name, partitions: 1, replicas: 1, settings }).then(
    () => true,
    (error: Error) => (isRejectedWith(error, "INVALID_CONFIG") ? false : Promise.reject(error)),
  );
}

const like = (side: ClusterClient, name: string) =>
  `${name.slice(0, 240)}-${toHex(side.connectOptions.random.bytes(4))}`;

/** Returns the default replication factor. @param name a topic name that this user may create */
export async function defaultReplicasOf(side: ClusterClient, name: string): Promise<number> {
  const topic = { name: like(side, name), partitions: 1, replicas: -1, settings: new Map() };
  const result = (await create(side, { ...topic, name }, true)) ?? (await create(side, topic, true));
  return result?.replicas ?? 0;
}

/** Returns the effective settings of a new topic. @param name a topic name that this user may create */
export async function defaultsOf(side: ClusterClient, name: string): Promise<Values> {
  const topic = { name, partitions: 1, replicas: 1, settings: new Map() };
  const result = (await create(side, topic, true)) ?? (await create(side, { ...topic, name: like(side, name) }, true));
  const error = result?.configsError ?? "NONE";
  if (error !== "NONE") throw errorOf(name, { error }, permissionFor(side, "DescribeTopicConfigs", name));
  return new Map(result?.configs);
}

/** If the topic already exists, for example after a lost response, only applies its settings. */
export async function createTopic(side: ClusterClient, topic: NewTopic): Promise<void> {
  if ((await create(side, topic, false)) === null) await configure(side, topic.name, topic.settings);
}

/** @param topic its `partitions` is the new total */
export function addPartitions(side: ClusterClient, topic: NewTopic, options: { readonly validateOnly: boolean }) {
  const { name, partitions } = topic;
  return side.anyBroker(async (client) => {
    const [result] = await createPartitions(client, [{ name, partitions }], options);
    // An attempt whose response was lost may have added the partitions. The restore verifies the count later.
    if (hasFailed(result) && result.error !== "INVALID_PARTITIONS")
      throw errorOf(`cannot add partitions to ${name}`, result, permissionFor(client, "CreatePartitions", name));
  });
}

/** @param topic null for the cluster-wide broker defaults */
export function configure(side: ClusterClient, topic: string | null, values: Values): Promise<void> {
  const change = { type: topic === null ? "broker" : "topic", name: topic ?? "", configs: [...values] } as const;
  return side.anyBroker(async (client) => {
    const [result] = await incrementalAlterConfigs(client, [change]);
    const right = permissionFor(client, "IncrementalAlterConfigs", change.name);
    if (hasFailed(result)) throw errorOf(`cannot change the settings of ${topic ?? "the cluster"}`, result, right);
  });
}

/** Deletes by topic id, so that a retry cannot delete a recreated topic. */
export function deleteTopic(side: ClusterClient, name: string, topicId: Uuid): Promise<void> {
  return side.anyBroker(async (client) => {
    const [result] = await deleteTopics(client, [{ id: topicId }]);
    if (hasFailed(result) && result.error !== "UNKNOWN_TOPIC_ID")
      throw errorOf(`cannot delete ${name}`, result, permissionFor(client, "DeleteTopics", name));
  });
}
