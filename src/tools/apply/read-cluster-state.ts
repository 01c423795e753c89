/**
 * Reads only the parts of the cluster state that the file describes, so a file with only topics requires no
 * cluster-level permissions.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { describeConfigs, valuesOf } from "../../client/admin/configs.js";
import { listPartitionReassignments, mayListReassignments } from "../../client/admin/reassignments.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeMetadata } from "../../client/admin/topics.js";
import { describeUserScramCredentials } from "../../client/admin/users.js";
import { isRejectedWith } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { rulesThatMatch } from "../access/acls.js";
import { quotasOf } from "../access/quotas.js";
import type { ClusterState, TopicState } from "../cluster-file/cluster-file.js";
import { ownSettings } from "../groups/settings.js";

export interface Interest {
  /** Selects the topics whose configs are required. */
  readonly configsOf: (topic: string) => boolean;
  /** Selects additional topics whose configs are read if the user is authorized. */
  readonly readableConfigsOf?: (topic: string) => boolean;
  /** The groups whose configs are read. Defaults to none. */
  readonly groups?: readonly string[];
  readonly users: boolean;
  readonly acls: boolean;
  readonly quotas: boolean;
  readonly settings: boolean;
}

export interface Observed extends ClusterState {
  readonly topicIds: ReadonlyMap<string, Uuid>;
  /** The number of live brokers. */
  readonly brokers: number;
  /** False only if ACLs were requested and the cluster has no authorizer. */
  readonly hasAuthorizer: boolean;
}

/** @throws UserError */
export async function observe(client: KafkaClient, interest: Interest): Promise<Observed> {
  const metadata = await describeMetadata(client, null);
  const removing = await movesOf(client);
  const listed = metadata.topics.filter(({ partitions }) => partitions.length > 0);
  const configs = await topicConfigs(
    client,
    listed.map(({ name }) => name),
    interest,
  );
  const topics = listed.map(({ name, isInternal, partitions }): [string, TopicState] => {
    const moves = partitions.map((partition) => removing.get(partitionKey(partition)));
    const replicas = partitions.map(
      (partition, i) => partition.replicas.filter((id) => !moves[i]?.includes(id)).length,
    );
    const isMoving = moves.some((move) => move !== undefined);
    return [name, { isInternal, replicas, isMoving, config: configs.get(name) ?? new Map() }];
  });
  const acls = interest.acls ? await rulesThatMatch(client, [{}]).catch(withoutAuthorizer) : [];
  const users = interest.users ? await describeUserScramCredentials(client, null) : [];
  const groups = await ownSettings(client, interest.groups ?? []);
  for (const rejection of groups.rejected.values()) throw rejection;
  return {
    groups: groups.settings,
    brokers: metadata.brokers.length,
    topics: new Map(topics),
    topicIds: new Map(listed.map(({ name, id }) => [name, id])),
    users: new Map(users.map(({ name, credentials }) => [name, credentials])),
    acls: acls ?? [],
    hasAuthorizer: acls !== null,
    quotas: interest.quotas ? await quotasOf(client) : [],
    settings: interest.settings ? await clusterSettings(client) : new Map(),
  };
}

function withoutAuthorizer(error: unknown): null {
  if (isRejectedWith(error, "SECURITY_DISABLED")) return null;
  throw error;
}

/** Returns the replicas being removed by each ongoing reassignment. Empty if this user cannot list reassignments. */
async function movesOf(client: KafkaClient): Promise<ReadonlyMap<string, readonly number[]>> {
  if (!(await mayListReassignments(client))) return new Map();
  const { reassignments } = await listPartitionReassignments(client);
  return new Map(reassignments.map((move) => [partitionKey(move), move.removing]));
}

async function topicConfigs(client: KafkaClient, all: readonly string[], interest: Interest) {
  const found = new Map<string, TopicState["config"]>();
  const names = all.filter((name) => interest.configsOf(name) || interest.readableConfigsOf?.(name) === true);
  for (const topic of await describeConfigs(client, "topic", names)) {
    if (topic.error === "UNKNOWN_TOPIC_OR_PARTITION") continue; // the topic was deleted after it was listed
    if (hasFailed(topic)) {
      if (!interest.configsOf(topic.name)) continue;
      const right = permissionFor(client, "DescribeTopicConfigs", topic.name);
      throw rejectionOf(`cannot read the settings of topic ${topic.name}`, topic, right);
    }
    const configs = topic.configs.map(
      ({ name, value, source }) => [name, { value, isOwn: source === "topic" }] as const,
    );
    found.set(topic.name, new Map(configs));
  }
  return found;
}

async function clusterSettings(client: KafkaClient): Promise<ClusterState["settings"]> {
  const [defaults] = await describeConfigs(client, "broker", [""]);
  if (hasFailed(defaults))
    throw rejectionOf(
      "cannot read the settings of the cluster",
      defaults,
      permissionFor(client, "DescribeClusterConfigs"),
    );
  return valuesOf(defaults.configs.filter(({ source }) => source === "cluster"));
}
