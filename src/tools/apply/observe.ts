/** Asks a cluster for what a file can describe. Only for what is wanted, so that a file of topics needs no rights on the cluster. */
import type { ClusterState, TopicState } from "../cluster-file/cluster-file.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import { NoAuthorizer, rulesThatMatch } from "../access/acls.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import { quotasOf } from "../access/quotas.js";
import { filtersOf } from "../access/rules.js";
import { usersOf } from "../access/users.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { BROKER, TOPIC } from "../cluster/settings.js";
import { ownSettings } from "../groups/settings.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";

const TOPICS_PER_REQUEST = 500;
/** Sources of a setting: the topic, and the default of all brokers. */
const [OWN, CLUSTER_WIDE] = [1, 3] as const;
const TIMEOUT_MS = 30_000;

export interface Interest {
  /** Whose settings are wanted. */
  readonly configsOf: (topic: string) => boolean;
  /** Whose settings are wanted. Left out: none. */
  readonly groups?: readonly string[];
  readonly users: boolean;
  readonly acls: boolean;
  readonly quotas: boolean;
  readonly settings: boolean;
}

export interface Observed extends ClusterState {
  /** That are up. */
  readonly brokers: number;
  /** False: it was asked for its ACLs, and has no authorizer. */
  readonly hasAuthorizer: boolean;
}

/** @throws UserError */
export async function observe(client: KafkaClient, interest: Interest): Promise<Observed> {
  const metadata = await client.metadata(null);
  const removing = await movesOf(client);
  const listed = metadata.topics.filter(({ partitions }) => partitions.length > 0);
  const configs = await topicConfigs(client, listed.map(({ name }) => name ?? "").filter(interest.configsOf));
  const topics = listed.map(({ name, isInternal, partitions }): [string, TopicState] => {
    const topic = name ?? "";
    const moves = partitions.map((one) => removing.get(partitionKey({ topic, partition: one.partitionIndex })));
    const replicas = partitions.map((one, i) => one.replicaNodes.filter((id) => !moves[i]?.includes(id)).length);
    const isMoving = moves.some((one) => one !== undefined);
    return [topic, { isInternal, replicas, isMoving, config: configs.get(topic) ?? new Map() }];
  });
  const acls = interest.acls ? await rulesThatMatch(client, filtersOf({}, "match")).catch(withoutAuthorizer) : [];
  const users = interest.users ? await usersOf(client, null) : [];
  const groups = await ownSettings(client, interest.groups ?? []);
  for (const refusal of groups.refused.values()) throw refusal;
  return {
    groups: groups.settings,
    brokers: metadata.brokers.length,
    topics: new Map(topics),
    users: new Map(users.map(({ name, credentials }) => [name, credentials])),
    acls: acls ?? [],
    hasAuthorizer: acls !== null,
    quotas: interest.quotas ? await quotasOf(client) : [],
    settings: interest.settings ? await clusterSettings(client) : new Map(),
  };
}

function withoutAuthorizer(error: unknown): null {
  if (error instanceof NoAuthorizer) return null;
  throw error;
}

/** Brokers that each moving partition leaves. Empty where the cluster does not tell this user. */
async function movesOf(client: KafkaClient): Promise<ReadonlyMap<string, readonly number[]>> {
  if (!client.speaks(ListPartitionReassignmentsRequest) || !(await client.may("describe"))) return new Map();
  const { topics } = await client.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, {
    timeoutMs: TIMEOUT_MS,
    topics: null,
  });
  return new Map(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((one) => [partitionKey({ topic, partition: one.partitionIndex }), one.removingReplicas] as const),
    ),
  );
}

async function topicConfigs(client: KafkaClient, names: readonly string[]) {
  const found = new Map<string, TopicState["config"]>();
  for (let i = 0; i < names.length; i += TOPICS_PER_REQUEST)
    for (const result of await describe(client, TOPIC, names.slice(i, i + TOPICS_PER_REQUEST))) {
      if (errorName(result.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") continue; // deleted meanwhile
      if (result.errorCode !== 0)
        throw refusalOf(
          `cannot read the settings of topic ${result.resourceName}`,
          result,
          "DescribeTopicConfigs",
          result.resourceName,
        );
      const entries = result.configs.map(
        ({ name, value, configSource }) => [name, { value, isOwn: configSource === OWN }] as const,
      );
      found.set(result.resourceName, new Map(entries));
    }
  return found;
}

async function clusterSettings(client: KafkaClient): Promise<ClusterState["settings"]> {
  const [result = { errorCode: -1, configs: [] }] = await describe(client, BROKER, [""]);
  if (result.errorCode !== 0)
    throw refusalOf("cannot read the settings of the cluster", result, "DescribeClusterConfigs");
  return new Map(result.configs.filter((one) => one.configSource === CLUSTER_WIDE).map((one) => [one.name, one.value]));
}

async function describe(client: KafkaClient, resourceType: number, names: readonly string[]) {
  const resources = names.map((resourceName) => ({ resourceType, resourceName, configurationKeys: null }));
  return (await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, { resources })).results;
}
